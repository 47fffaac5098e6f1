/* SPDX-License-Identifier: MIT */
/*
 * postgres.settings: settings of one server are changed with ALTER SYSTEM and put back.
 *
 * The record has the value that is set, and what postgresql.auto.conf had before: a value, or no
 * line. Undo touches a line only while it has the fault's value: whatever somebody else wrote there
 * since is theirs. A server that runs is asked to do it; of one that is down the file is changed on
 * the disk, so that it starts without the fault, and starts at all (faults/README.md).
 *
 * A setting that the HA manager owns ("dcs": true) goes through the manager's configuration
 * instead.
 */
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/common/server_settings.h"
#include "faults/common/setting_list.h"
#include "faults/fault.h"
#include "faults/manager.h"
#include "faults/settings/auto_conf.h"
#include "faults/settings/settings_fault.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"

enum { TEXT_MAX = 200 };

PARAMS(
    REQUIRED(STRING, settings, .settings = true,
             .help = "NAME=VALUE pairs, separated by semicolons"),
    DEFAULT(
        BOOLEAN, restart, "no",
        .help =
            "restart PostgreSQL at the start and the end of the fault if a setting requires it"));

/* --- supported, prepare ---------------------------------------------------------------------- */

RECORD(EMBEDDED(settings_record, changes, UNDO_NEEDS));

static enum status validate(const struct fault_params *params, struct error *err)
{
    OWNED_JSON json_t *list = NULL;

    return setting_list_parse(params->settings, &list, err);
}

