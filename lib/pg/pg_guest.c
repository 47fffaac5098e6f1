/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_guest.h"

#include <netdb.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/pg/pg_url.h"

enum { POLL_MS = 100, REPLY_MS = 3000 /* kept back from the deadline for the last query */ };

static bool is_direct(PGconn *connection, int64_t deadline_ns)
{
    struct sockaddr_storage own = {0};
    socklen_t size = sizeof own;
    char port[NI_MAXSERV] = "", seen[NI_MAXSERV];

    if (getsockname(PQsocket(connection), (struct sockaddr *) &own, &size) == 0 &&
        own.ss_family != AF_UNIX)
        getnameinfo((struct sockaddr *) &own, size, NULL, 0, port, sizeof port, NI_NUMERICSERV);
    return pg_query_text(connection, "SELECT pg_catalog.inet_client_port()", deadline_ns, seen,
                         sizeof seen, NULL) == STATUS_OK &&
           strcmp(port, seen) == 0;
}

/* Pgpool-II passes on the process ID of one of its servers, which may be the primary. */
bool pg_has_pooler(PGconn *connection, int64_t deadline_ns)
{
    return pg_is_pooled(connection, deadline_ns) ||
           (!is_direct(connection, deadline_ns) &&
            pg_query(connection, "SHOW pool_version", deadline_ns, NULL, NULL) == STATUS_OK);
}

const char *pg_as_creator(struct arena *arena, PGconn *connection, const char *sql,
                          int64_t deadline_ns)
{
    char may[2];
    enum status status = pg_query_text(
        connection, "SELECT has_database_privilege(session_user, current_database(), 'CREATE')",
        deadline_ns, may, sizeof may, NULL);

    return arena_printf(arena, "SET LOCAL role TO %s;%s",
                        status == STATUS_OK && may[0] == 'f' ? "DEFAULT" : "none", sql);
}

/* Autovacuum has no user, and gives way. If the views are refused, the DROP itself waits. */
enum status pg_await_unlocked(PGconn *connection, const char *schema, int64_t deadline_ns,
                              struct error *err)
{
    static const char sql[] =
        "SELECT format('process %s (user %s, application \"%s\") holds %s on %s', pid, usename,"
        " application_name, mode, relation::regclass)"
        " FROM pg_locks JOIN pg_stat_activity USING (pid) JOIN pg_class AS c ON c.oid = relation"
        " WHERE granted AND relnamespace = to_regnamespace($1) AND datname = current_database()"
        " AND usename IS NOT NULL AND pid <> pg_backend_pid() ORDER BY relation, pid LIMIT 1";

    for (;;) {
        OWNED_PG_RESULT PGresult *holder = NULL;
        enum status status =
            pg_query_params(connection, sql, 1, &schema, deadline_ns, &holder, err);

        if (status != STATUS_OK || PQntuples(holder) == 0)
            return status == STATUS_DATABASE ? STATUS_OK : status;
        if (!wait_more(deadline_ns - REPLY_MS * NS_PER_MS, POLL_MS))
            return error_set(err, STATUS_TIMEOUT, "%s", PQgetvalue(holder, 0, 0));
    }
}
