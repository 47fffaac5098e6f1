/* SPDX-License-Identifier: MIT */
/*
 * postgres.preflight: what makes a run on this node unsafe or its verdict weaker. Only facts are
 * gathered here; the orchestrator judges them against the topology's promise.
 *
 * The workload's own view is asked from a session of the workload's user: settings of roles,
 * databases and functions all end there.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/core/logins.h"
#include "agents/postgres/describe/describe.h"
#include "agents/postgres/hidden.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_resources.h"
#include "agents/postgres/url_server.h"
#include "faults/common/local_server.h"
#include "faults/common/server_settings.h"
#include "faults/connections/id_space.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/pg/pg_guest.h"
#include "lib/pg/pg_production.h"

#define OWN_SETTINGS "'client_min_messages', 'default_transaction_read_only', 'synchronous_commit'"

static const char server_query[] =
    "SELECT json_build_object("
    "'version', current_setting('server_version'),"
    "'version_number', current_setting('server_version_num')::int,"
    "'in_recovery', pg_is_in_recovery(),"
    "'superuser', current_setting('is_superuser')::bool,"
    "'production', " PG_PRODUCTION_DATABASE ","
    "'settings', json_object_agg(name, reset_val), 'setting_sources',"
    " json_object_agg(name, CASE WHEN pending_restart THEN source || ', restart pending'"
    " WHEN sourcefile LIKE '%/postgresql.auto.conf' THEN 'ALTER SYSTEM' ELSE source END),"
    "'own_settings', (SELECT coalesce(json_agg(json_build_object("
    " 'scope', CASE WHEN r.rolname IS NULL THEN 'database' WHEN d.datname IS NULL THEN 'role'"
    " ELSE 'role-in-database' END,"
    " 'name', CASE WHEN r.rolname IS NULL THEN coalesce(d.datname, 'ALL')"
    " WHEN d.datname IS NULL THEN r.rolname ELSE r.rolname || ' in ' || d.datname END,"
    " 'setting', split_part(c, '=', 1), 'value', substr(c, strpos(c, '=') + 1))"
    " ORDER BY r.rolname, d.datname, c), '[]')"
    " FROM pg_db_role_setting AS s LEFT JOIN pg_roles AS r ON r.oid = s.setrole"
    " LEFT JOIN pg_database AS d ON d.oid = s.setdatabase, unnest(s.setconfig) AS c"
    " WHERE split_part(c, '=', 1) IN (" OWN_SETTINGS ")),"
    "'prepared_transactions', (SELECT coalesce(json_agg(json_build_object('gid', gid,"
    " 'database', database, 'owner', owner) ORDER BY gid), '[]') FROM pg_prepared_xacts),"
    "'wal_segment_bytes', pg_size_bytes(current_setting('wal_segment_size')),"
    "'sessions', (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"
    " AND pid <> pg_backend_pid()))"
    " FROM pg_settings WHERE name = ANY (string_to_array($1, ' '))";

static const char size_query[] =
    "SELECT json_build_object('data_bytes', sum(pg_database_size(oid))) FROM pg_database";

/* datlocprovider is new in PostgreSQL 15. */
static const char locales_query[] =
    "SELECT coalesce(json_agg(l ORDER BY name, database), '[]') FROM (SELECT DISTINCT"
    " datname AS database, name, pg_encoding_to_char(encoding) AS encoding,"
    " to_jsonb(d) ->> 'datlocprovider' IS NOT DISTINCT FROM 'i' AS icu"
    " FROM pg_database AS d, unnest(ARRAY[datcollate, datctype]) AS name WHERE datallowconn) AS l";

static const char recycled_query[] =
    "SELECT json_build_object('recycled_wal_bytes', coalesce(sum(size), 0)) FROM pg_ls_waldir()"
    " WHERE NOT pg_is_in_recovery() AND name ~ '^[0-9A-F]{24}$'"
    " AND name COLLATE \"C\" > pg_walfile_name(pg_current_wal_lsn())";

static const char workload_database_query[] =
    "SELECT json_build_object("
    "'functions', (SELECT coalesce(json_agg(json_build_object('scope', 'function',"
    " 'name', p.oid::regprocedure::text, 'setting', split_part(c, '=', 1),"
    " 'value', substr(c, strpos(c, '=') + 1))), '[]')"
    " FROM pg_proc AS p, unnest(p.proconfig) AS c"
    " WHERE split_part(c, '=', 1) IN (" OWN_SETTINGS ")),"
    "'leftover', (SELECT json_build_object('schema', nspname,"
    " 'comment', obj_description(oid, 'pg_namespace')) FROM pg_namespace"
    " WHERE nspname = 'ordeal'),"
    "'publication', (SELECT json_build_object('name', min(pubname), 'slot', (SELECT min(slot_name)"
    " FROM pg_replication_slots WHERE plugin = 'pgoutput' AND database = current_database()))"
    " FROM pg_publication WHERE puballtables AND (pubinsert OR pubupdate) HAVING count(*) > 0),"
    "'amcheck', (SELECT json_build_object('available', count(*) > 0,"
    " 'installed', coalesce(bool_or(installed_version IS NOT NULL), false))"
    " FROM pg_available_extensions WHERE name = 'amcheck'))";

