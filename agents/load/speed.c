/* SPDX-License-Identifier: MIT */
#include "agents/load/speed.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

/* Under a CPU quota, fewer statements could all fit into the time that is left of one period. */
enum { ROUNDS = 3, STATEMENTS = 1000 };

struct speed {
    int64_t login_ns, statements_ns;
};

static enum status time_query(PGconn *connection, const char *sql, int64_t deadline_ns,
                              int64_t *ret_ns, struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;
    int64_t begun_ns = clock_boot_ns();
    enum status status = pg_query(connection, sql, deadline_ns, &result, err);

    *ret_ns = clock_boot_ns() - begun_ns;
    return status;
}

/* The statements share one round trip, which is taken off: a distant server is not a slow one. */
static enum status measure_once(const struct pg_target *target, const char *statements,
                                int64_t deadline_ns, struct speed *best, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    int64_t begun_ns = clock_boot_ns(), trip_ns = 0, all_ns = 0;
    enum status status = pg_connect(target, deadline_ns, &connection, err);

    best->login_ns = MIN(best->login_ns, clock_boot_ns() - begun_ns);
    if (status == STATUS_OK)
        status = time_query(connection, "SELECT 1", deadline_ns, &trip_ns, err);
    if (status == STATUS_OK)
        status = time_query(connection, statements, deadline_ns, &all_ns, err);
    best->statements_ns = MIN(best->statements_ns, MAX(all_ns - trip_ns, 0));
    return status;
}

/* The fastest round counts, so that a busy moment does not pass for a slow server. */
enum status speed_measure(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_BUFFER struct buffer statements = BUFFER(STATEMENTS * 128);
    const char *name = json_text(call->params, "host", "");
    const struct fault_peer *peer = session_peer(call->session, name);
    struct speed best = {INT64_MAX, INT64_MAX};
    enum status status = STATUS_OK;

    if (peer == NULL || !call->session->has_database)
        return error_set(err, STATUS_INVALID, "no database node \"%s\" in this topology", name);
    struct pg_target target = session_target(call->session, peer->address, SESSION_WORKLOAD);
    for (int i = 0; i < STATEMENTS; i++)
        buffer_puts(&statements, "SELECT rows FROM ordeal.journal WHERE client = 0 AND seq = 0;");
    for (int i = 0; i < ROUNDS && status == STATUS_OK; i++)
        status = measure_once(&target, buffer_text(&statements), call->deadline_ns, &best, err);
    if (status == STATUS_OK)
        *ret_result =
            json_pack("{s:I, s:I}", "login_ms", (json_int_t) (best.login_ns / NS_PER_MS),
                      "statement_us", (json_int_t) (best.statements_ns / STATEMENTS / 1000));
    return status;
}
