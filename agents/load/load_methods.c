/* SPDX-License-Identifier: MIT */
/* Methods load.* of the agent (lib/protocol/load.def). */
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "agents/load/load.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg_guest.h"

/* A node carries one load at a time, and an agent is one process. */
static struct load *current;

/* Where load.route opened the endpoint in the session; it may be told before load.start. */
static char routed[64];
static bool in_session; /* the agent will tell us when it ends */
static void (*route_watcher)(const char *node);

void load_watch_route(void (*call)(const char *node))
{
    route_watcher = call;
    call(routed);
}

static void on_end(void)
{
    current = NULL;
}

static void on_session_end(void *)
{
    in_session = false;
    routed[0] = '\0';
    if (current != NULL)
        load_orphan(current);
}

static void follow_session(struct agent *agent)
{
    if (!in_session)
        agent_on_session_end(agent, on_session_end, NULL);
    in_session = true;
}

static enum status start(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct load_first_route known_route = {.open = routed[0] != '\0', .host = routed};
    struct load_start_request request = *(const struct load_start_request *) call->request;

    if (current != NULL && !load_is_orphan(current))
        return error_set(err, STATUS_CONFLICT, "the workload is already running on %s",
                         call->session->node);
    if (current != NULL) { /* of a session that is over */
        load_kill(current);
        current = NULL;
    }
    if (request.route == NULL)
        request.route = &known_route;
    if (load_start(call->agent, call->session, &request, on_end, &current, err) != STATUS_OK)
        return error_context(err, "could not start the workload");
    follow_session(call->agent);
    *ret_result = json_pack("{s:o}", "files", load_files(current));
    return STATUS_OK;
}

static enum status route(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct load_route_request *request = call->request;
    const char *host = !request->open ? NULL : request->host != NULL ? request->host : "";

    if (!call->session->endpoint_managed)
        return error_set(err, STATUS_INVALID,
                         "the endpoint is not managed by Ordeal: clients try all of its hosts");
    if (host != NULL && session_peer(call->session, host) == NULL)
        return error_set(err, STATUS_INVALID, "no node \"%s\" in this topology", host);
    if (current != NULL && !load_is_orphan(current))
        TRY(load_route(current, host, err));
    snprintf(routed, sizeof(routed), "%s", host != NULL ? host : "");
    if (route_watcher != NULL)
        route_watcher(routed);
    follow_session(call->agent);
    *ret_result = json_object();
    return STATUS_OK;
}

/* load.stop without a load reports what an earlier agent left in the spool, after its reply. */
struct leftover {
    struct agent *agent;
    json_t *ended;
};

static void tell_leftover(void *argument)
{
    struct leftover *leftover = argument;

    agent_notify(leftover->agent, "load.ended", leftover->ended);
    free(leftover);
}

static void end_leftover(const struct method_call *call)
{
    struct leftover *leftover = calloc(1, sizeof(*leftover));

    if (leftover == NULL)
        abort();
    leftover->agent = call->agent;
    leftover->ended = load_ended(NULL, call->session->spool, call->session->node);
    loop_at(agent_loop(call->agent), clock_boot_ns(), tell_leftover, leftover);
}

static enum status stop(const struct method_call *call, json_t **ret_result, struct error *)
{
    if (current != NULL && !load_is_orphan(current))
        load_stop(current);
    else
        end_leftover(call);
    *ret_result = json_object();
    return STATUS_OK;
}

/* --- load.measure ----------------------------------------------------------------------------- */

/* Under a CPU quota, a few statements could all fit into the time that is left of one period. */
enum { FEW_STATEMENTS = 100, MANY_STATEMENTS = 1000, LONG_MS = 500 };
enum { ROUNDS = 3, ENOUGH_MS = 5000 }; /* after which no further round begins */

struct speed {
    int64_t login_ns, statement_ns, trip_ns;
};