/* Nobody else's change is to come into force by a restart of ours. */
static enum status check_restart(const struct fault_context *context, const json_t *seen,
                                 const json_t *managed, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct node_manager *manager = node_manager_find(context->ha.process);
    const char *waiting = json_text(seen, "waiting", NULL);

    if (context->restart == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "Ordeal does not restart PostgreSQL on %s",
                  context->node);
        error_hint(err, "Ordeal restarts PostgreSQL only with ha.manager %s or manual.",
                   manager_list(arena, false));
        return STATUS_UNSUPPORTED;
    }
    if (waiting != NULL && (managed == NULL || !manager->shares_setting(managed, waiting))) {
        error_set(err, STATUS_UNSUPPORTED, "%s already has a change that is pending a restart",
                  waiting);
        error_hint(err, "Restart PostgreSQL, or revert that change.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

static bool needs_alter_system(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_flag(json_array_get(list, i), "dcs", false))
            return true;
    return false;
}

/* `ret_managed` gets the HA manager's change, if the settings need one. */
static enum status examine(const struct fault_context *context, bool restart, json_t *list,
                           json_t **ret_seen, json_t **ret_managed, struct error *err)
{
    const struct node_manager *manager = node_manager_find(context->ha.process);
    OWNED_PG PGconn *connection = NULL;

    if (manager->prepare_settings != NULL)
        TRY(manager->prepare_settings(context, list, restart, ret_managed, err));
    TRY(local_server_open(context, &connection, err));
    TRY(server_settings_read(connection, list, context->deadline_ns, ret_seen, err));
    if (needs_alter_system(list))
        TRY(server_settings_alterable(connection, context->data_directory, context->deadline_ns,
                                      err));
    if (restart)
        TRY(check_restart(context, *ret_seen, *ret_managed, err));
    for (size_t i = 0; i < json_array_size(list); i++)
        TRY(server_settings_check(json_array_get(list, i),
                                  json_array_get(json_object_get(*ret_seen, "settings"), i),
                                  restart, err));
    return server_settings_try(connection, list, context->deadline_ns, err);
}

/* A server that does not answer now is no reason not to try later. */
static enum status list_supported(const struct fault_context *context, json_t *list, bool restart,
                                  struct error *err)
{
    OWNED_JSON json_t *seen = NULL, *managed = NULL;
    enum status status = examine(context, restart, list, &seen, &managed, err);

    if (status != STATUS_UNREACHABLE && status != STATUS_DATABASE)
        return status;
    error_clear(err);
    return STATUS_OK;
}

enum status settings_supported(const struct fault_context *context, const char *name,
                               struct error *err)
{
    OWNED_JSON json_t *list = json_pack("[{s:s, s:s}]", "name", name, "value", "");

    return list_supported(context, list, false, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_JSON json_t *list = NULL;

    TRY(needs_local_server(context, err));
    TRY(setting_list_parse(params->settings, &list, err));
    return list_supported(context, list, params->restart, err);
}

/* Records each setting with the values that the file and the server have now. */
static enum status add_settings(struct arena *arena, json_t *list, const json_t *seen,
                                struct settings_record *record, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(AUTO_CONF_MAX);

    TRY(auto_conf_read(record->data_directory, &text, err));
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct changed_setting change = {0};
        json_t *setting = json_array_get(list, i);
        const json_t *now = json_array_get(json_object_get(seen, "settings"), i);
        const char *prior =
            auto_conf_value(arena, buffer_text(&text), json_text(setting, "name", ""));
        if (json_object_set_new(setting, "prior",
                                prior != NULL ? json_string(prior) : json_null()) != 0)
            return error_set(
                err, STATUS_UNSUPPORTED,
                "the value of %s in postgresql.auto.conf is not UTF-8, so it could not be restored",
                json_text(setting, "name", ""));
        json_object_set(setting, "before", json_object_get(now, "value"));
        json_object_set(setting, "shown", json_object_get(now, "shown"));
        TRY(fault_read_struct(arena, changed_setting_schema(), setting, &change, err));
        *LIST_ADD(arena, record->settings) = change;
    }
    return STATUS_OK;
}

enum status settings_record(const struct fault_context *context, json_t *list, bool restart,
                            struct settings_record *record, struct error *err)
{
    OWNED_JSON json_t *seen = NULL, *managed = NULL;

    TRY(examine(context, restart, list, &seen, &managed, err));
    *record = (struct settings_record){.server = local_server_of(context),
                                       .data_directory = context->data_directory,
                                       .started = json_number(seen, "started", 0),
                                       .restart = restart,
                                       .managed = manager_change_of(context, json_incref(managed))};
    return add_settings(context->arena, list, seen, record, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    OWNED_JSON json_t *list = NULL;

    TRY(setting_list_parse(params->settings, &list, err));
    return settings_record(context, list, params->restart, &record->changes, err);
}

/* --- the record ------------------------------------------------------------------------------ */

/* What the steps of one call share. */
struct changes {
    const struct fault_context *context;
    const struct settings_record *record;
    const json_t *names; /* for server_settings_read() */
    const struct node_manager *manager;
    const json_t *managed; /* the manager's change; NULL: none */
    bool restart;
};

static struct changes changes_of(const struct fault_context *context,
                                 const struct settings_record *record)
{
    json_t *names = json_own(context->arena, json_array());
    struct changes changes = {
        .context = context, .record = record, .names = names, .restart = record->restart};

    for (size_t i = 0; i < record->settings.count; i++)
        json_array_append_new(names, json_pack("{s:s}", "name", record->settings.items[i].name));
    changes.manager = manager_of_record(&record->managed, &changes.managed);
    return changes;
}

/* Has the file this fault's value? */
static bool is_ours(const struct changed_setting *change, const char *file)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *value = auto_conf_value(arena, file, change->name);

    return !change->damaged && !change->dcs && value != NULL && strcmp(value, change->value) == 0;
}

/* Is in force what was before? `seen` is of server_settings_read(). */
static bool has_before(const struct changed_setting *change, const json_t *seen, size_t index)
{
    const json_t *now = json_array_get(json_object_get(seen, "settings"), index);

    return strcmp(json_text(now, "value", ""), change->before != NULL ? change->before : "") == 0;
}

static bool runs(const struct changes *changes)
{
    return local_server_runs(changes->record->data_directory);
}

/* --- by the server --------------------------------------------------------------------------- */

/* After a reload: is one of these settings in the files, and not in force before a restart? */
static enum status restart_if_pending(const struct changes *changes, PGconn *connection,
                                      struct error *err)
{
    const struct fault_context *context = changes->context;
    OWNED_JSON json_t *seen = NULL;
    bool waits = false;

    TRY(server_settings_read(connection, changes->names, context->deadline_ns, &seen, err));
    for (size_t i = 0; i < changes->record->settings.count; i++)
        waits |= json_flag(json_array_get(json_object_get(seen, "settings"), i), "pending", false);
    if (!waits)
        return STATUS_OK;
    if (context->restart == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "the change requires a restart of PostgreSQL");
    /* what is on the disk already is not waited for while the server is down */
    TRY(pg_query(connection, "CHECKPOINT", context->deadline_ns, NULL, err));
    return context->restart(context->restart_argument, context->deadline_ns, err);
}

enum status settings_inject(const struct fault_context *context,
                            const struct settings_record *record, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    struct changes changes = changes_of(context, record);

    if (changes.managed != NULL)
        TRY(changes.manager->apply(changes.managed, context->deadline_ns, err));
    TRY(local_server_connect(&record->server, context->deadline_ns, &connection, err));
    for (size_t i = 0; i < record->settings.count; i++) {
        struct changed_setting change = record->settings.items[i];
        if (!change.dcs)
            TRY(server_settings_alter(connection, change.name, change.value, context->deadline_ns,
                                      err));
        KILL_POINT("inside-inject");
    }
    TRY(server_settings_reload(connection, context->deadline_ns, err));
    return changes.restart ? restart_if_pending(&changes, connection, err) : STATUS_OK;
}

/* --- undo ------------------------------------------------------------------------------------ */

/* An earlier undo may have died between the file and the reload: values in force count, too. */
static enum status restore_by_server(const void *argument, int64_t, struct error *err)
{
    const struct changes *changes = argument;
    int64_t deadline_ns = changes->context->deadline_ns;
    OWNED_BUFFER struct buffer file = BUFFER(AUTO_CONF_MAX);
    OWNED_PG PGconn *connection = NULL;
    OWNED_JSON json_t *seen = NULL;
    bool changed = false;

    TRY(local_server_connect(&changes->record->server, deadline_ns, &connection, err));
    TRY(server_settings_read(connection, changes->names, deadline_ns, &seen, err));
    TRY(auto_conf_read(changes->record->data_directory, &file, err));
    for (size_t i = 0; i < changes->record->settings.count; i++) {
        struct changed_setting change = changes->record->settings.items[i];
        bool ours = is_ours(&change, buffer_text(&file));
        changed = changed || ours || !has_before(&change, seen, i);
        if (ours)
            TRY(server_settings_alter(connection, change.name, change.prior, deadline_ns, err));
        KILL_POINT("inside-undo");
    }
    if (changed)
        TRY(server_settings_reload(connection, deadline_ns, err));
    return changes->restart ? restart_if_pending(changes, connection, err) : STATUS_OK;
}

static enum status restore_in_file(const struct changes *changes, int64_t limit_ns,
                                   struct error *err)
{
    OWNED_BUFFER struct buffer file = BUFFER(AUTO_CONF_MAX);
    OWNED_FD int lock = -1;
    bool changed = false;

    TRY(auto_conf_lock(changes->record->data_directory, limit_ns, &lock, err));
    if (runs(changes)) /* the previous holder of the lock has started it */
        return STATUS_OK;
    TRY(auto_conf_read(changes->record->data_directory, &file, err));
    for (size_t i = 0; i < changes->record->settings.count; i++) {
        OWNED_BUFFER struct buffer next = BUFFER(AUTO_CONF_MAX);
        struct changed_setting change = changes->record->settings.items[i];
        if (!is_ours(&change, buffer_text(&file)))
            continue;
        auto_conf_replace(buffer_text(&file), change.name, change.prior, &next);
        struct buffer old = file;
        file = next;
        next = old;
        changed = true;
    }
    return changed ? auto_conf_write(changes->record->data_directory, &file, err) : STATUS_OK;
}

/* restart() starts the server only if an earlier restart was cut short. */
static enum status restore_on_disk(const void *argument, int64_t limit_ns, struct error *err)
{
    const struct changes *changes = argument;
    const struct fault_context *context = changes->context;

    TRY(restore_in_file(changes, limit_ns, err));
    if (!changes->restart || context->restart == NULL)
        return STATUS_OK;
    return context->restart(context->restart_argument, context->deadline_ns, err);
}

static enum status restore_server(const struct changes *changes, struct error *err)
{
    return local_server_either_way(changes->record->data_directory, restore_by_server,
                                   restore_on_disk, changes, changes->context->deadline_ns, err);
}

/* Standbys first: one with less than its primary, of max_connections say, stops its recovery. */
enum status settings_undo(const struct fault_context *context, const struct settings_record *record,
                          struct error *err)
{
    struct changes changes = changes_of(context, record);

    if (changes.managed == NULL) {
        TRY(restore_server(&changes, err));
        EACH (change, record->settings)
            if (change->dcs && record->restart)
                return error_set(err, STATUS_INVALID, "record: no change of the HA manager");
        return STATUS_OK;
    }
    enum status status = changes.manager->revert(changes.managed, context->deadline_ns, err);
    if (status == STATUS_OK)
        status = changes.manager->restart_others(changes.managed, false, context->deadline_ns, err);
    if (status != STATUS_OK) {
        /* The file does not wait for the DCS; the restart does, or it would be needed twice. */
        changes.restart = false;
        (void) restore_server(&changes, NULL);
        return status;
    }
    TRY(restore_server(&changes, err));
    return changes.manager->restart_others(changes.managed, true, context->deadline_ns, err);
}

/* --- observe --------------------------------------------------------------------------------- */

struct seen {
    size_t lines;       /* in postgresql.auto.conf, or in the HA manager's configuration */
    size_t active;      /* of those: another value than before is in force */
    bool restarted;     /* by somebody else */
    struct buffer text; /* the active ones in words, as many as there is room for */
};

static enum status observe_changes(const struct changes *changes, int64_t deadline_ns,
                                   struct seen *seen, struct error *err)
{
    OWNED_BUFFER struct buffer file = BUFFER(AUTO_CONF_MAX);
    OWNED_PG PGconn *connection = NULL;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *now = NULL;
    const char *how = "";
    bool claimed = false;

    TRY(local_server_connect(&changes->record->server, deadline_ns, &connection, err));
    if (changes->managed != NULL) {
        TRY(changes->manager->is_applied(changes->managed, deadline_ns, &claimed, err));
        how = arena_printf(arena, " (set cluster-wide through %s)", changes->manager->title);
    }
    TRY(server_settings_read(connection, changes->names, deadline_ns, &now, err));
    TRY(auto_conf_read(changes->record->data_directory, &file, err));
    seen->restarted =
        !changes->restart && json_number(now, "started", 0) != changes->record->started;
    for (size_t i = 0; i < changes->record->settings.count; i++) {
        struct changed_setting change = changes->record->settings.items[i];
        bool ours = change.dcs ? claimed : is_ours(&change, buffer_text(&file));
        bool active = ours && !has_before(&change, now, i);
        seen->lines += ours;
        seen->active += active;
        if (active)
            buffer_printf(&seen->text, "%s%s is %s%s, was %s", seen->active > 1 ? "; " : "",
                          change.name, change.value, change.dcs ? how : "",
                          change.shown != NULL ? change.shown : "");
    }
    return STATUS_OK;
}

static void describe(const struct changes *changes, const struct seen *seen,
                     struct observation *observation)
{
    json_t *numbers =
        json_pack("{s:I, s:I, s:I}", "settings", (json_int_t) changes->record->settings.count,
                  "in_file", (json_int_t) seen->lines, "in_force", (json_int_t) seen->active);

    if (seen->lines == 0) { /* a server that was rewound or rebuilt has the file of another one */
        json_object_set_new(numbers, "over", json_boolean(seen->restarted));
        observation_set(observation, EFFECT_ABSENT, numbers, "no setting has the fault's value");
    } else if (seen->active == changes->record->settings.count)
        observation_set(observation, EFFECT_ACTIVE, numbers, "%s%s", buffer_text(&seen->text),
                        seen->text.overflow ? "; and more" : "");
    else
        observation_set(observation, EFFECT_PARTIAL, numbers,
                        "%zu of %zu settings are in effect, the others have their previous values",
                        seen->active, changes->record->settings.count);
}

enum status settings_observe(const struct fault_context *context,
                             const struct settings_record *record,
                             struct observation *ret_observation, struct error *err)
{
    struct changes changes = changes_of(context, record);
    struct seen seen = {.text = BUFFER(TEXT_MAX)};
    struct error why = {0};

    if (!runs(&changes)) {
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", 1),
                        "PostgreSQL is down, so the settings have no effect");
        return STATUS_OK;
    }
    enum status status = observe_changes(&changes, context->deadline_ns, &seen, &why);
    if (status == STATUS_OK)
        describe(&changes, &seen, ret_observation);
    buffer_done(&seen.text);
    return local_server_observed(status, &why, ret_observation, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    return settings_inject(context, &record->changes, err);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return settings_observe(context, &record->changes, ret_observation, err);
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return settings_undo(context, &record->changes, err);
}

/* Without archive_mode, the server recycles WAL that it has not archived. */
static bool leaves_gap(const struct fault_params *params)
{
    OWNED_JSON json_t *list = NULL;

    if (params->settings == NULL || setting_list_parse(params->settings, &list, NULL) != STATUS_OK)
        return false;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const struct values setting = {json_array_get(list, i)};
        const char *value = values_text(setting, "value");

        if (strcasecmp(values_text(setting, "name"), "archive_mode") == 0)
            return strcasecmp(value, "on") != 0 && strcasecmp(value, "always") != 0;
    }
    return false;
}

