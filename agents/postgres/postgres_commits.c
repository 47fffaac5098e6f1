/* SPDX-License-Identifier: MIT */
/* postgres.commits: whether an application commits on this server. */
#include <inttypes.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { WATCH_MS = 300, PAUSE_MS = 2, ASK_MS = 3000 };

/* A commit without the statement COMMIT shows only while it waits, so the server is asked often. */
static const char query[] =
    "SELECT FROM pg_stat_activity WHERE application_name = $1 AND NOT pg_is_in_recovery()"
    " AND (backend_xid IS NOT NULL AND lower(wait_event) IN ('syncrep', 'walsync')"
    " OR state = 'idle' AND query ~* '^\\s*(commit|end)\\M'"
    " AND query_start > now() - $2 * interval '1 ms')";

enum status postgres_commits(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_commits_request *request = call->request;
    const char *const values[] = {request->application,
                                  arena_printf(arena, "%" PRId64, request->since_ms)};
    int64_t deadline_ns = postgres_deadline(call->deadline_ns, ASK_MS);
    OWNED_PG PGconn *connection = NULL;
    bool seen = false;

    TRY(postgres_connect(call->session, NULL, NULL, deadline_ns, &connection, err));
    for (int64_t end_ns = deadline_in_ms(WATCH_MS); !seen && !deadline_passed(end_ns);) {
        OWNED_PG_RESULT PGresult *rows = NULL;

        TRY(pg_query_params(connection, query, 2, values, deadline_ns, &rows, err));
        seen = PQntuples(rows) > 0;
        sleep_ms(PAUSE_MS);
    }
    *ret_result = JSON_OF(postgres_commits_reply, .seen = seen);
    return STATUS_OK;
}
