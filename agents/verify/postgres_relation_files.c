/* SPDX-License-Identifier: MIT */
/*
 * postgres.relation-files: compares pg_class with the sizes of the files, in every database. It
 * reads no rows and locks no table of the application.
 *
 * A relation needs its first segment, and an unlogged one also its init fork. relpages is only an
 * estimate, so it just says how many segments to look at. One of those is lost if it is absent
 * after a full one (a truncation leaves empty files), or if it is short before one with data.
 *
 * Concurrent DDL removes a file only after its commit. So a problem counts if a second statement,
 * which sees that commit, finds it again.
 */
#include <stdlib.h>
#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"

#define SIZE_OF(path) "(pg_stat_file(" path ", true)).size"
#define SEGMENT(number) "path || coalesce('.' || nullif(" number ", 0), '')"

/*
 * Each row has the number of relations, and a problem or NULL. The application's tables come first.
 * A table of an extension's access method need not have a file. Nor does an unlogged index whose
 * concurrent build has not succeeded: its init fork comes last, and the WAL has no other fork.
 */
/* clang-format off */
static const char problems_query[] =
    "WITH relations AS MATERIALIZED ("
    " SELECT oid, relpages, relpersistence, pg_relation_filepath(oid) AS path FROM pg_class"
    " WHERE relpersistence <> 't' AND (relkind IN ('i', 'S') OR relkind IN ('r', 'm', 't')"
    " AND relam IN (SELECT oid FROM pg_am WHERE amhandler = 'heap_tableam_handler'::regproc))"
    " AND (relpersistence <> 'u' OR oid NOT IN (SELECT indexrelid FROM pg_index"
    " WHERE NOT indisready))),"
    " segment AS MATERIALIZED (SELECT setting::bigint AS blocks,"
    " setting::bigint * current_setting('block_size')::bigint AS bytes"
    " FROM pg_settings WHERE name = 'segment_size'),"
    " lost AS (SELECT oid, 'file ' || path AS what FROM relations"
    " WHERE " SIZE_OF("path") " IS NULL"
    " UNION ALL SELECT oid, 'file ' || path || '_init' FROM relations"
    " WHERE relpersistence = 'u' AND " SIZE_OF("path || '_init'") " IS NULL"
    " UNION ALL SELECT oid, CASE WHEN size IS NULL THEN 'file ' ELSE 'the end of file ' END"
    " || " SEGMENT("n") " FROM (SELECT * FROM relations, segment WHERE relpages > blocks) AS large,"
    " generate_series(0, (relpages - 1) / blocks) AS n, pg_stat_file(" SEGMENT("n") ", true)"
    " WHERE size IS NULL AND " SIZE_OF(SEGMENT("n - 1")) " = bytes"
    " OR size < bytes AND " SIZE_OF(SEGMENT("n + 1")) " > 0)"
    " SELECT total, problem FROM (SELECT count(*) AS total FROM relations) AS counted LEFT JOIN ("
    " SELECT c.oid, relkind, format('relation \"%s.%s.%s\" lacks %s', current_database(), nspname,"
    " relname, what) AS problem FROM lost JOIN pg_class AS c USING (oid)"
    " JOIN pg_namespace AS n ON n.oid = relnamespace WHERE what IS NOT NULL) AS named ON true"
    " ORDER BY oid < 16384, relkind <> 'r', oid";
/* clang-format on */

/* A limit of -2 marks a database whose DROP was interrupted. */
#define DATABASES                                                                                  \
    "SELECT datname, datallowconn, oid FROM pg_database"                                           \
    " WHERE datconnlimit <> -2 AND (datallowconn OR datname <> 'template0')"

struct relation_check {
    const struct method_call *call;
    struct arena *arena;
    PGconn *control;
    struct postgres_relation_files_reply reply;
};

static void add_problem(struct relation_check *check, const char *text)
{
    if (check->reply.problems.count < POSTGRES_PROBLEMS_MAX)
        LIST_ADD(check->arena, check->reply.problems, arena_strdup(check->arena, text));
}

static void add_unchecked(struct relation_check *check, const char *database, const char *reason)
{
    LIST_ADD(check->arena, check->reply.unchecked,
             arena_printf(check->arena, "the relations of database \"%s\" were not checked: %s",
                          database, reason));
}

