/* SPDX-License-Identifier: MIT */
/*
 * postgres.amcheck: the heaps and B-tree indexes of databases, by the extension amcheck. Its
 * functions are called from here, since pg_amcheck is missing in PostgreSQL 13 and reports any
 * error, also a cancellation, as corruption without its SQLSTATE. Each session declares them in its
 * temporary schema: an installed extension may lie in a schema that an ordinary role can replace.
 */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_schema.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"

enum { PG_14 = 140000, PG_15 = 150000 };
enum { LARGE_PAGES = 8192, MS_PER_PAGE = 2 }; /* a large relation has its own stage of progress */
enum { SESSION_RELATIONS = 2000 }; /* a backend caches every relation that it has opened */

/* --- the extension ---------------------------------------------------------------------------- */

#define DECLARE_INDEX_CHECK                                                                        \
    "CREATE FUNCTION pg_temp.bt_index_check(regclass, heapallindexed boolean) RETURNS void"        \
    " AS '$libdir/amcheck' LANGUAGE C STRICT;"
#define DECLARE_HEAP_CHECK                                                                         \
    "CREATE FUNCTION pg_temp.verify_heapam(regclass, on_error_stop boolean, check_toast boolean,"  \
    " skip text, startblock bigint, endblock bigint)"                                              \
    " RETURNS TABLE (blkno bigint, offnum integer, attnum integer, msg text)"                      \
    " AS '$libdir/amcheck' LANGUAGE C"

static enum status query_flag(PGconn *connection, const char *sql, int64_t deadline_ns,
                              bool *ret_flag, struct error *err)
{
    char text[8] = "";

    TRY(pg_query_text(connection, sql, deadline_ns, text, sizeof text, err));
    *ret_flag = text[0] == 't';
    return STATUS_OK;
}

static bool has_heap_check(const PGconn *connection)
{
    return PQserverVersion(connection) >= PG_14;
}

static enum status declare_functions(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    bool in_recovery = false;

    TRY(postgres_in_recovery(connection, deadline_ns, &in_recovery, err));
    if (in_recovery)
        return error_set(err, STATUS_UNSUPPORTED, "the server is a standby");
    return pg_query(connection,
                    has_heap_check(connection) ? DECLARE_INDEX_CHECK DECLARE_HEAP_CHECK
                                               : DECLARE_INDEX_CHECK,
                    deadline_ns, NULL, err);
}

/* --- relations -------------------------------------------------------------------------------- */

struct amcheck {
    const struct session *session;
    struct amcheck_scope scope;
    const char *database; /* the current one */
    PGconn *connection;
    struct arena *arena;
    int64_t deadline_ns;
    json_int_t relations;
    json_t *problems, *omitted;
    struct error unfinished; /* the first check that ended without an answer */
};

struct relation {
    const char *oid, *name;
    bool is_index;
    int64_t pages; /* estimated; of an index, with its table */
};

/* What pg_amcheck selects. $1: a schema, or NULL. */
static const char relations_query[] =
    "SELECT c.oid, format('%s \"%s.%s.%s\"', CASE relkind WHEN 'i' THEN 'btree index' ELSE"
    " 'heap table' END, current_database(), nspname, relname), relkind = 'i',"
    " relpages::bigint + coalesce((SELECT relpages FROM pg_class WHERE oid = indrelid), 0)"
    " FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace"
    " JOIN pg_am AS a ON a.oid = relam LEFT JOIN pg_index ON indexrelid = c.oid"
    " WHERE relpersistence <> 't'"
    " AND (amname = 'heap' AND relkind IN ('r', 'm', 't')"
    " OR amname = 'btree' AND relkind = 'i' AND indisvalid AND indisready AND indislive)"
    /* through pg_depend, since pg_class has no index by schema */
    " AND ($1::regnamespace IS NULL OR c.oid = ANY (ARRAY(WITH heaps AS ("
    " SELECT unnest(ARRAY[t.oid, t.reltoastrelid]) AS heap FROM pg_class AS t"
    " WHERE t.oid = ANY (ARRAY(SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass"
    " AND refclassid = 'pg_namespace'::regclass AND refobjid = $1::regnamespace)))"
    " TABLE heaps UNION ALL"
    " SELECT indexrelid FROM pg_index WHERE indrelid = ANY (ARRAY(TABLE heaps)))))"
    " ORDER BY c.oid";