static enum status time_query(PGconn *connection, const char *sql, int64_t deadline_ns,
                              int64_t *ret_ns, struct error *err)
{
    int64_t begun_ns = clock_boot_ns();

    TRY(pg_query(connection, sql, deadline_ns, NULL, err));
    *ret_ns = clock_boot_ns() - begun_ns;
    return STATUS_OK;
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
static enum status measure_once(const struct pg_url *url, const struct pg_target *target,
                                int64_t deadline_ns, struct speed *best, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    int64_t begun_ns = clock_boot_ns(), trip_ns = 0, all_ns = 0;
    int count = FEW_STATEMENTS;

    TRY(url != NULL ? pg_url_connect(url, "ordeal-control", deadline_ns, &connection, err)
                    : pg_connect(target, deadline_ns, &connection, err));
    best->login_ns = MIN(best->login_ns, clock_boot_ns() - begun_ns);
    TRY(time_query(connection, "SELECT 1", deadline_ns, &trip_ns, err));
    best->trip_ns = MIN(best->trip_ns, trip_ns);
    TRY(time_statements(connection, count, deadline_ns, &all_ns, err));
    if (all_ns - trip_ns < LONG_MS * NS_PER_MS) {
        count = MANY_STATEMENTS;
        TRY(time_statements(connection, count, deadline_ns, &all_ns, err));
    }
    best->statement_ns = MIN(best->statement_ns, MAX(all_ns - trip_ns, 0) / count);
    return STATUS_OK;
}

/* The fastest round counts, so that a busy moment does not pass for a slow server. */
static enum status measure(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct load_measure_request *request = call->request;
    const struct fault_peer *peer = session_peer(call->session, request->host);
    int64_t enough_ns = deadline_in_ms(ENOUGH_MS);
    struct speed best = {INT64_MAX, INT64_MAX, INT64_MAX};

    if (peer == NULL || !call->session->has_database)
        return error_set(err, STATUS_INVALID, "no database node \"%s\" in this topology",
                         request->host);
    struct pg_target target = session_target(call->session, peer->address, SESSION_WORKLOAD);
    for (int i = 0; i < ROUNDS && (i == 0 || !deadline_passed(enough_ns)); i++)
        TRY(measure_once(call->session->url, &target, call->deadline_ns, &best, err));
    *ret_result = JSON_OF(load_measure_reply, .login_ms = best.login_ns / NS_PER_MS,
                          .trip_ms = {best.trip_ns / NS_PER_MS, call->session->url != NULL},
                          .statement_us = best.statement_ns / 1000);
    return STATUS_OK;
}

/* --- a pooler --------------------------------------------------------------------------------- */

enum { POOL_MS = 1000 };

static long backend_of(PGconn *connection)
{
    char pid[16];

    return pg_query_text(connection, "SELECT pg_catalog.pg_backend_pid()", deadline_in_ms(POOL_MS),
                         pid, sizeof pid, NULL) == STATUS_OK
               ? strtol(pid, NULL, 10)
               : 0;
}

/* In transaction mode, two clients get the same backend in turn, or one client gets two. */
static bool shares_backends(const struct pg_target *target, PGconn *first)
{
    OWNED_PG PGconn *second = NULL;

    if (pg_connect(target, deadline_in_ms(POOL_MS), &second, NULL) != STATUS_OK)
        return false;
    long backend = backend_of(first);
    long other = backend_of(second);
    long again = backend_of(first);
    return backend != 0 && (other == backend || (again != 0 && again != backend));
}

static enum status find_pool(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct session *session = call->session;
    OWNED_PG PGconn *connection = NULL;

    if (!session->has_database || session->endpoint_address == NULL)
        return error_set(err, STATUS_INVALID, "the topology has no endpoint address");
    struct pg_target target = session_target(session, session->endpoint_address, SESSION_WORKLOAD);
    target.pooled = true;
    if (session->endpoint_port != 0)
        target.port = session->endpoint_port;
    TRY(pg_connect(&target, call->deadline_ns, &connection, err));
    bool pooler = pg_has_pooler(connection, call->deadline_ns);
    *ret_result = JSON_OF(load_pool_reply, .pooler = pooler,
                          .by_session = pooler && !shares_backends(&target, connection));
    return STATUS_OK;
}

static enum status yield(const struct method_call *, json_t **ret_result, struct error *)
{
    if (current != NULL)
        load_yield(current);
    *ret_result = json_object();
    return STATUS_OK;
}

static enum status pace(const struct method_call *call, json_t **ret_result, struct error *)
{
    const struct load_pace_request *request = call->request;

    if (current != NULL)
        load_pace(current, request->interval_ms);
    *ret_result = json_object();
    return STATUS_OK;
}

/* --- load.proxy ------------------------------------------------------------------------------- */

enum { LOGIN_MS = 2000, LOGIN_FACTOR = 4, OPENING_MS = 30000 };

/* A full server refuses a login, and a stalled one answers no query. A full proxy does neither. */
static enum status find_proxy_limit(const struct method_call *call, json_t **ret_result,
                                    struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct load_proxy_request *request = call->request;
    const struct pg_url *url = call->session->url;
    PGconn **open = arena_array(arena, (size_t) request->connections + 1, sizeof(PGconn *));
    int64_t count = 0, patience_ms = LOGIN_MS, enough_ns = deadline_in_ms(OPENING_MS);
    enum status status = STATUS_OK;

    if (url == NULL)
        return error_set(err, STATUS_INVALID, "the session has no connection string");
    while (status == STATUS_OK && count < request->connections && !deadline_passed(enough_ns)) {
        int64_t begun_ns = clock_boot_ns();

        status = pg_url_connect(url, "ordeal-control",
                                count == 0 ? enough_ns : deadline_in_ms(patience_ms), &open[count],
                                NULL);
        count += status == STATUS_OK;
        patience_ms = MAX(patience_ms, LOGIN_FACTOR * (clock_boot_ns() - begun_ns) / NS_PER_MS);
    }
    bool is_full = status == STATUS_UNREACHABLE && count > 0 && backend_of(open[0]) != 0;
    *ret_result = JSON_OF(load_proxy_reply, .admitted = {count, is_full});
    while (count > 0)
        PQfinish(open[--count]);
    return STATUS_OK;
}

extern const struct method load_methods[];
const struct method load_methods[] = {
    {.name = "load.start", .call = start},
    {.name = "load.route", .call = route},
    {.name = "load.stop", .call = stop},
    {.name = "load.measure", .timeout_ms = 25000, .call = measure},
    {.name = "load.pool", .timeout_ms = 10000, .call = find_pool},
    {.name = "load.proxy", .timeout_ms = 60000, .call = find_proxy_limit},
    {.name = "load.yield", .call = yield},
    {.name = "load.pace", .call = pace},
    {0},
};
