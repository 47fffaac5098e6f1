/* SPDX-License-Identifier: MIT */
/*
 * postgres.amcheck: the heaps and B-tree indexes of a database, by the extension amcheck. Its
 * functions are called from here, since pg_amcheck is missing in PostgreSQL 13 and reports any
 * error, also a cancellation, as corruption without its SQLSTATE.
 */
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { CLEAN_UP_MS = 60 * 1000, PG_15 = 150000 };

/* --- the extension ---------------------------------------------------------------------------- */

#define AMCHECK_SCHEMA "ordeal_amcheck"

static enum status query_flag(PGconn *connection, const char *sql, int64_t deadline_ns,
                              bool *ret_flag, struct error *err)
{
    char text[8] = "";

    TRY(pg_query_text(connection, sql, deadline_ns, text, sizeof text, err));
    *ret_flag = text[0] == 't';
    return STATUS_OK;
}

/* In a schema of our own, by which a leftover is known to be ours. */
static enum status make_extension(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    bool in_recovery = false;

    TRY(postgres_in_recovery(connection, deadline_ns, &in_recovery, err));
    if (in_recovery) {
        error_set(err, STATUS_UNSUPPORTED, "extension amcheck is not installed in database %s",
                  PQdb(connection));
        error_hint(err, "Check the primary first, or create the extension there.");
        return STATUS_UNSUPPORTED;
    }
    return pg_query(connection,
                    "CREATE SCHEMA IF NOT EXISTS " AMCHECK_SCHEMA ";"
                    "CREATE EXTENSION IF NOT EXISTS amcheck SCHEMA " AMCHECK_SCHEMA,
                    deadline_ns, NULL, err);
}

static enum status ensure_extension(PGconn *connection, int64_t deadline_ns, bool *ret_ours,
                                    struct error *err)
{
    bool installed = false, ours = false;
    enum status status =
        query_flag(connection, "SELECT EXISTS (SELECT FROM pg_extension WHERE extname = 'amcheck')",
                   deadline_ns, &installed, err);

    if (status == STATUS_OK && !installed) {
        status = make_extension(connection, deadline_ns, err);
        ours = status == STATUS_OK;
    } else if (status == STATUS_OK) { /* left behind by a run that was cut short? */
        status = query_flag(connection,
                            "SELECT NOT pg_is_in_recovery() AND EXISTS (SELECT FROM pg_extension"
                            " WHERE extname = 'amcheck' AND"
                            " extnamespace::regnamespace::text = '" AMCHECK_SCHEMA "')",
                            deadline_ns, &ours, err);
    }
    *ret_ours = ours;
    return status;
}

static enum status drop_extension(PGconn *connection, struct error *err)
{
    return pg_query(connection,
                    "DROP EXTENSION IF EXISTS amcheck; DROP SCHEMA IF EXISTS " AMCHECK_SCHEMA,
                    deadline_in_ms(CLEAN_UP_MS), NULL, err);
}

/* --- relations -------------------------------------------------------------------------------- */

struct amcheck {
    PGconn *connection;
    struct arena *arena;
    int64_t deadline_ns;
    bool restored;      /* the data was written on another host, whose collations may differ */
    const char *schema; /* of the extension, quoted */
    bool has_heap_check;
    json_int_t relations;
    json_t *problems, *omitted;
    struct error unfinished; /* the first check that ended without an answer */
};

struct relation {
    const char *oid, *name;
    bool is_index;
};

/* What pg_amcheck selects. A standby has no unlogged relations. */
static const char relations_query[] =
    "SELECT c.oid, format('%s \"%s.%s.%s\"', CASE relkind WHEN 'i' THEN 'btree index' ELSE"
    " 'heap table' END, current_database(), nspname, relname), relkind = 'i'"
    " FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace"
    " JOIN pg_am AS a ON a.oid = relam LEFT JOIN pg_index ON indexrelid = c.oid"
    " WHERE (relpersistence = 'p' OR relpersistence = 'u' AND NOT pg_is_in_recovery())"
    " AND (amname = 'heap' AND relkind IN ('r', 'm', 't')"
    " OR amname = 'btree' AND relkind = 'i' AND indisvalid AND indisready AND indislive)"
    " ORDER BY c.oid";

