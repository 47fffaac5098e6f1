/* SPDX-License-Identifier: MIT */
/*
 * postgres.connect-storm: many clients connect at once, and do with their
 * connections what real ones do when something went wrong.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "faults/connections/server_watch.h"
#include "faults/connections/storm_fault.h"
#include "faults/connections/storm_process.h"
#include "faults/connections/storm_summary.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

enum {
    CLIENTS = 20,
    CLIENTS_OPEN_LOOP = 1000,
    SATURATED_PERCENT = 90,
    WAITS_PERCENT = 50,
    SETTLED_MS = 1000, /* the first moment is all work */
    RECENT_MS = 3000,  /* who is turned away comes again after `retry`, and waits for his answer */
    ABOUT_PERCENT = 90,
    BEYOND_PERCENT = 5, /* of what was due: with fewer the server keeps up */
    RATE_MAX = 100000,
    DURATION_MAX_MS = 3600000
};

PARAMS(
    DEFAULT(CHOICE, kind, "reconnect", .choices = "reconnect|hold|half-done|in-transaction",
            .help = "what a client does after connecting"),
    OPTIONAL(INTEGER, clients, .minimum = 1, .maximum = STORM_CLIENTS_MAX,
             .help = "maximum number of concurrent clients; default 20, or 1000 with rate"),
    OPTIONAL(RATE, rate, .minimum = 0, .maximum = RATE_MAX,
             .help = "connections started per second, even if the server falls behind; by "
                     "default each client reconnects when it is done"),
    DEFAULT(BOOLEAN, saturate, "no",
            .help = "require rate to exceed the server's capacity; the effect is partial while "
                    "the server keeps up"),
    DEFAULT(STRING, query, "SELECT 1", .help = "first query of each connection"),
    STORM_TARGET_PARAMS,
    OPTIONAL(CHOICE, to, .choices = "endpoint|primary",
             .help = "where clients connect; default endpoint. primary bypasses a proxy or pooler"),
    DEFAULT(DURATION, timeout, "10s", .minimum = 1, .maximum = DURATION_MAX_MS,
            .help = "how long a client waits for its first result"),
    DEFAULT(DURATION, retry, "100ms", .maximum = DURATION_MAX_MS,
            .help = "pause after a failed connection attempt"));

/* --- the plan -------------------------------------------------------------------------------- */

static enum storm_kind kind_of(const struct fault_params *params)
{
    const char *name = params->kind;

    return strcmp(name, "hold") == 0             ? STORM_HOLD
           : strcmp(name, "half-done") == 0      ? STORM_HALF_DONE
           : strcmp(name, "in-transaction") == 0 ? STORM_IN_TRANSACTION
                                                 : STORM_RECONNECT;
}

static struct storm_route route_of(const struct fault_params *params)
{
    struct storm_route route = STORM_ROUTE(params);

    route.direct = choice_is(params->to, "primary");
    return route;
}

static size_t clients_of(const struct fault_params *params)
{
    bool open_loop = params->rate.value > 0;

    if (params->clients.known)
        return (size_t) params->clients.value;
    return open_loop ? CLIENTS_OPEN_LOOP : CLIENTS;
}

/* With a rate, clients that hold their connection need time until all have connected. */
static int64_t settles_ms(const struct fault_params *params)
{
    double rate = params->rate.value;

    if (kind_of(params) == STORM_RECONNECT)
        return SETTLED_MS;
    return 2 * SETTLED_MS + (rate > 0 ? (int64_t) (1000 * (double) clients_of(params) / rate) : 0);
}

static enum status validate(const struct fault_params *params, struct error *err)
{
    bool open_loop = params->rate.value > 0;

    if (!open_loop && params->rate.known)
        return error_set(err, STATUS_INVALID,
                         "rate must be above 0; without it, each client reconnects at once");
    if (!params->saturate || (open_loop && kind_of(params) == STORM_RECONNECT))
        return STATUS_OK;
    error_set(err, STATUS_INVALID, "saturate requires rate and kind: reconnect");
    error_hint(err,
               "Without a rate each client waits for the server, so no connection is ever late.");
    return STATUS_INVALID;
}

static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    int64_t clients = (int64_t) clients_of(params);

    TRY(storm_refuse_url(strcmp(params->query, "SELECT 1") != 0, "query",
                         "it could touch the application's tables", err));
    TRY(storm_refuse_url(params->saturate || kind_of(params) == STORM_HALF_DONE,
                         "saturate or kind: half-done", "it aims at keeping other clients out",
                         err));
    TRY(storm_refuse_url(route_of(params).direct, "to: primary",
                         "the string decides where clients connect", err));
    TRY(storm_fit_url(STORM_ROUTE(params), &clients, NULL, 0, connections, err));
    if ((size_t) clients < clients_of(params))
        params->clients = (struct opt_int) KNOWN(clients);
    return STATUS_OK;
}

