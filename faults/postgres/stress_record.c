/* SPDX-License-Identifier: MIT */
/* The record of a stress, and its end, which knows nothing else. */
#include <string.h>

#include "faults/connections/server_watch.h"
#include "faults/postgres/stress_inside.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/pg/pg_guest.h"

enum {
    LOCK_MS = 8000,
    HOST_MS = 2000, /* for one host */
    PAUSE_MS = 50   /* between rounds of all hosts without a primary */
};

enum status stress_prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    const struct fault_database *database = context->database;

    TRY(storm_prepare(context, values, ret_record, err));
    if (pg_url_inherited() != NULL) /* the undo inherits it, too */
        return STATUS_OK;
    json_t *hosts = json_array();
    for (size_t i = 0; i < database->host_count; i++)
        json_array_append_new(hosts, json_string(database->hosts[i].address));
    json_object_set_new(*ret_record, "database",
                        json_pack("{s:s, s:i, s:s, s:s*, s:s*, s:o}", "name",
                                  database->workload.database, "port", database->port, "user",
                                  database->superuser.user, "password_file",
                                  database->superuser.password_file, "ssl_root", database->ssl_root,
                                  "hosts", hosts));
    return STATUS_OK;
}

/* Their client is dead; a server notices that when it next has something to say to it. */
static enum status end_sessions(struct arena *arena, PGconn *connection,
                                const struct fault_context *context, struct error *err)
{
    const char *sql =
        arena_printf(arena,
                     "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity"
                     " WHERE application_name = 'ordeal %s' AND pid <> pg_backend_pid()",
                     context->uid);
    char left[8] = "";

    for (;;) {
        TRY(pg_query_text(connection, sql, context->deadline_ns, left, sizeof left, err));
        if (strcmp(left, "0") == 0)
            return STATUS_OK;
        sleep_ms(PAUSE_MS / 10);
    }
}

/* One by one, as no transaction block takes that. There may be hundreds. */
static enum status end_prepared(struct arena *arena, PGconn *connection, const char *schema,
                                int64_t deadline_ns, struct error *err)
{
    const char *sql = arena_printf(arena,
                                   "SELECT format('ROLLBACK PREPARED %%L', gid)"
                                   " FROM pg_prepared_xacts WHERE gid ~ '^%s(_[0-9]+)?$'",
                                   schema);

    return stress_say_each(connection, sql, deadline_ns, err);
}

/*
 * Whoever still works in it, then all that there is: tables a hundred at a time, as one transaction
 * has not locks for any number of them.
 */
static enum status drop_schema(struct arena *arena, PGconn *connection, const char *schema,
                               const struct fault_context *context, struct error *err)
{
    /* an autovacuum in the way is ended after deadlock_timeout, which takes a superuser */
    const char *timeouts = pg_url_inherited() != NULL
                               ? "SET lock_timeout = '5s'"
                               : "SET deadlock_timeout = '100ms'; SET lock_timeout = '1s'";
    const char *tables = arena_printf(
        arena,
        "SELECT format('DROP TABLE IF EXISTS %%s CASCADE', string_agg(oid::regclass::text, ','))"
        " FROM (SELECT oid, row_number() OVER () / 100 AS batch FROM pg_class"
        " WHERE relnamespace = '%s'::regnamespace AND relkind = 'r') AS tables GROUP BY batch",
        schema);
    const char *rest = arena_printf(arena, "DROP SCHEMA %s CASCADE", schema);
    char there[8] = "";

    /* there may be no standby, and ROLLBACK PREPARED waits for one like a commit */
    TRY(stress_say(connection, "SET synchronous_commit = local", context->deadline_ns, err));
    TRY(end_sessions(arena, connection, context, err));
    TRY(end_prepared(arena, connection, schema, context->deadline_ns, err));
    TRY(pg_query_text(
        connection,
        arena_printf(arena, "SELECT count(*) FROM pg_namespace WHERE nspname = '%s'", schema),
        context->deadline_ns, there, sizeof there, err));
    if (strcmp(there, "0") == 0)
        return STATUS_OK;
    TRY(pg_await_unlocked(connection, schema, deadline_within_ms(context->deadline_ns, LOCK_MS),
                          err));
    TRY(stress_say(connection, timeouts, context->deadline_ns, err));
    TRY(stress_say_each(connection, tables, context->deadline_ns, err));
    return stress_say(connection, pg_as_creator(arena, connection, rest, context->deadline_ns),
                      context->deadline_ns, err);
}

enum status stress_sweep(PGconn *connection, const char *prefix, int64_t deadline_ns,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG_RESULT PGresult *uids = NULL;

    TRY(pg_query_params(
        connection,
        "SELECT replace(substr(nspname, 8), '_', '-') FROM pg_namespace WHERE"
        " starts_with(nspname, 'ordeal_' || $1::text || '_') AND nspname ~ '^[a-z0-9_]+$'",
        1, &prefix, deadline_ns, &uids, err));
    for (int i = 0; i < PQntuples(uids); i++) {
        struct fault_context context = {.uid = PQgetvalue(uids, i, 0), .deadline_ns = deadline_ns};
        TRY(drop_schema(arena, connection, stress_schema(arena, &context), &context, err));
    }
    return STATUS_OK;
}

/* How to reach a host, as the record has it. */
static struct fault_database database_of(const json_t *record)
{
    const json_t *json = json_object_get(record, "database");

    return (struct fault_database){
        .port = (int) json_number(json, "port", 0),
        .host_count = 1,
        .superuser = {.user = json_text(json, "user", NULL),
                      .password_file = json_text(json, "password_file", NULL)},
        .workload = {.database = json_text(json, "name", NULL)},
        .ssl_root = json_text(json, "ssl_root", NULL)};
}

/* On every server that takes writes: there may be two. False when there was none, or it failed. */
static bool drop_everywhere(struct arena *arena, const struct fault_context *context,
                            const json_t *record, struct error *err)
{
    const json_t *hosts = json_object_get(json_object_get(record, "database"), "hosts");
    struct fault_database database = database_of(record);
    const char *schema = stress_schema(arena, context);
    bool dropped = false, failed = false, by_url = pg_url_inherited() != NULL;

    for (size_t i = 0; i < (by_url ? 1 : json_array_size(hosts)); i++) {
        struct fault_peer host = {.address = json_string_value(json_array_get(hosts, i))};
        struct server_watch watch = {.database = &database, .name = database.workload.database};
        struct server_look look;
        int64_t until_ns =
            by_url ? context->deadline_ns : deadline_within_ms(context->deadline_ns, HOST_MS);

        database.hosts = &host;
        OWNED_PG PGconn *connection = server_enter(&watch, until_ns, &look);
        if (connection == NULL)
            continue;
        if (drop_schema(arena, connection, schema, context, err) != STATUS_OK) {
            failed = true;
            continue;
        }
        stress_replicate(connection);
        dropped = true;
    }
    return dropped && !failed;
}

enum status stress_undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = burden_undo(context, record, err);
    struct error failed = {0};

    KILL_POINT("inside-undo");
    while (status == STATUS_OK) {
        if (drop_everywhere(arena, context, record, &failed))
            return STATUS_OK;
        if (!wait_more(context->deadline_ns, PAUSE_MS))
            return error_set(err, STATUS_UNREACHABLE, "schema %s still exists: %s",
                             stress_schema(arena, context),
                             failed.message[0] != '\0' ? failed.message : "there is no primary");
    }
    return status;
}