static const char workload_query[] =
    "SELECT json_build_object('user', current_user, 'database', current_database(),"
    "'synchronous_commit', current_setting('synchronous_commit'),"
    "'read_only', current_setting('default_transaction_read_only'),"
    "'statement_timeout', current_setting('statement_timeout'),"
    "'may_create', has_database_privilege(current_database(), 'CREATE'),"
    "'superuser', current_setting('is_superuser')::bool)";

static const char archiver_query[] =
    "SELECT json_build_object('waiting', count(*),"
    "'waiting_s', coalesce(extract(epoch FROM now() - min(modification))::bigint, 0),"
    "'timeout_s', (SELECT setting::int FROM pg_settings WHERE name = 'archive_timeout'),"
    "'last', (SELECT substring(last_archived_wal, '^[0-9A-F]{24}$') FROM pg_stat_archiver),"
    "'failing', (SELECT last_failed_wal FROM pg_stat_archiver"
    " WHERE last_failed_time > coalesce(last_archived_time, '-infinity')))"
    " FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'";

/* A recycled file keeps its old time until it is written again. */
static const char wal_query[] =
    "WITH files AS (SELECT *, CASE WHEN NOT pg_is_in_recovery() THEN substr(name, 9) COLLATE \"C\""
    " < substr(pg_walfile_name(pg_current_wal_lsn()), 9) END AS complete"
    " FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{24}$')"
    " SELECT json_build_object('bytes', (SELECT sum(size) FROM files), 'slot_bytes',"
    " (SELECT greatest(max(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn()"
    " ELSE pg_current_wal_lsn() END - restart_lsn), 0)::bigint FROM pg_replication_slots),"
    " 'recent_bytes',"
    " coalesce(CASE WHEN count(*) > 0 THEN (count(DISTINCT substr(name, 9)) - 1) * min(size)"
    " + (pg_current_wal_lsn() - '0/0') % min(size) END, 0)::bigint, 'recent_s',"
    " greatest(extract(epoch FROM now() - min(modification))::bigint, 0)) FROM files WHERE "
    "complete";

static const char ids_query[] = "SELECT json_build_object('transaction', " TRANSACTION_IDS_LEFT
                                ", 'multixact', " MULTIXACT_IDS_LEFT ")";

static const char *setting_names(struct arena *arena)
{
    const char *names = "";

    for (const struct schema_field *field = preflight_settings_schema()->fields; field->key != NULL;
         field++)
        names = arena_printf(arena, "%s %s", names, field->key);
    return names;
}

/* A run does not need it, so a failure only leaves it out. */
static void add_optional(const struct method_call *call, PGconn *connection, const char *name,
                         const char *query, json_t *facts)
{
    json_t *answer = NULL;
    struct error ignored = {0};

    if (postgres_query_json(connection, query, call->deadline_ns, &answer, &ignored) == STATUS_OK)
        json_object_set_new(facts, name, answer);
}

static void add_alter_system(const struct method_call *call, PGconn *connection, json_t *facts)
{
    struct error why = {0};

    if (server_settings_alterable(connection, call->session->database.data, call->deadline_ns,
                                  &why) != STATUS_OK)
        json_object_set_new(facts, "alter_system_error", json_from_error(&why));
}

static void add_queue_max(const struct session *session, json_t *facts)
{
    const json_t *settings = json_object_get(facts, "settings");
    const char *command = json_text(settings, "archive_command", "");

    if (command[0] == '\0' || strcmp(json_text(settings, "archive_mode", "off"), "off") == 0)
        return;
    const struct opt_int bytes = archiver_queue_max(session, command);
    if (bytes.known)
        json_object_set_new(json_object_get(facts, "archiver"), "queue_max_bytes",
                            json_integer(bytes.value));
}

/* If the manager does not answer, its own rule refuses a run, and the server is taken as it is. */
static void take_roles(struct arena *arena, const struct method_call *call, PGconn *connection,
                       struct roles *ret_roles, json_t *settings)
{
    if (roles_read(arena, call->session, connection, call->deadline_ns, ret_roles,
                   &(struct error){0}) != STATUS_OK)
        return;
    EACH (setting, ret_roles->settings)
        if (json_object_get(settings, setting->name) != NULL)
            json_object_set_new(settings, setting->name, json_lossy_string(setting->value));
}

