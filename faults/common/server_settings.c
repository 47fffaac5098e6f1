/* SPDX-License-Identifier: MIT */
#include "faults/common/server_settings.h"

#include <fcntl.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "faults/common/local_server.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"

enum { RELOAD_MS = 3000, TURN_MS = 10 };

/* --- what there is --------------------------------------------------------------------------- */

/* Why the files cannot be loaded; a line that waits for a restart does not stop the others. */
#define PROBLEM                                                                                    \
    "(SELECT format('%s line %s: %s', sourcefile, sourceline, error) FROM pg_file_settings"        \
    " WHERE error <> 'setting could not be applied' LIMIT 1)"

static const char look[] = PG_AS_CONFIGURED(
    "SELECT json_build_object('started', (extract(epoch FROM pg_postmaster_start_time()) * 1000)"
    "::bigint, 'waiting', (SELECT min(name) FROM " PG_PENDING_SETTINGS " AS pending),"
    " 'settings', json_agg(json_build_object('context', context, 'source', source,"
    " 'value', reset_val, 'shown', current_setting(wanted, true), 'pending', pending_restart)"
    " ORDER BY place))"
    " FROM json_array_elements_text($1::json) WITH ORDINALITY AS asked (wanted, place)"
    " LEFT JOIN pg_settings ON lower(name) = lower(wanted)",
    "$1::json::jsonb ? name");

enum status server_settings_read(PGconn *connection, const json_t *list, int64_t deadline_ns,
                                 json_t **ret_seen, struct error *err)
{
    OWNED_JSON json_t *names = json_array();

    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_append(names, json_object_get(json_array_get(list, i), "name"));
    OWNED_MEMORY char *text = json_dumps(names, JSON_COMPACT);
    const char *values[] = {text};
    return local_server_json_query(connection, look, 1, values, deadline_ns, ret_seen, err);
}

static enum status unsupported(struct error *err, const char *hint)
{
    error_hint(err, "%s", hint);
    return STATUS_UNSUPPORTED;
}

/*
 * A standby stops its recovery for good at the record that says that its primary has more of these
 * than itself. It would still be there after the undo.
 */
static bool stops_standbys(const char *name, const char *value, const char *now)
{
    static const char *const names[] = {"max_connections", "max_worker_processes",
                                        "max_wal_senders", "max_prepared_transactions",
                                        "max_locks_per_transaction"};

    for (size_t i = 0; i < countof(names); i++)
        if (strcasecmp(name, names[i]) == 0)
            return strtoll(value, NULL, 10) > strtoll(now, NULL, 10);
    return false;
}

enum status server_settings_check(const json_t *setting, const json_t *seen, bool restart,
                                  struct error *err)
{
    const char *name = json_text(setting, "name", "");
    const char *context = json_text(seen, "context", NULL);
    const char *source = json_text(seen, "source", "");

    if (context == NULL)
        return error_set(err, STATUS_INVALID, "this PostgreSQL has no setting %s", name);
    if (strcmp(context, "internal") == 0) {
        error_set(err, STATUS_UNSUPPORTED, "%s cannot be set", name);
        return unsupported(err, "The value is fixed when the server is built or initialized.");
    }
    if (strcmp(context, "postmaster") == 0 && !restart) {
        error_set(err, STATUS_UNSUPPORTED, "%s can only be changed by restarting PostgreSQL", name);
        return unsupported(
            err, "Set restart=yes to restart PostgreSQL at the start and the end of the fault.");
    }
    if (stops_standbys(name, json_text(setting, "value", ""), json_text(seen, "value", ""))) {
        error_set(err, STATUS_UNSUPPORTED, "%s cannot be raised on one server alone", name);
        return unsupported(err, "Standbys with a lower value would pause recovery permanently. "
                                "Raise it on all servers, standbys first.");
    }
    if (strcmp(source, "command line") == 0 && !json_flag(setting, "dcs", false)) {
        error_set(err, STATUS_UNSUPPORTED, "%s is set on the server's command line", name);
        return unsupported(err, "A value that the service or the HA manager passes there overrides "
                                "all configuration files.");
    }
    if (strstr(source, "database") != NULL || strcmp(source, "user") == 0 ||
        strcmp(source, "global") == 0 || strcmp(source, "client") == 0) {
        error_set(err, STATUS_UNSUPPORTED,
                  "%s is overridden for Ordeal's own sessions (source: %s)", name, source);
        return unsupported(err, "Ordeal could not verify that the server's value is in effect.");
    }
    return STATUS_OK;
}