static struct storm_plan plan_of(const struct fault_params *params)
{
    return (struct storm_plan){.kind = kind_of(params),
                               .clients = clients_of(params),
                               .rate = params->rate.value,
                               .timeout_ms = params->timeout,
                               .retry_ms = params->retry,
                               .sql = params->query};
}

static int run_clients(void *argument, struct burden_board *board)
{
    const struct storm_clients *clients = argument;

    return storm_rage(&clients->plan, &clients->target, board->numbers);
}

/* --- observe --------------------------------------------------------------------------------- */

static int64_t per(int64_t amount, int64_t count)
{
    return count > 0 ? amount / count : 0;
}

static int64_t server_us(const int64_t *numbers)
{
    return per(numbers[STORM_SERVER_US], numbers[STORM_SERVER_CONNECTIONS]);
}

static int64_t client_busy_percent(const int64_t *numbers)
{
    return per(100 * numbers[STORM_BUSY_US], numbers[STORM_ELAPSED_US]);
}

/*
 * What is measured then is this client and not the server: it has used up its processor, or its
 * clients wait for it for more than half of the time. Waiting for a processor alone says nothing
 * where the server computes on the same host.
 */
static bool is_own_limit(const int64_t *numbers)
{
    int64_t cpu_percent =
        per(100 * numbers[STORM_CPU_US], numbers[STORM_ELAPSED_US] * numbers[STORM_PROCESSES]);
    int64_t waits_percent = client_busy_percent(numbers) * numbers[STORM_QUEUE_PERCENT] / 100;

    return numbers[STORM_STARVED] > 0 ||
           (numbers[STORM_ELAPSED_US] >= SETTLED_MS * 1000 &&
            (cpu_percent >= SATURATED_PERCENT || waits_percent >= WAITS_PERCENT));
}

static bool is_proxy_full(const struct fault_params *params, const int64_t *numbers)
{
    return numbers[STORM_PROXY_FULL] != 0 && numbers[STORM_OPEN] < (int64_t) clients_of(params);
}

/* Who else tried to get in meanwhile. */
static json_t *logins_json(const int64_t *numbers)
{
    json_t *json = json_pack("{s:I, s:I, s:I}", "admin_logins", (json_int_t) numbers[STORM_LOGINS],
                             "admin_refusals", (json_int_t) numbers[STORM_REFUSALS],
                             "admin_slowest_us", (json_int_t) numbers[STORM_LOGIN_US]);

    if (numbers[STORM_REPLICATION_LOGINS] + numbers[STORM_REPLICATION_REFUSALS] > 0)
        json_object_update_new(json, json_pack("{s:I, s:I, s:I}", "replication_logins",
                                               (json_int_t) numbers[STORM_REPLICATION_LOGINS],
                                               "replication_refusals",
                                               (json_int_t) numbers[STORM_REPLICATION_REFUSALS],
                                               "replication_slowest_us",
                                               (json_int_t) numbers[STORM_REPLICATION_LOGIN_US]));
    return json;
}