/* A setting of the workload's role or database overrides that of the server. */
static void take_read_only(const struct roles *roles, json_t *facts)
{
    static const char name[] = "default_transaction_read_only";
    const struct values own = values_in((struct values){facts}, "own_settings");
    const char *value = roles_value(roles, name, NULL);

    for (size_t i = 0; i < values_count(own); i++)
        if (text_equals(values_text(values_at(own, i), "setting"), name))
            return;
    if (value != NULL)
        json_object_set_new(json_object_get(facts, "workload"), "read_only", json_string(value));
}

/* The settings as they are without what a control session sets for itself. */
static enum status ask_server(struct arena *arena, const struct method_call *call,
                              json_t **ret_facts, struct roles *ret_roles, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    const char *names = setting_names(arena);
    json_t *size = NULL, *locales = NULL;
    char pause[32] = "";

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(pg_query(connection, "RESET synchronous_commit", call->deadline_ns, NULL, err));
    TRY(local_server_json_query(connection, server_query, 1, &names, call->deadline_ns, ret_facts,
                                err));
    take_roles(arena, call, connection, ret_roles, json_object_get(*ret_facts, "settings"));
    TRY(postgres_query_json(connection, size_query, call->deadline_ns, &size, err));
    json_object_update_new(*ret_facts, size);
    if (postgres_query_json(connection, recycled_query, call->deadline_ns, &size,
                            &(struct error){0}) == STATUS_OK)
        json_object_update_new(*ret_facts, size);
    TRY(postgres_query_json(connection, locales_query, call->deadline_ns, &locales, err));
    json_object_set_new(*ret_facts, "locales", locales);
    add_alter_system(call, connection, *ret_facts);
    add_optional(call, connection, "archiver", archiver_query, *ret_facts);
    add_queue_max(call->session, *ret_facts);
    add_optional(call, connection, "ids_left", ids_query, *ret_facts);
    add_optional(call, connection, "wal", wal_query, *ret_facts);
    postgres_add_resources(connection, call->session->database.data, call->deadline_ns, *ret_facts);
    if (json_flag(*ret_facts, "in_recovery", false))
        TRY(pg_query_text(connection,
                          PQserverVersion(connection) >= 140000
                              ? "SELECT pg_get_wal_replay_pause_state()"
                              : "SELECT CASE WHEN pg_is_wal_replay_paused() THEN 'paused'"
                                " ELSE 'not paused' END",
                          call->deadline_ns, pause, sizeof pause, err));
    json_object_set_new(*ret_facts, "replay_pause",
                        pause[0] != '\0' ? json_string(pause) : json_null());
    return STATUS_OK;
}

/* The check needs the library, whereas pg_available_extensions shows the control file. */
static void try_amcheck(const struct method_call *call, PGconn *connection, json_t *amcheck)
{
    struct error error = {0};
    bool loads = pg_query(connection, "LOAD '$libdir/amcheck'", call->deadline_ns, NULL, &error) ==
                 STATUS_OK;

    if (loads || strcmp(error.detail, "58P01") == 0 || strcmp(error.detail, "XX000") == 0)
        json_object_set_new(amcheck, "available", json_boolean(loads));
}

/* What only the workload's database knows; its absence shows in the workload's login. */
static enum status ask_database(const struct method_call *call, json_t *facts, struct error *err)
{
    const struct session *session = call->session;
    OWNED_PG PGconn *connection = NULL;
    OWNED_JSON json_t *answer = NULL;

    TRY(postgres_connect(session, NULL, session->database.workload_database, call->deadline_ns,
                         &connection, err));
    TRY(hidden_query(connection, workload_database_query, NULL, call->deadline_ns, &answer, err));
    json_array_extend(json_object_get(facts, "own_settings"), json_object_get(answer, "functions"));
    json_object_del(answer, "functions");
    if (session->url == NULL)
        try_amcheck(call, connection, json_object_get(answer, "amcheck"));
    json_object_update(facts, answer);
    return STATUS_OK;
}

static enum status log_in_to(const struct method_call *call, const char *address,
                             enum session_user user, json_t **ret_view, struct error *err)
{
    struct pg_target target = session_target(call->session, address, user);
    OWNED_PG PGconn *connection = NULL;

    TRY(pg_connect(&target,
                   address == call->session->address
                       ? call->deadline_ns
                       : postgres_deadline(call->deadline_ns, LOGIN_MS),
                   &connection, err));
    if (user == SESSION_WORKLOAD)
        TRY(postgres_query_json(connection, workload_query, call->deadline_ns, ret_view, err));
    return STATUS_OK;
}

/*
 * No member replicates from itself, so that login counts only if no other one accepts it. It cannot
 * help a standby that the others reject, since the primary is among them.
 */
