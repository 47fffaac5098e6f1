/* SPDX-License-Identifier: MIT */
/*
 * node.erase: the server dies, and finds its volume empty, as after the loss of an instance store.
 *
 * All files are only set aside (erased_volume.c). The undo comes after the recovery: it deletes the
 * member's old relations and WAL, and puts every other file back. Until the member streams again,
 * it puts back what it safely can, and fails, so that the guardian repeats it.
 */
#include <fts.h>
#include <linux/capability.h>
#include <string.h>
#include <unistd.h>

#include "faults/common/daemons.h"
#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/node/erase_refusals.h"
#include "faults/node/erased_volume.h"
#include "faults/node/unfinished_mkfs.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/os/entries.h"
#include "lib/pg/pg_entries.h"
#include "lib/pg/pg_processes.h"

PARAMS(DISK_PARAM_VOLUME,
       DEFAULT(BOOLEAN, rollback, "no",
               .help = "the undo gives the member its old data back if nothing has begun to "
                       "rebuild it; `ordeal inject` sets it"));

STRUCT(erase, EMBEDDED(member_directories, member, UNDO_NEEDS), REQUIRED(FLAG, rollback),
       REQUIRED(FLAG, streamed, UNDO_NEEDS));

/* It has either `erase`, or the members of `old`. */
RECORD(EMBEDDED(disk_mount, mount, UNDO_NEEDS), EMBEDDED(old_file_system, old, UNDO_PART),
       OPTIONAL(A(erase), erase, UNDO_NEEDS));

static struct erased_volume volume_of(const struct fault_context *context,
                                      const struct undo_record *record)
{
    return (struct erased_volume){context, record->mount.path, &record->erase->member};
}

/* As a standby, or as the primary that a restore or a later failover has made of it. */
static bool streams(const struct fault_context *context)
{
    static const char query[] =
        "SELECT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')"
        " OR EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming')";
    OWNED_PG PGconn *connection = NULL;
    struct error ignored = {0};
    char answer[8];

    return local_server_open(context, &connection, &ignored) == STATUS_OK &&
           pg_query_text(connection, query, context->deadline_ns, answer, sizeof answer,
                         &ignored) == STATUS_OK &&
           answer[0] == 't';
}

/* A base backup and a restore write pg_control last. */
static bool has_complete_copy(const struct fault_context *context)
{
    return !file_is_absent(
        arena_printf(context->arena, "%s/global/pg_control", context->data_directory));
}

/* ---- supported and prepare ---- */

static enum status refuse(const char *volume, const char *why, const char *hint, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "volume %s cannot be erased, because %s", volume, why);
    error_hint(err, "%s", hint);
    return STATUS_UNSUPPORTED;
}

static enum status find_member(const struct fault_context *context, const struct disk_mount *mount,
                               struct member_directories *member, struct error *err)
{
    if (context->data_directory != NULL && !has_complete_copy(context))
        return refuse(mount->volume, "the member has no complete data directory",
                      "Wait until it has been rebuilt.", err);
    TRY(erased_volume_survey(context, mount->path, member, err));
    if (choice_is(member->data, mount->path))
        return refuse(mount->volume, "the data directory is its mount point",
                      "Move the data directory into a subdirectory.", err);
    if (member->data == NULL && member->tablespaces.count > 0)
        return refuse(mount->volume, "the server would start without the tablespace on it",
                      "Erase the volume of the data directory, or use disk.shutdown.", err);
    return STATUS_OK;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    struct erase *erase = arena_alloc(context->arena, sizeof *erase);

    TRY(disk_remount_prepare(context, params->volume, "erased", &record->mount, err));
    TRY(find_member(context, &record->mount, &erase->member, err));
    TRY(erase_check_others(context, &record->mount, err));
    erase->rollback = params->rollback;
    erase->streamed = streams(context);
    record->erase = erase;
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* ---- inject ---- */

/* An HA manager may have started it again just before its directory was renamed. */
static enum status end_server_aside(const struct erased_volume *volume, struct error *err)
{
    if (volume->member->data == NULL)
        return STATUS_OK;
    return disk_end_server(erased_volume_path(volume, volume->member->data), volume->top,
                           volume->context->deadline_ns, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    if (record->erase == NULL)
        return error_set(err, STATUS_INVALID, "record: \"erase\" is missing");
    const struct erased_volume volume = volume_of(context, record);
    TRY(erased_volume_create(&volume, err));
    TRY(erased_volume_sync(&volume, err));
    context_preparing(context, clock_boot_ns());
    if (context->data_directory != NULL)
        TRY(disk_end_server(context->data_directory, volume.top, context->deadline_ns, err));
    TRY(erased_volume_set_aside(&volume, err));
    TRY(end_server_aside(&volume, err));
    if (context->ret_effect_ns != NULL)
        *context->ret_effect_ns = clock_boot_ns();
    TRY(erased_volume_sync(&volume, err));
    if (record->erase->rollback)
        return STATUS_OK; /* the undo makes room if it finds a rebuild */
    TRY(erased_volume_make_final(&volume, err));
    return erased_volume_make_room(&volume, err);
}

/* ---- undo ---- */

/* A member that did not stream before the erase, such as a single one, only has to be up. */
static bool is_rebuilt(const struct fault_context *context, const struct erase *erase)
{
    if (context->data_directory == NULL || pg_postmaster(context->data_directory) == 0)
        return false;
    return erase->streamed ? streams(context) : pg_postmaster_is_up(context->data_directory);
}

static bool runs(const struct fault_context *context, const char *program)
{
    struct daemon_processes found;

    return program != NULL &&
           daemon_find(context->arena, program, &found, NULL) != STATUS_NOT_FOUND;
}

/* Patroni empties the data directory when a rebuild fails, also one that it has only just begun. */
static bool may_roll_back(const struct erased_volume *volume)
{
    return !erased_volume_is_final(volume) && !erased_volume_is_refilled(volume) &&
           (volume->member->data == NULL || !runs(volume->context, volume->context->ha.process));
}

/*
 * Ordeal's own rebuild spares the files that it finds. That of an HA manager needs empty
 * directories until its copy is complete; the server may then need a key of its own to start.
 */
static enum status await_rebuild(const struct erased_volume *volume, struct error *err)
{
    const struct fault_context *context = volume->context;
    bool spares_files =
        context->ha.may_restart || (has_complete_copy(context) && !runs(context, "pg_basebackup"));