static json_t *numbers_json(const struct fault_params *params, const int64_t *numbers)
{
    enum storm_kind kind = kind_of(params);
    double seconds = (double) numbers[STORM_ELAPSED_US] / 1e6;
    int64_t ended = numbers[STORM_DONE] + numbers[STORM_FAILED];
    json_t *json = json_pack(
        "{s:f, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "connections_per_second",
        seconds > 0 ? (double) numbers[STORM_DONE] / seconds : 0.0, "started",
        (json_int_t) numbers[STORM_STARTED], "done", (json_int_t) numbers[STORM_DONE], "failed",
        (json_int_t) numbers[STORM_FAILED], "elsewhere", (json_int_t) numbers[STORM_ELSEWHERE],
        "open", (json_int_t) numbers[STORM_OPEN], "half_done", (json_int_t) numbers[STORM_STALLED],
        "behind", (json_int_t) numbers[STORM_BEHIND], "lost", (json_int_t) numbers[STORM_LOST]);
    json_t *more = json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:o}", "p50_us",
        (json_int_t) numbers[STORM_P50_US], "p90_us", (json_int_t) numbers[STORM_P90_US], "p99_us",
        (json_int_t) numbers[STORM_P99_US], "slowest_us", (json_int_t) numbers[STORM_SLOWEST_US],
        "back_us", (json_int_t) numbers[STORM_BACK_US], "client_busy_percent",
        (json_int_t) client_busy_percent(numbers), "client_queue_percent",
        (json_int_t) numbers[STORM_QUEUE_PERCENT], "client_us_per_connection",
        (json_int_t) per(numbers[STORM_CPU_US], ended), "client_starved",
        (json_int_t) numbers[STORM_STARVED], "errors",
        storm_errors_json(&numbers[STORM_FIRST_ERROR]));

    if (numbers[STORM_SESSIONS] >= 0)
        json_object_set_new(json, "server_sessions", json_integer(numbers[STORM_SESSIONS]));
    if (kind == STORM_RECONNECT && numbers[STORM_SERVER_CONNECTIONS] > 0) {
        json_object_set_new(json, "server_us_per_connection", json_integer(server_us(numbers)));
        json_object_set_new(json, "server_us_shared",
                            json_boolean(numbers[STORM_SERVER_SHARED] != 0));
    }
    if (is_proxy_full(params, numbers))
        json_object_set_new(json, "proxy_full", json_true());
    if (numbers[STORM_UNPOOLED] != 0)
        json_object_set_new(json, "unpooled", json_true());
    json_object_set_new(json, "fastest_us", json_integer(numbers[STORM_FASTEST_US]));
    json_object_update_new(json, more);
    if (pg_url_inherited() == NULL)
        json_object_update_new(json, logins_json(numbers));
    return json;
}

/*
 * Are all clients connected, or as many as the server admits? A full server has refused some
 * recently, its number of sessions has stopped growing, and lost sessions have been replaced.
 */
static bool are_there(const struct fault_params *params, const int64_t *numbers)
{
    int64_t there = numbers[STORM_OPEN] + numbers[STORM_STALLED];
    int64_t recent_ms = RECENT_MS + params->retry;
    bool full = numbers[STORM_FULL_MS] >= 0 && numbers[STORM_FULL_MS] <= recent_ms &&
                numbers[STORM_MOST_MS] >= SETTLED_MS;

    return there >= (int64_t) clients_of(params) ||
           (full && there > 0 && 100 * there >= ABOUT_PERCENT * numbers[STORM_MOST]);
}

/* Of an open loop: starts that are late, and those that came to nothing. */
static bool is_beyond(const struct fault_params *params, const int64_t *numbers)
{
    double seconds = (double) numbers[STORM_ELAPSED_US] / 1e6;
    double due = seconds * params->rate.value;
    double missed = (double) (numbers[STORM_BEHIND] + numbers[STORM_FAILED]);

    return due > 0 && 100 * missed >= BEYOND_PERCENT * due;
}

static enum effect effect_of(const struct fault_params *params, const int64_t *numbers)
{
    bool there =
        kind_of(params) == STORM_RECONNECT ? numbers[STORM_DONE] > 0 : are_there(params, numbers);
    bool keeps_up = params->saturate && !is_beyond(params, numbers);

    return there && !keeps_up && !is_own_limit(numbers) ? EFFECT_ACTIVE : EFFECT_PARTIAL;
}

/* What its clients do now. */
static void describe_clients(const struct fault_params *params, const int64_t *numbers,
                             struct buffer *text)
{
    enum storm_kind kind = kind_of(params);
    double seconds = (double) numbers[STORM_ELAPSED_US] / 1e6;

    if (kind == STORM_RECONNECT)
        buffer_printf(text, "%.0f connections/s, p50 %.1f ms, p99 %.1f ms",
                      seconds > 0 ? (double) numbers[STORM_DONE] / seconds : 0.0,
                      (double) numbers[STORM_P50_US] / 1000, (double) numbers[STORM_P99_US] / 1000);
    else if (kind == STORM_HALF_DONE)
        buffer_printf(text, "%" PRId64 " of %zu clients are stalled before login",
                      numbers[STORM_STALLED], clients_of(params));
    else
        buffer_printf(text, "%" PRId64 " of %zu clients have a session", numbers[STORM_OPEN],
                      clients_of(params));
    if (numbers[STORM_BACK_US] > 0)
        buffer_printf(text, ", the previous number reconnected after %.1f s",
                      (double) numbers[STORM_BACK_US] / 1e6);
}

/* What they are to the server: with a pooler between them less than one would think. */
static void describe_server(const struct fault_params *params, const int64_t *numbers,
                            struct buffer *text)
{
    enum storm_kind kind = kind_of(params);

