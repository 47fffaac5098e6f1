/* SPDX-License-Identifier: MIT */
/*
 * What the databases need from the host. All members have the same catalogs, so postgres.needs
 * reads those of each database on one member, and postgres.describe tries each need once.
 */
#include <fnmatch.h>
#include <string.h>

#include "agents/postgres/describe/describe.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { PG_15 = 150000, PG_18 = 180000, WALK_MS = 30000, DATABASE_MS = 10000 };

/* These give kind, name and OID. The name of the column with ICU's locale depends on the version.
 */
static const char databases_query[] =
    "SELECT 'locale', concat_ws(' ', datcollate, nullif(datctype, datcollate),"
    " to_jsonb(d) ->> 'daticulocale', to_jsonb(d) ->> 'datlocale'), oid, datname"
    " FROM pg_database AS d WHERE datallowconn AND datconnlimit <> -2 ORDER BY oid";

static const char preloaded_query[] =
    "SELECT 'library', name, 0 FROM regexp_split_to_table("
    "current_setting('shared_preload_libraries'), '[\\s,\"]+') AS name WHERE name <> ''";

static const char catalogs_query[] =
    "SELECT 'extension', extname::text, 0::oid FROM pg_extension WHERE oid >= 16384"
    " UNION SELECT 'library', probin, 0 FROM pg_proc WHERE oid >= 16384 AND probin IS NOT NULL"
    " UNION SELECT 'collation', collname, oid FROM pg_collation WHERE collversion IS NOT NULL"
    " AND oid = ANY (ARRAY(SELECT unnest(indcollation) FROM pg_index WHERE indexrelid >= 16384))";

/* Does a table, index, trigger or constraint depend on the library's functions or extension? */
static const char written_query[] =
    "WITH code AS (SELECT oid FROM pg_proc WHERE oid >= 16384 AND probin = $1),"
    " member AS (SELECT classid, objid, refobjid FROM pg_depend"
    " WHERE refclassid = 'pg_extension'::regclass AND deptype = 'e')"
    " SELECT FROM pg_depend WHERE deptype = 'n' AND classid IN ('pg_class'::regclass,"
    " 'pg_trigger'::regclass, 'pg_constraint'::regclass, 'pg_attrdef'::regclass)"
    " AND (classid, objid) NOT IN (SELECT classid, objid FROM member)"
    " AND (refclassid, refobjid) IN (SELECT 'pg_proc'::regclass::oid, oid FROM code"
    " UNION SELECT classid, objid FROM member WHERE refobjid IN (SELECT refobjid FROM member"
    " WHERE classid = 'pg_proc'::regclass AND objid IN (SELECT oid FROM code))) LIMIT 1";

/* These two give the host's version, and the one that the indexes were built with. */
static const char collation_query[] =
    "SELECT pg_collation_actual_version(oid), collversion FROM pg_collation WHERE oid = $1";

static const char default_query[] =
    "SELECT pg_database_collation_actual_version(oid), datcollversion FROM pg_database"
    " WHERE oid = $1";

/* Before 15, a database has no version. All collations of the C library have the same. */
static const char old_default_query[] =
    "SELECT (SELECT pg_collation_actual_version(oid) FROM pg_collation WHERE collprovider = 'c'"
    " AND collcollate !~ '^(C|POSIX)([.]|$)' LIMIT 1), NULL FROM pg_database"
    " WHERE oid = $1 AND datcollate !~ '^(C|POSIX)([.]|$)'";

/* The server accepts only a locale that the host has. */
static const char locale_query[] =
    "SELECT set_config('lc_time', datcollate::text, true),"
    " set_config('lc_time', datctype::text, true) FROM pg_database WHERE oid = $1";

static const char extension_query[] =
    "SELECT default_version, NULL FROM pg_available_extensions WHERE name = $1";

/* ---- postgres.needs ---- */

static bool is_written(PGconn *connection, const char *library, int64_t deadline_ns)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    return pg_query_params(connection, written_query, 1, &library, deadline_ns, &rows, NULL) ==
               STATUS_OK &&
           PQntuples(rows) > 0;
}

/* The first database with a need stands for the others, unless only a later one writes with it. */
static void add_need(json_t *needs, const PGresult *rows, int row, const char *database,
                     PGconn *connection, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *kind = PQgetvalue(rows, row, 0), *name = PQgetvalue(rows, row, 1);
    const char *key = arena_printf(arena, "%s %s", kind, name);
    const json_t *known = json_object_get(needs, key);
    const struct member_need need = {.kind = (enum need_kind) schema_word(need_kind_words, kind),
                                     .name = name,
                                     .oid = PQgetvalue(rows, row, 2),
                                     .database = database,
                                     .written = strcmp(kind, "library") == 0 &&
                                                !json_flag(known, "written", false) &&
                                                is_written(connection, name, deadline_ns)};

    if (known == NULL || need.written)
        json_object_set_new(needs, key, JSON_FROM(member_need, &need));
}

static enum status add_needs(PGconn *connection, const char *sql, int64_t deadline_ns,
                             json_t *needs, struct error *err)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    TRY(pg_query(connection, sql, deadline_ns, &rows, err));
    for (int i = 0; i < PQntuples(rows); i++)
        add_need(needs, rows, i, PQdb(connection), connection, deadline_ns);
    return STATUS_OK;
}

static bool read_database(const struct session *session, const char *name, int64_t deadline_ns,
                          json_t *needs)
{
    OWNED_PG PGconn *connection = NULL;

    return !deadline_passed(deadline_ns) &&
           postgres_connect(session, NULL, name, deadline_ns, &connection, NULL) == STATUS_OK &&
           add_needs(connection, catalogs_query, deadline_ns, needs, NULL) == STATUS_OK;
}