static enum status log_in(const struct method_call *call, enum session_user user, bool is_standby,
                          json_t **ret_view, struct error *err)
{
    const struct session *session = call->session;
    struct error refusal = {0};

    for (size_t i = 0; user == SESSION_REPLICATION && i < session->peer_count; i++) {
        struct error error = {0};

        if (strcmp(session->peers[i].name, session->node) == 0)
            continue;
        if (log_in_to(call, session->peers[i].address, user, ret_view, &error) == STATUS_OK)
            return STATUS_OK;
        if (is_standby && text_starts_with(error.detail, "28")) /* invalid authorization */
            refusal = error;
    }
    if (refusal.code == STATUS_OK)
        return log_in_to(call, session->address, user, ret_view, err);
    *err = refusal;
    return refusal.code;
}

static void add_login(const struct method_call *call, enum session_user user, const char *name,
                      json_t *facts)
{
    struct error err = {0};
    json_t *view = NULL;
    enum status status = log_in(call, user, json_flag(facts, "in_recovery", false), &view, &err);

    if (view != NULL)
        json_object_set_new(facts, "workload", view);
    json_array_append_new(json_object_get(facts, "logins"),
                          JSON_OF(preflight_login, .user = name, .ok = status == STATUS_OK,
                                  .error = status == STATUS_OK ? NULL : err.message));
}

static void add_logins(const struct method_call *call, json_t *facts)
{
    const struct session_database *database = &call->session->database;

    json_object_set_new(facts, "logins", json_array());
    json_object_set_new(facts, "workload", json_null());
    if (database->workload != NULL)
        add_login(call, SESSION_WORKLOAD, database->workload, facts);
    if (database->replication != NULL)
        add_login(call, SESSION_REPLICATION, database->replication, facts);
}

static void add_volume(json_t *volumes, const char *path)
{
    struct statvfs info;

    if (statvfs(path, &info) == 0)
        json_array_append_new(volumes,
                              JSON_OF(preflight_volume, .path = path,
                                      .free_bytes = (int64_t) (info.f_bavail * info.f_frsize),
                                      .total_bytes = (int64_t) (info.f_blocks * info.f_frsize)));
}

/* The WAL counts apart only where it has a volume of its own. */
static void add_volumes(const struct session *session, json_t *facts)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *data = session->database.data;
    const char *wal = postgres_path(arena, session, "pg_wal");
    struct stat data_info, wal_info;
    json_t *volumes = json_array();

    add_volume(volumes, data);
    if (stat(data, &data_info) == 0 && stat(wal, &wal_info) == 0 &&
        data_info.st_dev != wal_info.st_dev)
        add_volume(volumes, wal);
    add_volume(volumes, session->spool);
    json_object_set_new(facts, "volumes", volumes);
}

static enum status ask_through_url(const struct method_call *call, json_t **ret_facts,
                                   struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *workload = NULL;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(hidden_query(connection, server_query, setting_names(arena), call->deadline_ns, ret_facts,
                     err));
    hidden_fill_settings(json_object_get(*ret_facts, "settings"));
    json_object_set_new(*ret_facts, "data_bytes", json_integer(0)); /* it needs privileges */
    add_optional(call, connection, "ids_left", ids_query, *ret_facts);
    TRY(url_server_access(connection, call->deadline_ns, *ret_facts, err));
    TRY(postgres_query_json(connection,
                            pg_as_creator(arena, connection, workload_query, call->deadline_ns),
                            call->deadline_ns, &workload, err));
    json_object_update_new(*ret_facts, json_pack("{s:o, s:n, s:[], s:[], s:{s:[], s:[]}}",
                                                 "workload", workload, "replay_pause", "volumes",
                                                 "logins", "layout", "obstacles", "outside"));
    return STATUS_OK;
}

enum status postgres_preflight(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *facts = NULL;
    struct roles roles = {0};
    json_t *layout = NULL;
    struct error ignored = {0};

    if (call->session->url != NULL) {
        TRY(ask_through_url(call, &facts, err));
        TRY(ask_database(call, facts, err));
        *ret_result = json_incref(facts);
        return STATUS_OK;
    }
    enum status status = ask_server(arena, call, &facts, &roles, err);
    if (status == STATUS_OK)
        status = postgres_record_layout(call, &layout, err);
    if (status != STATUS_OK)
        return error_context(err, "could not run the preflight on %s", call->session->node);
    json_object_set_new(facts, "layout", layout);
    add_logins(call, facts);
    take_read_only(&roles, facts);
    add_volumes(call->session, facts);
    if (ask_database(call, facts, &ignored) != STATUS_OK)
        json_object_set_new(facts, "database_error", json_from_error(&ignored));
    *ret_result = json_incref(facts);
    return STATUS_OK;
}
