/* SPDX-License-Identifier: MIT */
/* The record of a stress, and its end, which knows nothing else. */
#include <string.h>

#include "faults/connections/server_watch.h"
#include "faults/postgres/stress_inside.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/pg/pg_guest.h"

enum {
    LOCK_MS = 8000,
    HOST_MS = 2000, /* for one host */
    PAUSE_MS = 50   /* between rounds of all hosts without a primary */
};

enum status stress_prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_database *database = context->database;

    TRY(storm_prepare(context, params, record, err));
    if (pg_url_inherited() != NULL) /* the undo inherits it, too */
        return STATUS_OK;
    struct stress_database *recorded = arena_alloc(context->arena, sizeof *recorded);
    const char **hosts = arena_array(context->arena, database->host_count + 1, sizeof *hosts);
    for (size_t i = 0; i < database->host_count; i++)
        hosts[i] = database->hosts[i].address;
    *recorded = (struct stress_database){.name = database->workload.database,
                                         .port = database->port,
                                         .user = database->superuser.user,
                                         .password_file = database->superuser.password_file,
                                         .ssl_root = database->ssl_root,
                                         .hosts = {database->host_count, hosts}};
    record->database = recorded;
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

    return stress_execute_each(connection, sql, deadline_ns, err);
}

/*
 * Ends the sessions that use the schema, and drops it. Tables go a hundred at a time, since one
 * transaction cannot lock any number of them.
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
    TRY(stress_execute(connection, "SET synchronous_commit = local", context->deadline_ns, err));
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
    TRY(stress_execute(connection, timeouts, context->deadline_ns, err));
    TRY(stress_execute_each(connection, tables, context->deadline_ns, err));
    return stress_execute(connection, pg_as_creator(arena, connection, rest, context->deadline_ns),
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
static struct fault_database database_of(const struct stress_database *recorded)
{
    return (struct fault_database){
        .port = (int) recorded->port,
        .host_count = 1,
        .superuser = {.user = recorded->user, .password_file = recorded->password_file},
        .workload = {.database = recorded->name},
        .ssl_root = recorded->ssl_root};
}

/* On every server that takes writes: there may be two. False when there was none, or it failed. */
static bool drop_everywhere(struct arena *arena, const struct fault_context *context,
                            const struct stress_database *recorded, struct error *err)
{
    struct fault_database database = database_of(recorded);
    const char *schema = stress_schema(arena, context);
    bool dropped = false, failed = false, by_url = pg_url_inherited() != NULL;

    for (size_t i = 0; i < (by_url ? 1 : recorded->hosts.count); i++) {
        struct fault_peer host = {.address = by_url ? NULL : recorded->hosts.items[i]};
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

enum status stress_undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    static const struct stress_database inherited;
    const struct stress_database *database =
        pg_url_inherited() != NULL ? &inherited : record->database;
    struct error failed = {0};

    TRY(storm_undo(context, record, err));
    KILL_POINT("inside-undo");
    if (database == NULL || database->damaged)
        return error_set(err, STATUS_INVALID, "record: no database");
    while (!drop_everywhere(context->arena, context, database, &failed))
        if (!wait_more(context->deadline_ns, PAUSE_MS))
            return error_set(err, STATUS_UNREACHABLE, "schema %s still exists: %s",
                             stress_schema(context->arena, context),
                             failed.message[0] != '\0' ? failed.message : "there is no primary");
    return STATUS_OK;
}