    if (kind == STORM_RECONNECT && numbers[STORM_SERVER_CONNECTIONS] > 0)
        buffer_printf(text, ", %.1f ms of server CPU time each%s",
                      (double) server_us(numbers) / 1000,
                      numbers[STORM_SERVER_SHARED] != 0 ? " including other logins" : "");
    else if (kind != STORM_RECONNECT && numbers[STORM_SESSIONS] >= 0)
        buffer_printf(text, ", sessions on the server: %" PRId64, numbers[STORM_SESSIONS]);
}

static void describe_logins(const int64_t *numbers, struct buffer *text)
{
    int64_t tried = numbers[STORM_REPLICATION_LOGINS] + numbers[STORM_REPLICATION_REFUSALS];

    buffer_printf(text, "; superuser logins succeeded: %" PRId64 " of %" PRId64,
                  numbers[STORM_LOGINS], numbers[STORM_LOGINS] + numbers[STORM_REFUSALS]);
    if (tried > 0)
        buffer_printf(text, ", replication logins: %" PRId64 " of %" PRId64,
                      numbers[STORM_REPLICATION_LOGINS], tried);
    else
        buffer_puts(text, ", replication logins were not tried");
}

static void describe(const struct fault_params *params, const int64_t *numbers, struct buffer *text)
{
    if (numbers[STORM_DONE] + numbers[STORM_FAILED] + numbers[STORM_STALLED] == 0) {
        buffer_printf(text, "%zu clients are connecting", clients_of(params));
        return;
    }
    describe_clients(params, numbers, text);
    describe_server(params, numbers, text);
    buffer_printf(text, ", %" PRId64 " failed", numbers[STORM_FAILED]);
    if (pg_url_inherited() == NULL)
        describe_logins(numbers, text);
    if (is_own_limit(numbers))
        buffer_puts(text, "; limited by the load generator");
    else if (is_proxy_full(params, numbers))
        buffer_puts(text, "; limited by the proxy, as by HAProxy's maxconn");
    else if (params->saturate && !is_beyond(params, numbers))
        buffer_puts(text, "; the server keeps up");
}

static const struct storm_fault storm_fault = {
    .name = "postgres.connect-storm",
    .plan = plan_of,
    .run = run_clients,
    .describe = describe,
    .effect = effect_of,
    .numbers = numbers_json,
};

/* Such a limit refuses logins with the same SQLSTATE as a full server, and leaves slots free. */
static enum status check_connection_limit(const struct fault_context *context, size_t clients,
                                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct server_watch watch = {.database = context->database,
                                 .name = context->database->workload.database};
    struct server_look look;
    OWNED_PG PGconn *connection = server_enter(&watch, context->deadline_ns, &look);
    char limit[16] = "";

    if (connection == NULL)
        return STATUS_OK; /* the injection reports a missing primary */
    TRY(pg_query_text(
        connection,
        arena_printf(
            arena,
            "SELECT coalesce(min(most)::text, '') FROM pg_roles, pg_database,"
            " unnest(ARRAY[rolconnlimit, datconnlimit]) AS most WHERE rolname = %s AND NOT rolsuper"
            " AND datname = current_database() AND most >= 0 AND most < %zu",
            quote_literal(arena, context->database->workload.user), clients),
        context->deadline_ns, limit, sizeof limit, err));
    if (limit[0] == '\0')
        return STATUS_OK;
    error_set(
        err, STATUS_UNSUPPORTED,
        "the workload's role or database has a CONNECTION LIMIT of %s, so it cannot take %zu slots",
        limit, clients);
    error_hint(err, "Remove that limit, or use fewer clients.");
    return STATUS_UNSUPPORTED;
}

static bool is_harmless(const struct fault_params *params)
{
    return strcmp(params->query, "SELECT 1") == 0;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(storm_fault_supported(&storm_fault, context, params, route_of(params), err));
    if (!is_harmless(params))
        TRY(storm_can_write(context, err));
    return route_of(params).direct && kind_of(params) == STORM_HOLD
               ? check_connection_limit(context, clients_of(params), err)
               : STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    return storm_fault_inject(&storm_fault, context, record, route_of(context->params), err);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return storm_fault_observe(&storm_fault, context->params, record, ret_observation, err);
}