enum status postgres_needs(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct postgres_needs_request *request = call->request;
    OWNED_PG PGconn *connection = NULL;
    OWNED_PG_RESULT PGresult *databases = NULL;
    OWNED_JSON json_t *needs = json_object();
    int64_t until_ns = postgres_deadline(call->deadline_ns, WALK_MS), unread = 0;

    if (request->parts < 1)
        return error_set(err, STATUS_INVALID, "parts must be at least 1");
    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(add_needs(connection, preloaded_query, call->deadline_ns, needs, err));
    TRY(pg_query(connection, databases_query, call->deadline_ns, &databases, err));
    for (int i = 0; i < PQntuples(databases); i++) {
        const char *name = PQgetvalue(databases, i, 3);

        add_need(needs, databases, i, name, connection, call->deadline_ns);
        /* A session in template1 would make a CREATE DATABASE wait. */
        if (i % request->parts == request->part && strcmp(name, "template1") != 0)
            unread += !read_database(call->session, name, postgres_deadline(until_ns, DATABASE_MS),
                                     needs);
    }
    json_t *list = json_array();
    EACH_KEY (key, (struct values){needs})
        json_array_append(list, json_object_get(needs, key));
    *ret_result = json_pack("{s:o, s:I}", "needs", list, "unread", (json_int_t) unread);
    return STATUS_OK;
}

/* ---- on each member ---- */

/* `none` if the query gives no version; NULL if it fails. */
static const char *version_of(const struct describing *self, PGconn *connection, const char *sql,
                              const char *key, const char *none)
{
    OWNED_PG_RESULT PGresult *rows = NULL;

    if (pg_query_params(connection, sql, 1, &key, self->deadline_ns, &rows, NULL) != STATUS_OK)
        return NULL;
    if (PQntuples(rows) == 0 || PQgetisnull(rows, 0, 0))
        return none;
    const char *actual = PQgetvalue(rows, 0, 0), *built = PQgetvalue(rows, 0, 1);
    if (built[0] == '\0' || strcmp(actual, built) == 0)
        return arena_printf(self->arena, "version %s", actual);
    return arena_printf(self->arena, "version %s (the indexes were built with %s)", actual, built);
}

/* Only loading it shows whether it has the right version, and the libraries that it links to. */
static const char *try_library(const struct describing *self, PGconn *connection,
                               const struct member_need *need)
{
    /* From 18 on, a function's "$libdir/" means dynamic_library_path, but that of LOAD does not. */
    bool by_path =
        PQserverVersion(connection) >= PG_18 && fnmatch("$libdir/*", need->name, FNM_PATHNAME) == 0;
    const char *name = need->name + (by_path ? strlen("$libdir/") : 0);
    char *quoted = PQescapeLiteral(connection, name, strlen(name));
    struct error error = {0};

    if (quoted == NULL)
        return NULL;
    const char *sql = arena_printf(self->arena, "LOAD %s", quoted);
    PQfreemem(quoted);
    enum status status = pg_query(connection, sql, self->deadline_ns, NULL, &error);
    if (status != STATUS_DATABASE)
        return status == STATUS_OK ? "loadable" : NULL;
    return arena_printf(self->arena, "not loadable for %s %s (%s)",
                        need->written ? "tables of database" : "database", need->database,
                        error.message);
}

bool describe_lacks_library(const struct describing *self, const char *name)
{
    OWNED_PG PGconn *connection = NULL;

    if (postgres_connect(self->session, NULL, NULL, self->deadline_ns, &connection, NULL) !=
        STATUS_OK)
        return false;
    const char *found = try_library(
        self, connection, &(struct member_need){.name = name, .database = PQdb(connection)});
    return found != NULL && strcmp(found, "loadable") != 0;
}

static void describe_locale(const struct describing *self, const struct member_need *need)
{
    const char *sql =
        PQserverVersion(self->connection) >= PG_15 ? default_query : old_default_query;
    struct error refusal = {0};
    enum status status = pg_query_params(self->connection, locale_query, 1, &need->oid,
                                         self->deadline_ns, NULL, &refusal);
    bool missing = strcmp(refusal.detail, "22023") == 0; /* invalid_parameter_value */

    describe_set(self, "locale", need->name,
                 missing ? arena_printf(self->arena, "missing for database %s", need->database)
                 : status == STATUS_OK ? "installed"
                                       : NULL);
    describe_set(self, "collation", need->name,
                 version_of(self, self->connection, sql, need->oid, "without a version"));
}

/* Each in a session of its own, which a library may change or end. */
static void describe_need(const struct describing *self, const struct member_need *need)
{
    OWNED_PG PGconn *connection = NULL;
    const char *value = NULL;
    bool connected = need->kind != NEED_EXTENSION && need->kind != NEED_LOCALE &&
                     postgres_connect(self->session, NULL, need->database,
                                      postgres_deadline(self->deadline_ns, DATABASE_MS),
                                      &connection, NULL) == STATUS_OK;

    if (need->kind == NEED_LOCALE) {
        describe_locale(self, need);
        return;
    }
    if (need->kind == NEED_EXTENSION)
        value = version_of(self, self->connection, extension_query, need->name, "not available");
    else if (connected && need->kind == NEED_LIBRARY)
        value = try_library(self, connection, need);
    else if (connected)
        value = version_of(self, connection, collation_query, need->oid, NULL);
    describe_set(self, need_kind_words[need->kind], need->name, value);
}

void describe_needs(const struct describing *self)
{
    EACH (need, self->request->needs)
        describe_need(self, need);
}
