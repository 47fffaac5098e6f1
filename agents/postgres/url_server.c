/* SPDX-License-Identifier: MIT */
#include "agents/postgres/url_server.h"

#include <stdlib.h>

#include "agents/postgres/hidden.h"
#include "faults/common/local_server.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/ledger_server.h"
#include "lib/pg/pg_guest.h"
#include "lib/protocol/protocol.h"

enum { CONNECT_MS = 20000, LOGIN_MS = 10000, PAUSE_MS = 250 };

#define RUN_SCHEMAS                                                                                \
    "(SELECT oid, quote_ident(nspname) AS name, split_part(comment, ' ', 3) AS run"                \
    " FROM pg_namespace, obj_description(oid, 'pg_namespace') AS comment"                          \
    " WHERE nspname LIKE 'ordeal\\_%' AND comment LIKE 'ordeal run %') AS schemas"

/* Any role sees the PID, user and database of all sessions; a physical WAL sender has none. */
static const char state_query[] =
    "SELECT json_build_object('started', " LEDGER_SERVER_IDENTITY "::text,"
    "'sync_set', current_setting('synchronous_standby_names'),"
    "'reached', json_build_object('has_schema', to_regnamespace($1) IS NOT NULL, 'standbys',"
    " (SELECT count(*) FROM pg_stat_replication JOIN pg_stat_activity USING (pid)"
    " WHERE datid IS NULL),"
    "'standbys_hidden', NOT (has_table_privilege('pg_stat_replication', 'SELECT')"
    " AND has_function_privilege('pg_stat_get_wal_senders()', 'EXECUTE')"
    " AND EXISTS (SELECT FROM pg_stat_activity)),"
    "'uptime_ms', greatest(0, extract(epoch FROM now() - pg_postmaster_start_time()) * 1000)::int8,"
    "'moves_disk', coalesce(to_regrole('rds_superuser'), to_regrole('cloudsqlsuperuser'),"
    " to_regrole('alloydbsuperuser'), to_regrole('neon_superuser')) IS NOT NULL))";

static const char logical_query[] =
    "SELECT json_build_object('publishes',"
    " EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database()),"
    "'subscribes', EXISTS (SELECT FROM pg_subscription_rel),"
    "'subscribes_schema', EXISTS (SELECT FROM pg_subscription_rel JOIN pg_class ON oid = srrelid"
    " WHERE relnamespace = to_regnamespace($1)))";

static const char access_query[] =
    "WITH others AS (SELECT datid, usesysid FROM pg_stat_activity"
    " WHERE datid IS NOT NULL AND usesysid IS NOT NULL AND pid <> pg_backend_pid())"
    " SELECT json_build_object('free_connections', greatest(0, least("
    " current_setting('max_connections')::int - (SELECT count(*) FROM others)"
    " - (SELECT sum(setting::int) FROM pg_settings"
    " WHERE name LIKE '%reserved\\_connections' AND vartype = 'integer'),"
    " (SELECT rolconnlimit - (SELECT count(*) FROM others WHERE usesysid = oid) FROM pg_roles"
    " WHERE rolname = session_user AND rolconnlimit >= 0),"
    " (SELECT datconnlimit - (SELECT count(*) FROM others WHERE datid = oid) FROM pg_database"
    " WHERE datname = current_database() AND datconnlimit >= 0))),"
    "'reads_statistics', pg_has_role('pg_read_all_stats', 'USAGE'),"
    "'schemas', (SELECT coalesce(json_agg(json_build_object('name', name, 'run', run)"
    " ORDER BY run, name), '[]') FROM " RUN_SCHEMAS "))";

enum status url_server_connect(const struct session *session, int64_t deadline_ns,
                               PGconn **ret_connection, struct error *err)
{
    /* the last attempt needs time to fail for its real reason */
    int64_t last_ns = deadline_within_ms(deadline_ns - NS_PER_SECOND, CONNECT_MS);
    enum status status;

    do
        status = pg_url_connect(session->url, "ordeal-control",
                                deadline_within_ms(deadline_ns, LOGIN_MS), ret_connection, err);
    while (status != STATUS_OK && session->database.version != 0 && wait_more(last_ns, PAUSE_MS));
    return status;
}