static const struct fault_metric totals[] = {
    {"connections_per_second", "connections", "1/s", 1, .decimals = 1, .compared_as = "connections",
     .higher_is_better = true},
    {"p50_us", "p50 latency", "ms", 1e-3, .decimals = 1, .zero_is_unknown = true,
     .compared_as = "p50"},
    {"p90_us", "p90 latency", "ms", 1e-3, .decimals = 1, .zero_is_unknown = true},
    {"p99_us", "p99 latency", "ms", 1e-3, .decimals = 1, .zero_is_unknown = true,
     .compared_as = "p99"},
    {"slowest_us", "maximum latency", "ms", 1e-3, .decimals = 1, .zero_is_unknown = true},
    {"open", "open connections", "", 1, .decimals = 0},
    {"back_us", "time to reconnect all clients", "s", 1e-6, .decimals = 1, .zero_is_unknown = true},
    {"server_us_per_connection", "server CPU time per connection", "ms", 1e-3, .decimals = 2,
     .compared_as = "server-cpu"},
    {"client_us_per_connection", "client CPU time per connection", "ms", 1e-3, .decimals = 2},
    {"behind", "connections behind schedule", "", 1, .decimals = 0, .zero_is_unknown = true},
    {"failed", "failed connections", "", 1, .decimals = 0},
    {0},
};

static const char *const shown_params[] = {"kind", "clients", "rate", NULL};
static const struct fault_metrics metrics = {
    .params = shown_params, .totals = totals, .summarize = storm_summarize};

static const struct fault_plot plots[] = {
    {"Memory against connections", true, "connections", {"postgres_memory", "postgres_swap"}},
    {"Commit latency against connections", true, "connections", {"latency_p50", "latency_p99"}},
    {0},
};

static void evaluate_rate(struct fault_level *level)
{
    double reached = json_number_value(json_object_get(level->numbers, "connections_per_second"));
    /* over a long distance, the clients are busy although the server is not */
    double busy = level->value * (double) json_number(level->first, "p50_us", 0) / 1e6;

    level->limited_by = storm_configured_limit(level->numbers);
    if (level->limited_by != NULL || 100 * reached >= ABOUT_PERCENT * level->value)
        return;
    if (!level->active && reached > 0)
        level->limited_by = "the client's CPU";
    else if (busy >= (double) json_number(level->params, "clients", CLIENTS_OPEN_LOOP))
        level->limited_by = "the parameter clients";
    else
        level->gave_way =
            json_number(level->numbers, "failed", 0) > 0 ? "logins failed" : "logins fell behind";
}

static void evaluate_clients(struct fault_level *level)
{
    storm_evaluate_sessions(level, level->value);
}

static const struct fault_ramp ramps[] = {
    {"rate", "logins", "/s", .kind = "reconnect", .latency = "login p99",
     .evaluate = evaluate_rate},
    {"clients", "idle connections", "", .kind = "hold", .evaluate = evaluate_clients},
    {0},
};

static unsigned causes(const struct fault_params *params, const json_t *)
{
    enum { STORM_CLIENTS = 10 }; /* fewer measure a login */

    return clients_of(params) >= STORM_CLIENTS ? CAUSES_CONNECTION_STORM : 0;
}

const struct fault fault_postgres_connect_storm = {
    .abi = FAULT_ABI,
    .name = "postgres.connect-storm",
    .summary = "connect many clients at once: in a loop, to stay idle, to stall before login, or "
               "to idle in a transaction",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "its clients in the fault's cgroup",
    .loses = "nothing directly; other clients may find no free connection, and an HA manager that "
             "cannot connect may promote another node",
    .cost = COST_APPLICATION_DATA,
    .is_harmless = is_harmless,
    .application_data = "runs any SQL given as `query` with all privileges of the workload's user",
    .excludes = "postgres-connect-storm",
    FAULT_TABLES,
    .params_key = "params",
    .metrics = &metrics,
    .plots = plots,
    .ramps = ramps,
    .manual =
        {.effect =
             "Each client logs in as the workload's user, and runs the query. Meanwhile, the "
             "superuser and the replication user try to log in twice a second. With rate, a "
             "login's latency counts from when it was due. Through a pooler, keep the clients of "
             "in-transaction within the pool's size. `hold` shows exhausted slots and the "
             "reconnects after a failover, half-done holds slots until authentication_timeout, and "
             "in-transaction keeps a snapshot, which blocks vacuum.",
         .verified = "With reconnect, clients must be able to log in. With other kinds, all "
                     "must be connected, or the server full. With saturate, 5% must be late "
                     "or fail. It is partial if the client node is the bottleneck.",
         .requires =
             "A file descriptor and a port for each client; an address has about 28,000 ports for "
             "each server. The password file of the workload's user must be on the node.",
         .models = "an application without a pool, retries without backoff"},
    .example = {.target = "c1", .hold_ms = 3000},
    .tests = {.quick = "clients=4", .minimal = "clients=2"},
    .validate = validate,
    .fit_url = fit_url,
    .supported = supported,
    .prepare = storm_prepare,
    .inject = inject,
    .observe = observe,
    .undo = storm_undo,
    .settles_ms = settles_ms,
    .causes = causes,
};
