/* SPDX-License-Identifier: MIT */
#include "agents/load/speed.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

/* Under a CPU quota, a few statements could all fit into the time that is left of one period. */
enum { FEW_STATEMENTS = 100, MANY_STATEMENTS = 1000, LONG_MS = 500 };
enum { ROUNDS = 3, ENOUGH_MS = 5000 }; /* after which no further round begins */

struct speed {
    int64_t login_ns, statement_ns;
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

static enum status time_statements(PGconn *connection, int count, int64_t deadline_ns,
                                   int64_t *ret_ns, struct error *err)
{
    OWNED_BUFFER struct buffer statements = BUFFER(MANY_STATEMENTS * 128);

    for (int i = 0; i < count; i++)
        buffer_puts(&statements, "SELECT relname FROM pg_catalog.pg_class WHERE oid = 0;");
    return time_query(connection, buffer_text(&statements), deadline_ns, ret_ns, err);
}

/* The statements share one round trip, which is taken off: a distant server is not a slow one. */
static enum status measure_once(const struct pg_target *target, int64_t deadline_ns,
                                struct speed *best, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    int64_t begun_ns = clock_boot_ns(), trip_ns = 0, all_ns = 0;
    int count = FEW_STATEMENTS;
    enum status status = pg_connect(target, deadline_ns, &connection, err);

    best->login_ns = MIN(best->login_ns, clock_boot_ns() - begun_ns);
    if (status == STATUS_OK)
        status = time_query(connection, "SELECT 1", deadline_ns, &trip_ns, err);
    if (status == STATUS_OK)
        status = time_statements(connection, count, deadline_ns, &all_ns, err);
    if (status == STATUS_OK && all_ns - trip_ns < LONG_MS * NS_PER_MS) {
        count = MANY_STATEMENTS;
        status = time_statements(connection, count, deadline_ns, &all_ns, err);
    }
    best->statement_ns = MIN(best->statement_ns, MAX(all_ns - trip_ns, 0) / count);
    return status;
}

/* The fastest round counts, so that a busy moment does not pass for a slow server. */
enum status speed_measure(const struct method_call *call, json_t **ret_result, struct error *err)
{
    int64_t enough_ns = deadline_in_ms(ENOUGH_MS);
    const char *name = json_text(call->params, "host", "");
    const struct fault_peer *peer = session_peer(call->session, name);
    struct speed best = {INT64_MAX, INT64_MAX};
    enum status status = STATUS_OK;

    if (peer == NULL || !call->session->has_database)
        return error_set(err, STATUS_INVALID, "no database node \"%s\" in this topology", name);
    struct pg_target target = session_target(call->session, peer->address, SESSION_WORKLOAD);
    for (int i = 0; i < ROUNDS && status == STATUS_OK && (i == 0 || !deadline_passed(enough_ns));
         i++)
        status = measure_once(&target, call->deadline_ns, &best, err);
    if (status == STATUS_OK)
        *ret_result = json_pack("{s:I, s:I}", "login_ms", (json_int_t) (best.login_ns / NS_PER_MS),
                                "statement_us", (json_int_t) (best.statement_ns / 1000));
    return status;
}