static void add_repeated(struct relation_check *check, const PGresult *first,
                         const PGresult *second)
{
    OWNED_JSON json_t *seen = json_object();

    for (int i = 0; i < PQntuples(first); i++)
        json_object_set_new_nocheck(seen, PQgetvalue(first, i, 1), json_true());
    for (int i = 0; i < PQntuples(second); i++)
        if (json_object_get(seen, PQgetvalue(second, i, 1)) != NULL)
            add_problem(check, PQgetvalue(second, i, 1));
}

static enum status read_database(struct relation_check *check, const char *database,
                                 struct error *err)
{
    int64_t deadline_ns = check->call->deadline_ns;
    OWNED_PG PGconn *connection = NULL;
    OWNED_PG_RESULT PGresult *first = NULL, *second = NULL;

    TRY(postgres_connect(check->call->session, NULL, database, deadline_ns, &connection, err));
    TRY(pg_query(connection, problems_query, deadline_ns, &first, err));
    check->reply.relations += strtoll(PQgetvalue(first, 0, 0), NULL, 10);
    if (PQgetisnull(first, 0, 1))
        return STATUS_OK;
    TRY(pg_query(connection, problems_query, deadline_ns, &second, err));
    add_repeated(check, first, second);
    return STATUS_OK;
}

/* The database's directory or a file of its catalog is lost, and not a library or a locale. */
static bool is_damage(const struct error *error)
{
    const char *state = error->detail;

    if (strcmp(state, "58P01") == 0 || strcmp(state, "22023") == 0)
        return strstr(error->message, "base/") != NULL ||
               strstr(error->message, "pg_tblspc/") != NULL;
    return strcmp(state, "3D000") == 0 || strcmp(state, "XX001") == 0 ||
           strcmp(state, "XX002") == 0;
}

static enum status check_database(struct relation_check *check, const char *name, const char *oid,
                                  struct error *err)
{
    OWNED_PG_RESULT PGresult *now = NULL;
    struct error error = {0};

    if (read_database(check, name, &error) == STATUS_OK)
        return STATUS_OK;
    TRY(pg_query_params(check->control, DATABASES " AND oid = $1", 1, &oid,
                        check->call->deadline_ns, &now, err));
    if (PQntuples(now) == 0) /* dropped meanwhile */
        return STATUS_OK;
    if (is_damage(&error) && strcmp(PQgetvalue(now, 0, 0), name) == 0)
        add_problem(check, arena_printf(check->arena, "database \"%s\" cannot be read: %s", name,
                                        error.message));
    else
        add_unchecked(check, name, error.message);
    return STATUS_OK;
}

/* Those that sessions and base backups have met. */
static enum status count_checksum_failures(struct relation_check *check, struct error *err)
{
    char count[32];

    TRY(pg_query_text(check->control,
                      "SELECT coalesce(sum(checksum_failures), 0) FROM pg_stat_database",
                      check->call->deadline_ns, count, sizeof count, err));
    check->reply.checksum_failures = strtoll(count, NULL, 10);
    return STATUS_OK;
}

enum status postgres_relation_files(const struct method_call *call, json_t **ret_result,
                                    struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *control = NULL;
    OWNED_PG_RESULT PGresult *databases = NULL;
    bool in_recovery = false;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &control, err));
    TRY(postgres_in_recovery(control, call->deadline_ns, &in_recovery, err));
    if (in_recovery)
        return error_set(err, STATUS_UNSUPPORTED, "the server is in recovery");
    TRY(pg_query(control, DATABASES " ORDER BY datistemplate, datname", call->deadline_ns,
                 &databases, err));
    struct relation_check check = {.call = call, .arena = arena, .control = control};
    work_begin("checking the files of all relations", PQntuples(databases), "databases");
    for (int i = 0; i < PQntuples(databases); i++) {
        const char *name = PQgetvalue(databases, i, 0);

        if (PQgetvalue(databases, i, 1)[0] == 't')
            TRY(check_database(&check, name, PQgetvalue(databases, i, 2), err));
        else
            add_unchecked(&check, name, "it allows no connections");
        work_reached(i + 1);
    }
    TRY(count_checksum_failures(&check, err));
    *ret_result = JSON_FROM(postgres_relation_files_reply, &check.reply);
    return STATUS_OK;
}