enum status url_server_begin_on_primary(PGconn *connection, const char *begin, int64_t deadline_ns,
                                        struct error *err)
{
    enum { RETRY_MS = 10 };
    OWNED_ARENA struct arena *arena = arena_new();
    const char *sql = arena_printf(arena, "%s;SELECT " PG_URL_READ_ONLY, begin);
    int64_t last_ns = deadline_within_ms(deadline_ns - NS_PER_SECOND, CONNECT_MS);
    char read_only[2] = "";

    do {
        TRY(pg_query_text(connection, sql, deadline_ns, read_only, sizeof read_only, err));
        if (read_only[0] == 'f')
            return STATUS_OK;
        TRY(pg_query(connection, "ROLLBACK", deadline_ns, NULL, err));
    } while (wait_more(last_ns, RETRY_MS));
    return error_set(err, STATUS_UNREACHABLE,
                     "the pooler leads to a standby or a read-only server");
}

/* Aurora refuses these functions, and an administrator may have revoked them. */
static void add_timeline(PGconn *connection, int64_t deadline_ns, json_t *state)
{
    char digits[9];

    if (pg_query_text(connection, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)",
                      deadline_ns, digits, sizeof digits, NULL) == STATUS_OK)
        json_object_set_new(state, "timeline", json_integer(strtoll(digits, NULL, 16)));
}

/* A refused query must not take the next one with it. */
static bool is_usable(PGconn *connection, int64_t deadline_ns)
{
    return PQtransactionStatus(connection) != PQTRANS_INERROR ||
           pg_query(connection, "ROLLBACK AND CHAIN", deadline_ns, NULL, NULL) == STATUS_OK;
}

/* What tells a logical switch from a failover; a service may refuse either query. */
static void add_origin(PGconn *connection, const char *schema, int64_t deadline_ns, json_t *state)
{
    struct error refused = {0};
    json_t *logical = NULL;
    char digits[24];

    if (is_usable(connection, deadline_ns) &&
        pg_query_text(connection, "SELECT system_identifier FROM pg_control_system()", deadline_ns,
                      digits, sizeof digits, NULL) == STATUS_OK)
        json_object_set_new(state, "system_identifier", json_string(digits));
    if (is_usable(connection, deadline_ns) &&
        local_server_json_query(connection, logical_query, 1, &schema, deadline_ns, &logical,
                                &refused) == STATUS_OK)
        json_object_update_new(json_object_get(state, "reached"), logical);
}

static enum status ask(const struct session *session, int64_t deadline_ns, json_t *state,
                       struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    const char *schema = pg_url_schema(arena, session->run);
    json_t *answer = NULL;

    TRY(url_server_connect(session, deadline_ns, &connection, err));
    TRY(url_server_begin(connection, deadline_ns, err));
    TRY(hidden_query(connection, state_query, schema, deadline_ns, &answer, err));
    json_object_update_new(state, answer);
    add_timeline(connection, deadline_ns, state);
    add_origin(connection, schema, deadline_ns, state);
    TRY(pg_query(connection, "ROLLBACK", deadline_ns, NULL, err));
    return STATUS_OK;
}

json_t *url_server_describe(const struct session *session, int64_t deadline_ns)
{
    struct error why = {0};
    json_t *answer = json_pack("{s:n}", "in_recovery"); /* unknown until the server says it */
    bool answered = ask(session, deadline_ns, answer, &why) == STATUS_OK;
    json_t *state = JSON_OF(postgres_state_reply, .at_ns = clock_boot_ns(), .running = answered,
                            .accepting = answered, .error = answered ? NULL : why.message,
                            .data_exists = true, .sync_set = "");

    json_object_update_new(state, answer);
    return state;
}