/* musl records no version, and sorts unlike glibc. */
#define OTHER_COLLATION(default_differs)                                                           \
    "SELECT EXISTS (SELECT FROM pg_index, pg_collation AS c, pg_database AS d"                     \
    " WHERE indexrelid = %s AND c.oid = ANY (indcollation) AND datname = current_database()"       \
    " AND CASE collprovider WHEN 'd' THEN " default_differs                                        \
    " ELSE collversion IS DISTINCT FROM pg_collation_actual_version(c.oid) END)"

/* Before 15 the version of a database's own collation is not recorded, so it may be any. */
static bool may_sort_differently(const struct amcheck *check, const struct relation *index)
{
    const char *sql =
        PQserverVersion(check->connection) >= PG_15
            ? arena_printf(check->arena,
                           OTHER_COLLATION("datcollversion IS DISTINCT FROM"
                                           " pg_database_collation_actual_version(d.oid)"),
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

static void keep_unfinished(struct amcheck *check, struct error *error)
{
    error_context(error, "could not run amcheck in database %s on %s", check->database,
                  check->session->node);
    if (check->unfinished.code == STATUS_OK)
        check->unfinished = *error;
}

/* The expression of an index runs on rows, and its error may quote one. */
static void omit_values(struct error *error)
{
    static const char *const of_server[] = {"08", "25", "40", "42501", "53",
                                            "55", "57", "58", "XX"};
    const struct error before = *error;

    for (size_t i = 0; i < countof(of_server); i++)
        if (strncmp(error->detail, of_server[i], strlen(of_server[i])) == 0)
            return;
    error_set(error, before.code, "SQLSTATE %s; the message may quote a row, see the server log",
              before.detail);
}

static void take_error(struct amcheck *check, const struct relation *relation, struct error *error)
{
    if (error->code == STATUS_DATABASE && was_dropped(check, relation))
        return;
    if (!is_damage(error)) {
        if (error->code == STATUS_DATABASE)
            omit_values(error);
        error_context(error, "%s", relation->name);
        keep_unfinished(check, error);
    } else if (check->scope.restored && strstr(error->message, "invariant violated") != NULL &&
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
        return arena_printf(check->arena,
                            "SELECT pg_temp.bt_index_check(%s::pg_catalog.regclass, true)",
                            relation->oid);
    return arena_printf(check->arena,
                        "SELECT concat_ws(', ', 'block ' || blkno, 'offset ' || offnum,"
                        " 'attribute ' || attnum, msg)"
                        " FROM pg_temp.verify_heapam(%s::pg_catalog.regclass, false, true,"
                        " 'none'::pg_catalog.text, NULL::bigint, NULL::bigint) LIMIT %d",
                        relation->oid, POSTGRES_PROBLEMS_MAX);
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

static enum status reconnect(struct amcheck *check, struct error *err)
{
    PQfinish(check->connection);
    check->connection = NULL;
    return postgres_connect(check->session, NULL, check->database, check->deadline_ns,
                            &check->connection, err);
}

static enum status list_relations(const struct amcheck *check, PGresult **ret_list,
                                  struct error *err)
{
    char own[POSTGRES_SCHEMA_SIZE] = "";
    const char *schema = check->scope.own_tables ? own : NULL;

    if (schema != NULL)
        TRY(postgres_schema_of(check->connection, check->session->run, check->deadline_ns, own,
                               err));
    return pg_query_params(check->connection, relations_query, 1, &schema, check->deadline_ns,
                           ret_list, err);
}

static void begin_stage(const struct amcheck *check, const struct relation *relation, int count)
{
    pid_t backend = pg_host_pid(check->session->database.data, PQbackendPID(check->connection));

    if (relation->pages >= LARGE_PAGES)
        postgres_work_of(arena_printf(check->arena, "amcheck of %s", relation->name), backend,
                         relation->pages * MS_PER_PAGE);
    else
        work_begin(arena_printf(check->arena, "amcheck in database %s", check->database), count,
                   "relations");
    work_follow(backend);
}

static enum status check_relations(struct amcheck *check, struct error *err)
{
    OWNED_PG_RESULT PGresult *list = NULL;
    bool after_large = false;

    TRY(reconnect(check, err));
    if (!has_heap_check(check->connection))
        json_array_append_new(
            check->omitted,
            json_lossy_string(arena_printf(
                check->arena,
                "the structure of tables: amcheck 1.2 checks only indexes in database %s",
                check->database)));
    TRY(list_relations(check, &list, err));
    for (int i = 0; i < PQntuples(list); i++) {
        const struct relation relation = {.oid = PQgetvalue(list, i, 0),
                                          .name = PQgetvalue(list, i, 1),
                                          .is_index = PQgetvalue(list, i, 2)[0] == 't',
                                          .pages = strtoll(PQgetvalue(list, i, 3), NULL, 10)};
        bool new_session = i % SESSION_RELATIONS == 0, large = relation.pages >= LARGE_PAGES;

        if (new_session && i > 0)
            TRY(reconnect(check, err));
        if (new_session)
            TRY(declare_functions(check->connection, check->deadline_ns, err));
        if (new_session || large || after_large)
            begin_stage(check, &relation, PQntuples(list));
        if ((relation.is_index || has_heap_check(check->connection)) &&
            !check_relation(check, &relation))
            break;
        if (!large)
            work_reached(i + 1);
        after_large = large;
    }
    return STATUS_OK;
}

/* --- databases -------------------------------------------------------------------------------- */

static void check_database(struct amcheck *check, const char *database)
{
    struct error error = {0};

    check->database = database;
    if (check_relations(check, &error) != STATUS_OK)
        keep_unfinished(check, &error);
}

/* A limit of -2 marks a database whose DROP was interrupted. */
static const char other_databases_query[] =
    "SELECT datname, datallowconn AND datconnlimit <> -2 FROM pg_database"
    " WHERE datname NOT IN (current_database(), 'template0') ORDER BY datistemplate, datname";

static void check_databases(struct amcheck *check, json_t *unchecked)
{
    OWNED_PG_RESULT PGresult *others = NULL;
    struct error error = {0};

    if (reconnect(check, &error) != STATUS_OK ||
        pg_query(check->connection, other_databases_query, check->deadline_ns, &others, &error) !=
            STATUS_OK) {
        keep_unfinished(check, &error);
        return;
    }
    check_database(check, check->scope.database);
    for (int i = 0; i < PQntuples(others); i++)
        if (check->scope.all_databases && PQgetvalue(others, i, 1)[0] == 't')
            check_database(check, PQgetvalue(others, i, 0));
        else
            json_array_append_new(unchecked, json_lossy_string(PQgetvalue(others, i, 0)));
}

/* Damage that was found stands, even if other relations could not be checked. */
enum status postgres_check_relations(const struct session *session, struct amcheck_scope scope,
                                     int64_t deadline_ns, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *unchecked = json_array();
    struct amcheck check = {.session = session,
                            .scope = scope,
                            .database = scope.database,
                            .arena = arena,
                            .deadline_ns = deadline_ns,
                            .problems = json_own(arena, json_array()),
                            .omitted = json_own(arena, json_array())};

    check_databases(&check, unchecked);
    PQfinish(check.connection);
    if (check.unfinished.code != STATUS_OK && json_array_size(check.problems) == 0) {
        if (err != NULL)
            *err = check.unfinished;
        return check.unfinished.code;
    }
    if (check.unfinished.code != STATUS_OK)
        json_array_append_new(check.omitted, json_lossy_string(check.unfinished.message));
    *ret_result =
        json_pack("{s:I, s:O, s:O, s:O}", "relations", check.relations, "problems", check.problems,
                  "omitted", check.omitted, "unchecked_databases", unchecked);
    return STATUS_OK;
}
