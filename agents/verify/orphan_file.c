/* SPDX-License-Identifier: MIT */
/*
 * A crash leaves the new files of unfinished transactions behind, and the server never reads them
 * again. The catalogs do not show the files of open transactions either. So a file is an orphan
 * only if they still lack it after the transactions that could have created it have ended. Those
 * hold a strong lock on the relation, which a standby replays, or are changing pg_database.
 */
#include "agents/verify/orphan_file.h"

#include <stdio.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"

enum { TRANSACTIONS_WAIT_MS = 5000 };

struct lookup {
    const struct session *session;
    PGconn *connection;
    int64_t deadline_ns;
    char tablespace[16], database[16], filenode[16]; /* OIDs; database 0: a shared catalog */
};

static bool parse_name(const char *name, struct lookup *file)
{
    if (sscanf(name, "global/%15[0-9]", file->filenode) == 1) {
        snprintf(file->tablespace, sizeof file->tablespace, "1664"); /* pg_global */
        snprintf(file->database, sizeof file->database, "0");
        return true;
    }
    snprintf(file->tablespace, sizeof file->tablespace, "1663"); /* pg_default */
    return sscanf(name, "base/%15[0-9]/%15[0-9]", file->database, file->filenode) == 2 ||
           sscanf(name, "pg_tblspc/%15[0-9]/%*[^/]/%15[0-9]/%15[0-9]", file->tablespace,
                  file->database, file->filenode) == 3;
}

/* pg_filenode_relation() also reads the relation map, so a damaged pg_class cannot hide itself. */
static enum status ask_catalogs(const struct lookup *file, bool *ret_absent, struct error *err)
{
    /* A limit of -2 marks a database whose DROP was interrupted. */
    static const char database_sql[] =
        "SELECT datname FROM pg_database WHERE datconnlimit <> -2"
        " AND (oid = $1::oid OR $1::oid = 0 AND datname = current_database())";
    const char *oid = file->database, *place[] = {file->tablespace, file->filenode};
    OWNED_PG_RESULT PGresult *database = NULL;
    OWNED_PG_RESULT PGresult *relation = NULL;
    OWNED_PG PGconn *connection = NULL;

    TRY(pg_query_params(file->connection, database_sql, 1, &oid, file->deadline_ns, &database,
                        err));
    *ret_absent = PQntuples(database) == 0;
    if (*ret_absent)
        return STATUS_OK;
    TRY(postgres_connect(file->session, NULL, PQgetvalue(database, 0, 0), file->deadline_ns,
                         &connection, err));
    TRY(pg_query_params(connection, "SELECT pg_filenode_relation($1, $2)::oid", 2, place,
                        file->deadline_ns, &relation, err));
    *ret_absent = PQgetisnull(relation, 0, 0);
    return STATUS_OK;
}

static enum status await_transactions(const struct lookup *file, struct error *err)
{
    static const char sql[] =
        "SELECT array_agg(id) FROM pg_locks, concat(virtualtransaction, '/', relation) AS id"
        " WHERE locktype = 'relation' AND granted AND ($2::text[] IS NULL OR id = ANY ($2))"
        " AND (database = $1 AND mode IN ('AccessExclusiveLock', 'ShareRowExclusiveLock')"
        " OR relation = 'pg_database'::regclass AND mode = 'RowExclusiveLock')";
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t until_ns = postgres_deadline(file->deadline_ns, TRANSACTIONS_WAIT_MS);
    const char *params[] = {file->database, NULL};

    do {
        OWNED_PG_RESULT PGresult *locks = NULL;

        TRY(pg_query_params(file->connection, sql, 2, params, file->deadline_ns, &locks, err));
        if (PQgetisnull(locks, 0, 0))
            return STATUS_OK;
        if (params[1] == NULL)
            params[1] = arena_strdup(arena, PQgetvalue(locks, 0, 0));
    } while (postgres_wait_turn(until_ns));
    return error_set(err, STATUS_TIMEOUT, "an open transaction may have created it");
}

enum status orphan_file_check(const struct session *session, PGconn *connection, const char *name,
                              int64_t deadline_ns, bool *ret_orphan, struct error *err)
{
    struct lookup file = {.session = session, .connection = connection, .deadline_ns = deadline_ns};

    if (!parse_name(name, &file))
        return error_set(err, STATUS_INVALID, "its path has an invalid OID");
    TRY(ask_catalogs(&file, ret_orphan, err));
    if (!*ret_orphan)
        return STATUS_OK;
    TRY(await_transactions(&file, err));
    return ask_catalogs(&file, ret_orphan, err);
}
