/* SPDX-License-Identifier: MIT */
/*
 * load.prepare: the schema that the workload writes to. Its comment says whose it is; a schema
 * "ordeal" without our comment belongs to somebody else and is never touched, and one of another
 * run is that run's evidence: it is kept under a name of its own. The superuser reads the table,
 * so the workload's role must own neither it nor the schema.
 */
#include <stdio.h>
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_schema.h"
#include "agents/postgres/url_server.h"
#include "faults/postgres/stress.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/pg/pg_guest.h"

enum { LOCK_MS = 25000 }; /* the orchestrator waits 30 s for the reply */

/* What bears the name now. */
struct own_schema {
    bool exists, of_this_run;
    char run[128];  /* whose it is; "" when it does not exist */
    char aside[32]; /* the name under which it would be kept: no other has it */
};

static enum status refuse_foreign(PGconn *connection, const char *comment, struct error *err)
{
    error_set(
        err, STATUS_REFUSED,
        "database %s has a schema \"ordeal\" that Ordeal did not create; its comment is \"%s\"",
        PQdb(connection), comment);
    error_hint(err, "Rename that schema, or choose another database for the workload.");
    return STATUS_REFUSED;
}

static enum status look(PGconn *connection, const struct method_call *call,
                        struct own_schema *ret_schema, struct error *err)
{
    static const char mark[] = POSTGRES_SCHEMA_MARK;
    OWNED_PG_RESULT PGresult *result = NULL;
    struct own_schema schema = {0};

    TRY(pg_query(
        connection,
        "SELECT coalesce(obj_description(oid, 'pg_namespace'), ''), 'ordeal_' || "
        "oid," POSTGRES_IS_SUPERUSER("nspowner") " FROM pg_namespace WHERE nspname = 'ordeal'",
        call->deadline_ns, &result, err));
    if (PQntuples(result) > 0) {
        const char *comment = PQgetvalue(result, 0, 0);
        if (strncmp(comment, mark, strlen(mark)) != 0)
            return refuse_foreign(connection, comment, err);
        schema.exists = true;
        schema.of_this_run = strcmp(comment + strlen(mark), call->session->run) == 0 &&
                             PQgetvalue(result, 0, 2)[0] == 't';
        snprintf(schema.run, sizeof schema.run, "%s", comment + strlen(mark));
        snprintf(schema.aside, sizeof schema.aside, "%s", PQgetvalue(result, 0, 1));
    }
    *ret_schema = schema;
    return STATUS_OK;
}

/* One message of several statements is one transaction. */
static enum status create(PGconn *connection, const struct method_call *call, const char *name,
                          const struct own_schema *other, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer sql = BUFFER(8192);
    const struct session *session = call->session;
    const struct load_prepare_request *request = call->request;
    /* a pooler may log in under another name than it was given */
    const char *writer =
        session->url != NULL ? "SESSION_USER" : quote_identifier(arena, session->database.workload);

    if (other->exists)
        buffer_printf(&sql, "ALTER SCHEMA %s RENAME TO %s;", name, other->aside);
    buffer_printf(
        &sql, "CREATE SCHEMA %s; COMMENT ON SCHEMA %s IS %s;", name, name,
        quote_literal(arena, arena_printf(arena, POSTGRES_SCHEMA_MARK "%s", session->run)));
    buffer_printf(&sql,
                  "CREATE TABLE %s.journal(client bigint NOT NULL, seq bigint NOT NULL,"
                  " row smallint NOT NULL, rows smallint NOT NULL, digest bigint NOT NULL,"
                  " payload text NOT NULL);"
                  "CREATE INDEX journal_client_seq ON %s.journal(client, seq)",
                  name, name);
    /* Another role's pg_dump fails at a table that it may not read. The rows are synthetic. */
    buffer_printf(&sql,
                  ";GRANT USAGE ON SCHEMA %s TO PUBLIC; GRANT SELECT ON %s.journal TO PUBLIC;"
                  "GRANT INSERT, UPDATE ON %s.journal TO %s", /* LOCK TABLE needs UPDATE */
                  name, name, name, writer);
    if (request->publication != NULL)
        buffer_printf(&sql, ";CREATE PUBLICATION %s FOR TABLE %s.journal WITH (publish = 'insert')",
                      quote_identifier(arena, request->publication), name);
    if (sql.overflow)
        return error_set(err, STATUS_INVALID, "the name of the workload's user is too long");
    return pg_query(connection,
                    pg_as_creator(arena, connection, buffer_text(&sql), call->deadline_ns),
                    call->deadline_ns, NULL, err);
}