    TRY(erased_volume_make_room(volume, err));
    TRY(erased_volume_put_back(volume, spares_files ? HOLD_DATA : HOLD_DIRECTORIES, err));
    error_set(err, STATUS_CONFLICT, "%s is not streaming again, so its old %s stays in %s",
              context->node, spares_files ? "data" : "data directory",
              erased_volume_path(volume, volume->top));
    error_hint(err, "Rebuild the member. The undo then finishes by itself.");
    return STATUS_CONFLICT;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    if (record->erase == NULL)
        return unfinished_mkfs_undo(context, &record->mount, &record->old, err);
    const struct erased_volume volume = volume_of(context, record);
    TRY(disk_mount_again(&record->mount, err)); /* a boot may have left that to a later script */
    if (disk_remount_has_other_disk(&record->mount))
        return error_set(err, STATUS_CONFLICT, "another disk is mounted on %s", volume.top);
    TRY(end_server_aside(&volume, err));
    KILL_POINT("inside-undo");
    if (erased_volume_has_member(&volume)) {
        if (is_rebuilt(context, record->erase))
            TRY(erased_volume_delete_data(&volume, err));
        else if (!may_roll_back(&volume))
            return await_rebuild(&volume, err);
    }
    return erased_volume_put_back(&volume, HOLD_NOTHING, err);
}

/* ---- observe ---- */

/* The files that the undo has put beside new ones of the same name. */
static size_t list_displaced(const struct erased_volume *volume, struct buffer *names)
{
    struct arena *arena = volume->context->arena;
    const char *suffix = entry_displaced_name(arena, "", volume->context->uid);
    const char *pattern = arena_printf(arena, "*%s", suffix);
    char *const roots[] = {arena_strdup(arena, volume->top), NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOSTAT | FTS_NOCHDIR, NULL);
    size_t count = 0;

    for (FTSENT *entry; tree != NULL && (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info != FTS_DP && NAME_MATCHES(entry->fts_name, pattern))
            buffer_printf(names, "%s%.*s", count++ > 0 ? ", " : "",
                          (int) (entry->fts_pathlen - strlen(volume->top) - 1 - strlen(suffix)),
                          entry->fts_path + strlen(volume->top) + 1);
    if (tree != NULL)
        fts_close(tree);
    return count;
}

static void observe_returned(const struct erased_volume *volume, struct observation *observation)
{
    OWNED_BUFFER struct buffer names = BUFFER(65536);
    const struct fault_context *context = volume->context;
    size_t count = context->undone ? list_displaced(volume, &names) : 0;
    json_t *numbers = json_pack("{s:I}", "displaced_files", (json_int_t) count);

    if (count == 0)
        observation_set(observation, EFFECT_ABSENT, numbers, "%s has its files", volume->top);
    else
        observation_set(observation, EFFECT_ABSENT, numbers,
                        "%s has its files again, %zu of them as %s because the rebuild has made "
                        "others: %s",
                        volume->top, count,
                        entry_displaced_name(context->arena, "NAME", context->uid),
                        buffer_text(&names));
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    if (record->erase == NULL)
        return unfinished_mkfs_observe(&record->mount, &record->old, ret_observation, err);
    const struct erased_volume volume = volume_of(context, record);
    const char *aside = erased_volume_path(&volume, volume.top), *data = volume.member->data;
    if (file_is_absent(aside)) {
        observe_returned(&volume, ret_observation);
        return STATUS_OK;
    }
    const char *old = data != NULL ? erased_volume_path(&volume, data) : NULL;
    bool complete = old == NULL || (access(old, F_OK) == 0 && !local_server_runs(old));
    observation_set(ret_observation, complete ? EFFECT_ACTIVE : EFFECT_PARTIAL, NULL,
                    "volume %s (%s) %s; its files are set aside in %s", record->mount.volume,
                    volume.top, complete ? "was emptied" : "is not empty", aside);
    return STATUS_OK;
}

/* Of other volumes the parameters do not say whether PostgreSQL needs them. */
static enum fault_failure failure(const struct fault_params *params)
{
    return choice_is(params->volume, "data") ? FAILURE_POSTGRES : FAILURE_OTHER;
}

DISK_TOUCHES

const struct fault fault_node_erase = {
    .abi = FAULT_ABI,
    .name = "node.erase",
    .summary = "kill the server and empty a volume of the node, by setting its files aside",
    .executor = EXECUTE_NODE,
    .undone_last = true,
    .reports_progress = true,
    .reversible = false,
    .restores = "rebuild of the node through the HA manager; other files return after it",
    .loses = "the member's relations and WAL on the volume, and all of its sessions",
    .leaves = "the volume's files, in the directory " SET_ASIDE_PREFIX "UID at its top",
    .cost = COST_MEMBER_COPY,
    .application_data = "deletes the node's copy of all databases, and sets other files aside",
    .excludes = "disk",
    FAULT_TABLES,
    .example = {.target = "n3"},
    .destroys = DESTROYS_DATA,
    .tests = {.quick = "rollback=yes", .kill_point = "while-returning"},
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .failure = failure,
};