enum status server_settings_try(PGconn *connection, const json_t *list, int64_t deadline_ns,
                                struct error *err)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *values[] = {json_text(json_array_get(list, i), "name", ""),
                                json_text(json_array_get(list, i), "value", "")};
        struct error why = {0};

        if (values[1][0] != '\0' &&
            pg_query_params(connection, "SELECT set_config($1, $2, true)", 2, values, deadline_ns,
                            NULL, &why) == STATUS_DATABASE &&
            strcmp(why.detail, "22023") == 0)
            return error_set(err, STATUS_INVALID, "%s", why.message);
    }
    return STATUS_OK;
}

/* --- changing it ----------------------------------------------------------------------------- */

/* The server opens the old file for writing before it renames the new one over it. */
static bool is_protected(const char *path, const char *data_directory)
{
    struct statx file;
    struct stat directory;

    if (statx(AT_FDCWD, path, 0, STATX_BASIC_STATS, &file) != 0 ||
        stat(data_directory, &directory) != 0)
        return false;
    unsigned may_write = file.stx_uid == directory.st_uid ? S_IWUSR : S_IWGRP | S_IWOTH;
    return (file.stx_mode & may_write) == 0 ||
           (file.stx_attributes & (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND)) != 0;
}

enum status server_settings_alterable(PGconn *connection, const char *data_directory,
                                      int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/postgresql.auto.conf", data_directory);
    char allowed[8] = "";

    TRY(pg_query_text(connection,
                      "SELECT coalesce(current_setting('allow_alter_system', true), 'on')",
                      deadline_ns, allowed, sizeof allowed, err));
    if (strcmp(allowed, "off") == 0) {
        error_set(err, STATUS_UNSUPPORTED, "ALTER SYSTEM is disabled: allow_alter_system = off");
        return unsupported(err, "Set allow_alter_system = on and reload the configuration.");
    }
    if (is_protected(path, data_directory)) {
        error_set(err, STATUS_UNSUPPORTED, "ALTER SYSTEM is disabled: %s is not writable", path);
        return unsupported(err, "Make the file writable for the user that runs PostgreSQL.");
    }
    return STATUS_OK;
}

enum status server_settings_alter(PGconn *connection, const char *name, const char *value,
                                  int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *sql = arena_printf(arena, "ALTER SYSTEM RESET %s", name);

    if (value != NULL)
        sql = arena_printf(arena, "ALTER SYSTEM SET %s = %s", name,
                           quote_set_value(arena, name, value));
    return pg_query(connection, sql, deadline_ns, NULL, err);
}

/* One wrong line, and none of them is loaded. */
static enum status check_files(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    char problem[512];

    TRY(pg_query_text(connection, "SELECT " PROBLEM, deadline_ns, problem, sizeof problem, err));
    if (problem[0] != '\0')
        return error_set(err, STATUS_FAILED,
                         "PostgreSQL could not load its configuration files: %s", problem);
    return STATUS_OK;
}

/*
 * The postmaster reads the files before it tells its children to: once a connection has read them,
 * every new one begins with them.
 */
enum status server_settings_reload(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    static const char when[] = "SELECT pg_conf_load_time()";
    int64_t limit_ns = deadline_in_ms(RELOAD_MS);
    char before[64] = "", now[64];

    TRY(check_files(connection, deadline_ns, err));
    TRY(pg_query_text(connection, when, deadline_ns, before, sizeof before, err));
    TRY(pg_query(connection, "SELECT pg_reload_conf()", deadline_ns, NULL, err));
    for (;;) {
        TRY(pg_query_text(connection, when, deadline_ns, now, sizeof now, err));
        if (strcmp(before, now) != 0)
            return STATUS_OK;
        if (!wait_more(limit_ns, TURN_MS))
            return error_set(err, STATUS_TIMEOUT,
                             "PostgreSQL did not reload its configuration within %d ms", RELOAD_MS);
    }
}