enum status url_server_access(PGconn *connection, int64_t deadline_ns, json_t *facts,
                              struct error *err)
{
    json_t *access = NULL;
    char hidden[HIDDEN_SIZE];

    /* a pooler in statement mode refuses this, and would refuse the removal of the schema too */
    TRY(url_server_begin(connection, deadline_ns, err));
    TRY(pg_query(connection, "ROLLBACK", deadline_ns, NULL, err));
    TRY(hidden_list(connection, deadline_ns, hidden, err));
    TRY(hidden_query(connection, access_query, NULL, deadline_ns, &access, err));
    json_object_set_new(access, "pooler", json_boolean(pg_has_pooler(connection, deadline_ns)));
    if (hidden[0] != '\0')
        json_object_set_new(access, "hidden", json_string(hidden));
    json_object_set_new(facts, "access", access);
    return STATUS_OK;
}

enum status url_server_begin(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    OWNED_BUFFER struct buffer sql = BUFFER(2 * PG_SESSION_TEXT_MAX);

    buffer_puts(&sql, "BEGIN;");
    pg_session_local(&sql, PG_SESSION_CONTROL, PQserverVersion(connection) / 10000);
    buffer_puts(&sql, "SET LOCAL synchronous_commit = local");
    return url_server_begin_on_primary(connection, buffer_text(&sql), deadline_ns, err);
}

/* The run's own writers may still hold locks: behind a pooler, or waiting for a standby. */
static enum status drop_schema(PGconn *connection, const char *name, int64_t deadline_ns,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *end_writers = arena_printf(
        arena,
        "SET LOCAL role = none; SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE datname = current_database() AND usename = session_user AND pid IN"
        " (SELECT pid FROM pg_locks JOIN pg_class ON pg_class.oid = relation WHERE relnamespace ="
        " to_regnamespace(%s) AND mode IN ('RowExclusiveLock', 'RowShareLock'))",
        quote_literal(arena, name));
    const char *drop = arena_printf(arena, "DROP SCHEMA IF EXISTS %s CASCADE", name);

    TRY(url_server_begin(connection, deadline_ns, err));
    enum status status = pg_query(connection, end_writers, deadline_ns, NULL, err);
    if (status != STATUS_OK && status != STATUS_DATABASE) /* the role may lack the privileges */
        return status;
    TRY(pg_query(connection, "ROLLBACK", deadline_ns, NULL, err));
    TRY(url_server_begin(connection, deadline_ns, err));
    TRY(pg_await_unlocked(connection, name, deadline_ns, err));
    TRY(pg_query(connection, "ROLLBACK", deadline_ns, NULL, err));
    TRY(url_server_begin(connection, deadline_ns, err));
    TRY(pg_query(connection, pg_as_creator(arena, connection, drop, deadline_ns), deadline_ns, NULL,
                 err));
    return pg_query(connection, "COMMIT", deadline_ns, NULL, err);
}

/* The workload's schema is found by its name too, in case pg_namespace is hidden. */
enum status url_server_drop(PGconn *connection, const char *run, int64_t deadline_ns,
                            bool *ret_existed, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *names = NULL;
    const char *sql =
        arena_printf(arena,
                     "SELECT coalesce(json_agg(name), '[]') FROM (SELECT name FROM %s"
                     " WHERE run = $1 UNION SELECT to_regnamespace('%s')::text) AS own"
                     " WHERE name IS NOT NULL",
                     RUN_SCHEMAS, pg_url_schema(arena, run));

    TRY(url_server_begin(connection, deadline_ns, err));
    TRY(hidden_query(connection, sql, run, deadline_ns, &names, err));
    TRY(pg_query(connection, "ROLLBACK", deadline_ns, NULL, err));
    *ret_existed = json_array_size(names) > 0;
    for (size_t i = 0; i < json_array_size(names); i++)
        TRY(drop_schema(connection, json_string_value(json_array_get(names, i)), deadline_ns, err));
    return STATUS_OK;
}