static enum status make(PGconn *connection, const struct method_call *call, json_t **ret_result,
                        struct error *err)
{
    struct own_schema schema = {0};

    TRY(look(connection, call, &schema, err));
    if (!schema.of_this_run)
        TRY(create(connection, call, "ordeal", &schema, err));
    const struct kept_schema kept = {.schema = schema.aside, .run = schema.run};
    *ret_result = JSON_OF(load_prepare_reply, .existed = schema.exists,
                          .kept = schema.exists && !schema.of_this_run ? &kept : NULL);
    return STATUS_OK;
}

/*
 * A pooler keeps the transaction of a client that has vanished, as behind a virtual IP that moved.
 * Only the workload writes to these tables, and it has ended.
 */
static enum status end_writers(PGconn *connection, const char *schema, int64_t deadline_ns,
                               struct error *err)
{
    return pg_query_params(
        connection,
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE datname = current_database() AND state LIKE 'idle in transaction%'"
        " AND pid IN (SELECT pid FROM pg_locks WHERE mode = 'RowExclusiveLock'"
        " AND relation = to_regclass($1::text || '.journal'))",
        1, &schema, deadline_ns, NULL, err);
}

/* This run's, whatever its name is by now, and no other. */
static enum status drop(PGconn *connection, const struct method_call *call, json_t **ret_result,
                        struct error *err)
{
    char name[POSTGRES_SCHEMA_SIZE], sql[POSTGRES_SCHEMA_SIZE + 32];
    enum status status =
        postgres_schema_of(connection, call->session->run, call->deadline_ns, name, err);
    bool exists = status == STATUS_OK;

    if (exists) {
        TRY(end_writers(connection, name, call->deadline_ns, err));
        TRY(pg_await_unlocked(connection, name, deadline_within_ms(call->deadline_ns, LOCK_MS),
                              err));
        snprintf(sql, sizeof sql, "DROP SCHEMA %s CASCADE", name);
        status = pg_query(connection, sql, call->deadline_ns, NULL, err);
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return status;
    *ret_result = JSON_OF(load_prepare_reply, .existed = exists, .dropped = exists);
    return STATUS_OK;
}

/* In a session of its own, which waits for no standby; the drop behind it does, for both. */
static enum status sweep(const struct method_call *call, const char *prefix, struct error *err)
{
    const struct load_prepare_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;

    if (prefix == NULL || prefix[0] == '\0')
        return STATUS_OK;
    TRY(postgres_connect(call->session, NULL, call->session->database.workload_database,
                         call->deadline_ns, &connection, err));
    if (request->publication != NULL)
        TRY(pg_query(connection,
                     arena_printf(arena, "DROP PUBLICATION IF EXISTS %s",
                                  quote_identifier(arena, request->publication)),
                     call->deadline_ns, NULL, err));
    return stress_sweep(connection, prefix, call->deadline_ns, err);
}

static enum status prepare_through_url(const struct method_call *call, json_t **ret_result,
                                       struct error *err)
{
    const struct load_prepare_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    bool existed = false;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    if (request->drop) {
        TRY(url_server_drop(connection, request->of != NULL ? request->of : request->run,
                            call->deadline_ns, &existed, err));
    } else {
        TRY(url_server_begin(connection, call->deadline_ns, err));
        TRY(create(connection, call, pg_url_schema(arena, request->run), &(struct own_schema){0},
                   err));
        TRY(pg_query(connection, "COMMIT", call->deadline_ns, NULL, err));
    }
    *ret_result = JSON_OF(load_prepare_reply, .existed = existed, .dropped = existed);
    return STATUS_OK;
}

enum status postgres_prepare(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct session *session = call->session;
    const struct load_prepare_request *request = call->request;
    OWNED_PG PGconn *connection = NULL;

    if (session->url != NULL)
        return prepare_through_url(call, ret_result, err);
    enum status status = postgres_connect(session, NULL, session->database.workload_database,
                                          call->deadline_ns, &connection, err);

    if (status == STATUS_OK && request->drop)
        status = sweep(call, request->prefix, err);
    if (status == STATUS_OK)
        status = (request->drop ? drop : make)(connection, call, ret_result, err);
    if (status != STATUS_OK)
        return error_context(err, "could not %s the workload's schema on %s",
                             request->drop ? "drop" : "create", session->node);
    return STATUS_OK;
}
