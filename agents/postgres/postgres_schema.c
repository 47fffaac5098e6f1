/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_schema.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/pg/pg_url.h"

enum status postgres_schema_of(PGconn *connection, const char *run, int64_t deadline_ns,
                               char ret_name[POSTGRES_SCHEMA_SIZE], struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    bool by_name = pg_url_inherited() != NULL; /* it is the run's own; catalogs may be hidden */
    const char *values[] = {by_name ? pg_url_schema(arena, run) : run};
    OWNED_PG_RESULT PGresult *result = NULL;

    TRY(pg_query_params(connection,
                        by_name
                            ? "SELECT name FROM to_regnamespace($1) AS name WHERE name IS NOT NULL"
                            : "SELECT quote_ident(nspname) FROM pg_namespace"
                              " WHERE obj_description(oid, 'pg_namespace') = '" POSTGRES_SCHEMA_MARK
                              "' || $1::text ORDER BY " POSTGRES_IS_SUPERUSER("nspowner") " DESC",
                        1, values, deadline_ns, &result, err));
    if (PQntuples(result) == 0)
        return error_set(err, STATUS_NOT_FOUND, "database %s has no workload schema for run %s",
                         PQdb(connection), run);
    snprintf(ret_name, POSTGRES_SCHEMA_SIZE, "%s", PQgetvalue(result, 0, 0));
    return STATUS_OK;
}

enum status postgres_schema_check_owner(PGconn *connection, const char *name, int64_t deadline_ns,
                                        struct error *err)
{
    static const char sql[] =
        "SELECT FROM pg_namespace AS n WHERE oid = $1::regnamespace"
        " AND NOT EXISTS (SELECT FROM pg_roles WHERE NOT rolsuper AND oid IN (nspowner,"
        " (SELECT relowner FROM pg_class WHERE relname = 'journal' AND relnamespace = n.oid)))";
    OWNED_PG_RESULT PGresult *trusted = NULL;
    char superuser[4] = "";

    TRY(pg_query_text(connection, "SHOW is_superuser", deadline_ns, superuser, sizeof superuser,
                      err));
    if (strcmp(superuser, "off") == 0)
        return STATUS_OK;
    TRY(pg_query_params(connection, sql, 1, &name, deadline_ns, &trusted, err));
    if (PQntuples(trusted) == 1)
        return STATUS_OK;
    return error_set(err, STATUS_REFUSED,
                     "schema %s or its table belongs to a role that is not a superuser", name);
}