#define OTHER_COLLATION(default_differs)                                                           \
    "SELECT EXISTS (SELECT FROM pg_index, pg_collation AS c, pg_database AS d"                     \
    " WHERE indexrelid = %s AND c.oid = ANY (indcollation) AND datname = current_database()"       \
    " AND CASE collprovider WHEN 'd' THEN " default_differs                                        \
    " ELSE collversion <> pg_collation_actual_version(c.oid) END)"

/* Before 15 the version of a database's own collation is not recorded, so it may be any. */
static bool may_sort_differently(const struct amcheck *check, const struct relation *index)
{
    const char *sql =
        PQserverVersion(check->connection) >= PG_15
            ? arena_printf(
                  check->arena,
                  OTHER_COLLATION("datcollversion <> pg_database_collation_actual_version(d.oid)"),
                  index->oid)
            : arena_printf(check->arena, OTHER_COLLATION("datcollate !~ '^(C|POSIX)([.]|$)'"),
                           index->oid);
    bool differs = false;

    return query_flag(check->connection, sql, check->deadline_ns, &differs, NULL) == STATUS_OK &&
           differs;
}

static bool was_dropped(const struct amcheck *check, const struct relation *relation)
{
    const char *sql = arena_printf(
        check->arena, "SELECT NOT EXISTS (SELECT FROM pg_class WHERE oid = %s)", relation->oid);
    bool dropped = false;

    return query_flag(check->connection, sql, check->deadline_ns, &dropped, NULL) == STATUS_OK &&
           dropped;
}

/* Class XX is corruption, or an internal error that it has caused; 58P01 is a missing file. */
static bool is_damage(const struct error *error)
{
    return error->code == STATUS_DATABASE &&
           (strncmp(error->detail, "XX", 2) == 0 || strcmp(error->detail, "58P01") == 0);
}

static void note(const struct amcheck *check, json_t *list, const struct relation *relation,
                 const char *text)
{
    if (json_array_size(list) < POSTGRES_PROBLEMS_MAX)
        json_array_append_new(
            list, json_lossy_string(arena_printf(check->arena, "%s: %s", relation->name, text)));
}

static void take_error(struct amcheck *check, const struct relation *relation, struct error *error)
{
    if (error->code == STATUS_DATABASE && was_dropped(check, relation))
        return;
    if (!is_damage(error)) {
        error_context(error, "%s", relation->name);
        if (check->unfinished.code == STATUS_OK)
            check->unfinished = *error;
    } else if (check->restored && strstr(error->message, "invariant violated") != NULL &&
               may_sort_differently(check, relation)) {
        note(check, check->omitted, relation,
             "its order cannot be checked with this node's version of its collation");
    } else {
        check->relations++;
        note(check, check->problems, relation, error->message);
    }
}

static const char *check_sql(const struct amcheck *check, const struct relation *relation)
{
    if (relation->is_index)
        return arena_printf(check->arena, "SELECT %s.bt_index_check(%s::regclass, true)",
                            check->schema, relation->oid);
    return arena_printf(check->arena,
                        "SELECT concat_ws(', ', 'block ' || blkno, 'offset ' || offnum,"
                        " 'attribute ' || attnum, msg)"
                        " FROM %s.verify_heapam(%s::regclass, check_toast => true) LIMIT %d",
                        check->schema, relation->oid, POSTGRES_PROBLEMS_MAX);
}