const struct fault fault_postgres_settings = {
    .abi = FAULT_ABI,
    .name = "postgres.settings",
    .summary = "change PostgreSQL settings, then restore them",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the changed settings in postgresql.auto.conf or in the HA manager's configuration",
    .loses = "whatever the setting protects: commits with synchronous_commit = off, all data with "
             "fsync = off if the node fails",
    .cost = COST_APPLICATION_DATA,
    .paths = PATHS_SETTINGS,
    .leaves_gap = leaves_gap,
    .application_data =
        "with settings such as fsync = off, a crash can lose commits or corrupt any table",
    .excludes = "postgres-settings",
    FAULT_TABLES,
    .manual =
        {.effect =
             "The fault uses ALTER SYSTEM, so values of a session, a role or a database still win. "
             "Settings that Patroni controls need `restart: yes`, and change cluster-wide. It "
             "rejects wal_level, search_path, temp_tablespaces, and settings that could make the "
             "server unreachable, name code to run, may be secret, change in a failover or are on "
             "the command line. Limits that a standby must match can only be lowered. A restart "
             "may cause a failover, and a server that is fenced meanwhile is not started again.",
         .verified = "It is partial unless a new session sees a changed value.",
         .requires =
             "For a restart, Patroni or `ha: manual`, and no other change that waits for one.",
         .undo = "Each line of postgresql.auto.conf that still has the fault's value is restored, "
                 "also while the server is down. A base backup from the time of the fault keeps "
                 "the values. So does a member that Patroni has rewound or rebuilt from the "
                 "target, which the run reports as a leftover. The same holds for a server that "
                 "was starting during the undo, until its next reload. Any member that has started "
                 "with a cluster-wide value is restarted. The undo is retried while the server "
                 "does not respond or its data directory is missing.",
         .models = "work_mem raised and forgotten, synchronous_commit off for a bulk load"},
    .example = {.target = "n1", .with = "settings=work_mem=64kB", .hold_ms = 3000},
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
