/* SPDX-License-Identifier: MIT */
#include "faults/postgres/own_slot.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/database.h"
#include "faults/manager.h"
#include "faults/settings/auto_conf.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/container.h"

/* --- made ------------------------------------------------------------------------------------ */

enum status own_slot_check_wal_level(const struct fault_context *context, PGconn *connection,
                                     struct error *err)
{
    char level[16] = "";

    TRY(pg_query_text(connection, "SHOW wal_level", context->deadline_ns, level, sizeof level,
                      err));
    /* From 19 on, the first logical slot on the primary turns logical decoding on. */
    if (strcmp(level, "replica") == 0 && PQserverVersion(connection) >= 190000)
        return STATUS_OK;
    if (strcmp(level, "logical") != 0) {
        error_set(err, STATUS_UNSUPPORTED, "wal_level is %s", level);
        error_hint(err, "Set wal_level = logical and restart PostgreSQL.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

static enum status check_logical(const struct fault_context *context, PGconn *connection,
                                 struct error *err)
{
    char level[16] = "";

    TRY(own_slot_check_wal_level(context, connection, err));
    TRY(pg_query_text(connection,
                      "SELECT pg_is_in_recovery() AND"
                      " current_setting('server_version_num')::int < 160000",
                      context->deadline_ns, level, sizeof level, err));
    if (strcmp(level, "t") == 0)
        return error_set(err, STATUS_UNSUPPORTED,
                         "logical decoding on a standby requires PostgreSQL 16 or later");
    TRY(pg_query_text(connection,
                      "SELECT pg_is_in_recovery() AND"
                      " coalesce(current_setting('effective_wal_level', true) = 'replica', false)",
                      context->deadline_ns, level, sizeof level, err));
    if (strcmp(level, "t") == 0)
        return error_set(err, STATUS_UNSUPPORTED,
                         "logical decoding on a standby requires wal_level = logical or a logical "
                         "slot on the primary");
    if (pg_query(connection, "LOAD 'test_decoding'", context->deadline_ns, NULL, NULL) == STATUS_OK)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the output plugin test_decoding is not installed");
    error_hint(err, "Install PostgreSQL's contrib package on node %s.", context->node);
    return STATUS_UNSUPPORTED;
}

/* A server that does not answer now is no reason not to try later. */
enum status own_slot_supported(const struct fault_context *context, bool logical, struct error *err)
{
    const struct node_manager *manager = node_manager_find(context->ha.process);
    OWNED_PG PGconn *connection = NULL;

    TRY(needs_local_server(context, err));
    if (manager->slot_supported != NULL)
        TRY(manager->slot_supported(context, err));
    if (!logical || local_server_open(context, &connection, NULL) != STATUS_OK)
        return STATUS_OK;
    return check_logical(context, connection, err);
}

const char *own_slot_name(struct arena *arena, const char *id)
{
    char *name = arena_printf(arena, "ordeal_%s", id);

    for (char *at = name; (at = strchr(at, '-')) != NULL;)
        *at = '_'; /* the name of a slot cannot have a hyphen */
    return name;
}

struct slot_record own_slot_record(const struct fault_context *context, const char *name,
                                   bool logical, json_t *change)
{
    struct slot_record slot = {.server = local_server_of(context),
                               .data_directory = context->data_directory,
                               .container_data = context->container_data,
                               .name = name,
                               .logical = logical,
                               .managed = manager_change_of(context, change)};

    if (logical) /* it decodes the changes of its database alone */
        slot.server.database = context->database->workload.database;
    return slot;
}

enum status own_slot_prepare(const struct fault_context *context, bool logical,
                             struct slot_record *ret_slot, struct error *err)
{
    const struct node_manager *manager = node_manager_find(context->ha.process);
    const char *name = own_slot_name(context->arena, context->uid);
    json_t *change = NULL;

    TRY(own_slot_supported(context, logical, err));
    if (manager->prepare_slot != NULL)
        TRY(manager->prepare_slot(context, name, &change, err));
    *ret_slot = own_slot_record(context, name, logical, change);
    return STATUS_OK;
}

enum status own_slot_make(const struct fault_context *context, const struct slot_record *slot,
                          struct error *err)
{
    int64_t deadline_ns = context->deadline_ns;
    const char *name = slot->name;
    const char *sql = slot->logical
                          ? "SELECT pg_create_logical_replication_slot($1, 'test_decoding')"
                          : "SELECT pg_create_physical_replication_slot($1, true)";
    const json_t *change = NULL;
    const struct node_manager *manager = manager_of_record(&slot->managed, &change);
    OWNED_PG PGconn *connection = NULL;

    TRY(before_change(context, local_server_connect(&slot->server, deadline_ns, &connection, err)));
    if (change != NULL)
        TRY(manager->apply(change, deadline_ns, err));
    return pg_query_params(connection, sql, 1, &name, deadline_ns, NULL, err);
}

/* --- dropped --------------------------------------------------------------------------------- */

/* A slot that is in use is free when its reader has ended: the caller tries again. */
static enum status drop_by_server(const void *argument, int64_t deadline_ns, struct error *err)
{
    const struct slot_record *slot = argument;
    const char *name = slot->name;
    OWNED_PG PGconn *connection = NULL;

    TRY(local_server_connect(&slot->server, deadline_ns, &connection, err));
    TRY(pg_query_params(connection,
                        "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots"
                        " JOIN pg_stat_activity ON pid = active_pid"
                        " WHERE slot_name = $1 AND backend_type <> 'slotsync worker'",
                        1, &name, deadline_ns, NULL, err));
    return pg_query_params(connection,
                           "SELECT pg_drop_replication_slot(slot_name) FROM"
                           " pg_replication_slots WHERE slot_name = $1",
                           1, &name, deadline_ns, NULL, err);
}

static enum status sync_slots(int above, struct error *err)
{
    return fsync(above) == 0
               ? STATUS_OK
               : error_system(err, "could not sync the directory of replication slots");
}

/* The folder of a slot has no folders. */
static enum status empty_folder(int above, const char *name, struct error *err)
{
    int fd = openat(above, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    OWNED_DIR DIR *folder = fd >= 0 ? fdopendir(fd) : NULL;

    if (folder == NULL)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not open slot %s", name);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        if (entry->d_name[0] != '.' && unlinkat(fd, entry->d_name, 0) != 0 && errno != ENOENT)
            return error_system(err, "could not remove %s of slot %s", entry->d_name, name);
    if (unlinkat(above, name, AT_REMOVEDIR) != 0 && errno != ENOENT)
        return error_system(err, "could not remove slot %s", name);
    return sync_slots(above, err);
}

/*
 * As the server does it: a slot that is half there would keep it from starting, and what ends so it
 * removes itself.
 */
static enum status remove_folder(int above, const char *name, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *going = arena_printf(arena, "%s.tmp", name);

    if (renameat(above, name, above, going) != 0 && errno != ENOENT)
        return error_system(err, "could not rename slot %s", name);
    TRY(sync_slots(above, err));
    return empty_folder(above, going, err);
}

static enum status drop_on_disk(const void *argument, int64_t deadline_ns, struct error *err)
{
    const struct slot_record *slot = argument;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data_directory = slot->data_directory;
    OWNED_FD int lock = -1, above = -1;
    enum status status = auto_conf_lock(data_directory, deadline_ns, &lock, err);

    if (status == STATUS_NOT_FOUND) { /* an erased volume has no slots */
        error_clear(err);
        return STATUS_OK;
    }
    if (status != STATUS_OK || local_server_runs(data_directory))
        return status;
    const char *slots =
        container_server_path(arena, data_directory, slot->container_data, "pg_replslot");
    if (slots == NULL && errno != ENOENT)
        return error_system(err, "could not resolve pg_replslot within the container of %s",
                            data_directory);
    above = slots != NULL ? open(slots, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    return above >= 0 ? remove_folder(above, slot->name, err) : STATUS_OK;
}

enum status own_slot_drop_here(const struct slot_record *slot, int64_t deadline_ns,
                               struct error *err)
{
    return local_server_either_way(slot->data_directory, drop_by_server, drop_on_disk, slot,
                                   deadline_ns, err);
}

enum status own_slot_drop(const struct slot_record *slot, int64_t deadline_ns, struct error *err)
{
    const json_t *change = NULL;
    const struct node_manager *manager = manager_of_record(&slot->managed, &change);

    TRY(own_slot_drop_here(slot, deadline_ns, err));
    return change != NULL ? manager->revert(change, deadline_ns, err) : STATUS_OK;
}

/* --- seen ------------------------------------------------------------------------------------ */

static const char state_sql[] =
    "WITH now AS (SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()"
    " ELSE pg_current_wal_lsn() END AS lsn)"
    " SELECT coalesce((SELECT json_build_object('lost', coalesce(wal_status = 'lost', false),"
    " 'held', coalesce(pg_wal_lsn_diff(lsn, restart_lsn), 0)::bigint,"
    " 'behind', coalesce(pg_wal_lsn_diff(lsn, confirmed_flush_lsn), 0)::bigint)"
    " FROM pg_replication_slots, now WHERE slot_name = $1), '{}')";
static const char spill_sql[] =
    "SELECT json_build_object('spilled', coalesce(sum(spill_bytes), 0)::bigint)"
    " FROM pg_stat_replication_slots WHERE slot_name = $1";

enum status own_slot_observe(const struct slot_record *slot, int64_t deadline_ns,
                             struct own_slot *ret_slot, struct error *err)
{
    const char *name = slot->name;
    OWNED_PG PGconn *connection = NULL;
    OWNED_JSON json_t *now = NULL, *spill = NULL;

    *ret_slot = (struct own_slot){.down = !local_server_runs(slot->data_directory)};
    if (ret_slot->down)
        return STATUS_OK;
    TRY(local_server_connect(&slot->server, deadline_ns, &connection, err));
    TRY(local_server_json_query(connection, state_sql, 1, &name, deadline_ns, &now, err));
    if (PQserverVersion(connection) >= 140000 && slot->logical)
        TRY(local_server_json_query(connection, spill_sql, 1, &name, deadline_ns, &spill, err));
    ret_slot->there = json_object_size(now) > 0;
    ret_slot->lost = json_flag(now, "lost", false);
    ret_slot->held_bytes = json_number(now, "held", 0);
    ret_slot->behind_bytes = json_number(now, "behind", 0);
    ret_slot->spilled_bytes = json_number(spill, "spilled", 0);
    return STATUS_OK;
}