/* False when the connection can take no further statement. */
static bool check_relation(struct amcheck *check, const struct relation *relation)
{
    OWNED_PG_RESULT PGresult *rows = NULL;
    struct error error = {0};
    enum status status =
        pg_query(check->connection, check_sql(check, relation), check->deadline_ns, &rows, &error);

    if (status != STATUS_OK) {
        take_error(check, relation, &error);
        return status == STATUS_DATABASE;
    }
    check->relations++;
    for (int i = 0; !relation->is_index && i < PQntuples(rows); i++)
        note(check, check->problems, relation, PQgetvalue(rows, i, 0));
    return true;
}

/* verify_heapam() came with 14, and an upgraded cluster may still have the older extension. */
static enum status find_functions(struct amcheck *check, struct error *err)
{
    OWNED_PG_RESULT PGresult *row = NULL;

    TRY(pg_query(
        check->connection,
        "SELECT extnamespace::regnamespace, extversion, EXISTS (SELECT FROM pg_proc WHERE proname ="
        " 'verify_heapam' AND pronamespace = extnamespace) FROM pg_extension"
        " WHERE extname = 'amcheck'",
        check->deadline_ns, &row, err));
    if (PQntuples(row) != 1)
        return error_set(err, STATUS_NOT_FOUND, "extension amcheck was dropped");
    check->schema = arena_strdup(check->arena, PQgetvalue(row, 0, 0));
    check->has_heap_check = PQgetvalue(row, 0, 2)[0] == 't';
    if (!check->has_heap_check)
        json_array_append_new(
            check->omitted, json_sprintf("the structure of tables: amcheck %s checks only indexes",
                                         PQgetvalue(row, 0, 1)));
    return STATUS_OK;
}

/* Damage that was found stands, even if other relations could not be checked. */
static enum status check_database(struct amcheck *check, struct error *err)
{
    OWNED_PG_RESULT PGresult *list = NULL;
    enum status status = find_functions(check, err);

    if (status == STATUS_OK)
        status = pg_query(check->connection, relations_query, check->deadline_ns, &list, err);
    for (int i = 0; status == STATUS_OK && i < PQntuples(list); i++) {
        const struct relation relation = {.oid = PQgetvalue(list, i, 0),
                                          .name = PQgetvalue(list, i, 1),
                                          .is_index = PQgetvalue(list, i, 2)[0] == 't'};
        if ((relation.is_index || check->has_heap_check) && !check_relation(check, &relation))
            break;
    }
    if (check->unfinished.code == STATUS_OK || json_array_size(check->problems) > 0)
        return status;
    if (err != NULL)
        *err = check->unfinished;
    return check->unfinished.code;
}

/* --- the method ------------------------------------------------------------------------------- */

/* In a new session, since that of the checks may have been ended. */
static enum status clean_up(const struct session *session, const char *database, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_connect(session, NULL, database, deadline_in_ms(CLEAN_UP_MS), &connection, err));
    return drop_extension(connection, err);
}

enum status postgres_check_relations(const struct session *session, const char *database,
                                     bool restored, int64_t deadline_ns, json_t **ret_result,
                                     struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    bool ours = false;
    enum status status = postgres_connect(session, NULL, database, deadline_ns, &connection, err);
    struct amcheck check = {.connection = connection,
                            .arena = arena,
                            .deadline_ns = deadline_ns,
                            .restored = restored,
                            .problems = json_own(arena, json_array()),
                            .omitted = json_own(arena, json_array())};

    if (status == STATUS_OK)
        status = ensure_extension(connection, deadline_ns, &ours, err);
    if (status == STATUS_OK)
        status = check_database(&check, err);
    if (ours) {
        enum status removed = clean_up(session, database, status == STATUS_OK ? err : NULL);
        status = status == STATUS_OK ? removed : status;
    }
    if (status != STATUS_OK)
        return error_context(err, "could not run amcheck in database %s on %s", database,
                             session->node);
    *ret_result = json_pack("{s:I, s:O, s:O}", "relations", check.relations, "problems",
                            check.problems, "omitted", check.omitted);
    return STATUS_OK;
}
