/* SPDX-License-Identifier: MIT */
/*
 * Virtual time, and the connections to the agents. All that is to happen waits in one queue, in the
 * order of its time. Instead of waiting, the loop's poll() moves the clock to its own next timer or
 * to the head of the queue. What is due then happens at the end of that turn of the loop.
 */
#include <check.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <time.h>

#include "lib/rpc/rpc.h"
#include "lib/rpc/tls.h"
#include "tests/support/runs/run_parts.h"
#include "tests/support/sim/sim_inside.h"

enum { START_S = 1000, EPOCH_S = 1767225600, TURNS_MAX = 2000000 };
enum { PROGRESS_MS = 1000 };

struct occurrence {
    struct occurrence *next;
    int64_t at_ns;
    void (*call)(void *argument);
    void *argument;
};

struct rpc {
    struct sim_agent *agent;
    const struct rpc_events *events;
    void *argument;
};

struct sim sim = {.now_ns = START_S * NS_PER_SECOND};
static struct occurrence *queue;
static const struct sim_rule no_rule;
static bool loop_polls, signaled, reply_is_usual;
static int turns;

void sim_fail(const char *format, ...)
{
    char text[1800];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (sim.forked != NULL)
        printf("SIM_RUN=%s: %s\n", sim.forked, text);
    fflush(NULL);
    if (sim.forked == NULL)
        ck_abort_msg("%s", text);
    _exit(1);
}

/* ---- JSON ---- */

json_t *sim_json(const char *format, ...)
{
    char text[2048];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    json_t *json = json_loads(text, 0, NULL);
    SIM_REQUIRE(json != NULL, "not JSON: %s", text);
    return json;
}

static bool includes(const json_t *json, const json_t *part)
{
    if (json_array_size(part) > 0 && json_array_size(part) == json_array_size(json)) {
        for (size_t i = 0; i < json_array_size(part); i++)
            if (!includes(json_array_get(json, i), json_array_get(part, i)))
                return false;
        return true;
    }
    if (!json_is_object(part))
        return json_equal(json, part);
    EACH_KEY (key, (struct values){part})
        if (!includes(json_object_get(json, key), json_object_get(part, key)))
            return false;
    return json_is_object(json);
}

bool sim_has(const json_t *json, const char *members)
{
    OWNED_JSON json_t *part = members != NULL ? sim_json("%s", members) : NULL;

    return part == NULL || includes(json, part);
}

/* ---- time ---- */

void sim_after(int64_t ms, void (*call)(void *argument), void *argument)
{
    struct occurrence *added = malloc(sizeof *added), **place = &queue;
    int64_t at_ns = sim.now_ns + ms * NS_PER_MS;

    SIM_REQUIRE(added != NULL, "out of memory");
    while (*place != NULL && (*place)->at_ns <= at_ns)
        place = &(*place)->next;
    *added = (struct occurrence){*place, at_ns, call, argument};
    *place = added;
}

static struct occurrence take_first(void)
{
    struct occurrence first = *queue;

    free(queue);
    queue = first.next;
    return first;
}

void sim_pass(int64_t ms)
{
    int64_t until_ns = sim.now_ns + ms * NS_PER_MS;

    while (queue != NULL && queue->at_ns <= until_ns) {
        struct occurrence due = take_first();

        sim.now_ns = MAX(sim.now_ns, due.at_ns);
        due.call(due.argument);
    }
    sim.now_ns = MAX(sim.now_ns, until_ns);
}

void sim_signal(int signal)
{
    signaled = true;
    raise(signal);
}

WRAPPED(clock_gettime);
int __wrap_clock_gettime(clockid_t clock, struct timespec *now)
{
    if (clock != CLOCK_BOOTTIME && clock != CLOCK_REALTIME)
        return __real_clock_gettime(clock, now);
    now->tv_sec = sim.now_ns / NS_PER_SECOND + (clock == CLOCK_REALTIME ? EPOCH_S : 0);
    now->tv_nsec = sim.now_ns % NS_PER_SECOND;
    return 0;
}

WRAPPED(time);
time_t __wrap_time(time_t *ret_now)
{
    time_t now = clock_wall_ns() / NS_PER_SECOND;

    if (ret_now != NULL)
        *ret_now = now;
    return now;
}

/* The loop's first descriptor is for signals. The others are of children, which take no time. */
WRAPPED(poll);
int __wrap_poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
    if (!loop_polls)
        return __real_poll(fds, count, timeout_ms);
    loop_polls = false;
    for (nfds_t i = 1; i < count && timeout_ms != 0; i++)
        if (sim_child_is_busy(fds[i].fd))
            __real_poll(&fds[i], 1, -1);
    int ready = signaled || count > 1 ? __real_poll(fds, count, 0) : 0;
    int64_t until_ns = deadline_in_ms(ready > 0 ? 1 : timeout_ms < 0 ? INT32_MAX : timeout_ms);

    signaled = false;
    if (timeout_ms != 0)
        sim.now_ns = MAX(sim.now_ns, queue != NULL ? MIN(until_ns, queue->at_ns) : until_ns);
    return ready;
}

WRAPPED(loop_turn);
enum status __wrap_loop_turn(struct loop *loop, int timeout_ms, struct error *err)
{
    SIM_REQUIRE(turns++ < TURNS_MAX, "the loop does not end");
    loop_polls = true;
    TRY(__real_loop_turn(loop, timeout_ms, err));
    sim_pass(0);
    return STATUS_OK;
}

/* ---- rules ---- */

struct sim_rule *sim_rule(const struct sim_rule *rule)
{
    for (struct sim_rule *place = sim.rules; place < sim.rules + SIM_RULES; place++)
        if (place->method == NULL) {
            *place = *rule;
            return place;
        }
    sim_fail("too many rules");
}

static bool matches(const struct sim_rule *rule, const struct sim_message *message)
{
    return rule->method != NULL && same(rule->method, message->method) &&
           (rule->node == NULL || same(rule->node, message->agent->name)) &&
           (rule->phase == NULL || same(rule->phase, sim.phase)) &&
           (rule->until_ns == 0 || sim.now_ns < rule->until_ns) &&
           sim_has(message->params, rule->params);
}

static void trace(const struct sim_message *message, char direction, const json_t *json)
{
    if (sim.trace == NULL)
        return;
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT | JSON_SORT_KEYS);
    fprintf(sim.trace, "%c %.3f %s %s %s %.*s\n", direction, (double) sim.now_ns / NS_PER_SECOND,
            sim.phase, message->agent->name, message->method, direction == '<' ? 2000 : INT32_MAX,
            text != NULL ? text : status_name(message->status));
}

/* Finds the message's rule. False if the test drops the message. */
static bool admit(struct sim_message *message)
{
    message->rule = &no_rule;
    message->connection = message->agent->connection;
    for (struct sim_rule *rule = sim.rules; rule < sim.rules + SIM_RULES; rule++) {
        if (!matches(rule, message) || ++rule->matches <= rule->skip ||
            (rule->times > 0 && rule->matches > rule->skip + rule->times))
            continue;
        message->rule = rule;
        if (rule->then != NULL)
            sim_after(rule->after_ms, rule->then, message->agent);
    }
    return sim.on_send == NULL || sim.on_send(message);
}

const struct sim_rule *sim_local(const char *method, json_t *params)
{
    struct sim_message message = {.agent = &sim.local, .method = method, .params = params};

    trace(&message, '>', params);
    admit(&message);
    json_decref(params);
    return message.rule;
}

/* ---- messages ---- */

static struct sim_message *new_message(struct sim_agent *agent, const char *method, json_t *params)
{
    struct sim_message *message = malloc(sizeof *message);

    SIM_REQUIRE(message != NULL, "out of memory");
    *message = (struct sim_message){.agent = agent, .method = method, .params = params};
    return message;
}

static void free_message(struct sim_message *message)
{
    json_decref(message->params);
    json_decref(message->reply);
    free(message);
}

static bool is_connected(const struct sim_message *message)
{
    const struct sim_agent *agent = message->agent;

    return agent->rpc != NULL && !agent->off && agent->connection == message->connection;
}

/* Takes `frame`. */
static void send_frame(const struct sim_message *message, json_t *frame)
{
    struct rpc *rpc = message->agent->rpc;

    if (is_connected(message))
        rpc->events->message(rpc->argument, rpc, frame);
    json_decref(frame);
}

static void finish_reply(struct sim_message *message)
{
    if (message->reply == NULL)
        message->reply = json_object();
    if (message->rule->reply != NULL) {
        OWNED_JSON json_t *members = sim_json("%s", message->rule->reply);

        json_object_update_recursive(message->reply, members);
    }
    run_complete_object(protocol_find(message->method)->reply(), message->reply);
    if (message->rule->edit != NULL)
        message->rule->edit(message);
}

void sim_deliver(struct sim_message *message)
{
    OWNED_JSON json_t *id = json_integer(message->id);

    if (message->status != STATUS_OK) {
        const char *text = message->error != NULL ? message->error : message->rule->error;
        struct error error = {0};

        error_set(&error, message->status, "%s", text != NULL ? text : "scripted");
        if (message->status == STATUS_DATABASE) /* a rule can give the SQLSTATE as its message */
            error_detail(&error, "%.5s", error.message);
        trace(message, '<', NULL);
        send_frame(message, rpc_error(id, RPC_CODE_FAILED, &error));
        return;
    }
    finish_reply(message);
    json_t *reply = message->reply;
    message->reply = NULL;
    trace(message, '<', reply);
    reply_is_usual = message->rule == &no_rule;
    if (message->is_job)
        send_frame(message, rpc_notification("job.done",
                                             json_pack("{s:O, s:o}", "job", id, "result", reply)));
    else
        send_frame(message, message->id == 0 ? rpc_notification(message->method, reply)
                                             : rpc_result(id, reply));
}

/* The many forked runs save the time to check replies that no rule has touched. */
WRAPPED(protocol_check_reply);
enum status __wrap_protocol_check_reply(const struct protocol_method *method, const json_t *json,
                                        bool strict, struct error *err)
{
    return sim.forked != NULL && reply_is_usual
               ? STATUS_OK
               : __real_protocol_check_reply(method, json, strict, err);
}

/* Work that takes time is a job, which reports its progress if the request has stall_ms. */
static void on_reply_due(void *argument)
{
    struct sim_message *message = argument;
    int64_t step_ms = MIN(message->work_ms, PROGRESS_MS);
    int id = (int) message->id;

    if (step_ms == 0) {
        if (is_connected(message) && !message->rule->lose)
            sim_deliver(message);
        free_message(message);
        return;
    }
    if (!message->is_job)
        send_frame(message, sim_json("{'id':%d, 'result':{'job':%d}}", id, id));
    else if (json_object_get(message->params, "stall_ms") != NULL)
        send_frame(message,
                   rpc_notification("job.progress", sim_json("{'job':%d, 'text':'copying'}", id)));
    message->is_job = true;
    message->work_ms -= step_ms;
    sim_after(step_ms, on_reply_due, message);
}

static void on_arrival(void *argument)
{
    struct sim_message *request = argument;

    request->status = request->rule->status;
    if (is_connected(request) && request->status == STATUS_OK)
        sim_serve(request);
    sim_after(SIM_WAY_MS + request->rule->delay_ms, on_reply_due, request);
}

void sim_notify(struct sim_agent *agent, const char *method, json_t *params)
{
    struct sim_message *message = new_message(agent, method, params);

    message->reply = json_incref(params);
    if (agent->rpc != NULL && admit(message))
        sim_after(2 * SIM_WAY_MS + message->rule->delay_ms, on_reply_due, message);
    else
        free_message(message);
}

/* A real agent would refuse a request that does not fit the protocol. */
WRAPPED(rpc_send);
enum status __wrap_rpc_send(struct rpc *rpc, json_t *frame, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct protocol_method *method = protocol_find(json_text(frame, "method", ""));
    json_t *params = json_incref(json_object_get(frame, "params"));
    const void *typed;

    SIM_REQUIRE(method != NULL, "unknown method %s", json_text(frame, "method", ""));
    if (sim.forked == NULL || method != &protocol_methods[METHOD_heartbeat])
        SIM_REQUIRE(protocol_read_request(arena, method, params, &typed, err) == STATUS_OK, "%s",
                    err->message);
    struct sim_message *request = new_message(rpc->agent, method->name, params);
    request->id = json_number(frame, "id", 0);
    json_decref(frame);
    trace(request, '>', params);
    /* A commit arrives last, since it may wait for what the other requests do. */
    if (admit(request))
        sim_after(SIM_WAY_MS + same(method->name, "postgres.quorum-wait"), on_arrival, request);
    else
        free_message(request);
    return STATUS_OK;
}

/* ---- connections ---- */

WRAPPED(tls_context);
enum status __wrap_tls_context(enum tls_role, const struct tls_files *, SSL_CTX **ret_context,
                               struct error *)
{
    *ret_context = NULL;
    return STATUS_OK;
}

WRAPPED(rpc_dial);
enum status __wrap_rpc_dial(const char *, int, int *ret_fd, struct error *)
{
    *ret_fd = -1;
    return STATUS_OK;
}

static void on_handshake(void *argument)
{
    struct rpc *rpc = argument;

    if (rpc->agent->rpc == rpc)
        rpc->events->ready(rpc->argument, rpc);
}

WRAPPED(rpc_new);
enum status __wrap_rpc_new(struct loop *, SSL_CTX *, int, bool, const char *peer_name, int64_t,
                           const struct rpc_events *events, void *argument, struct rpc **ret_rpc,
                           struct error *err)
{
    struct sim_agent *agent = sim_agent(peer_name);

    if (agent->off)
        return error_set(err, STATUS_UNREACHABLE, "no route to host");
    *ret_rpc = agent->rpc = arena_alloc(sim.arena, sizeof *agent->rpc);
    *agent->rpc = (struct rpc){agent, events, argument};
    agent->connection++;
    sim_after(SIM_WAY_MS, on_handshake, agent->rpc);
    return STATUS_OK;
}

WRAPPED(rpc_free);
void __wrap_rpc_free(struct rpc *rpc)
{
    if (rpc != NULL)
        rpc->agent->rpc = NULL;
}

void sim_disconnect(void *agent)
{
    static const struct error reset = {.code = STATUS_UNREACHABLE, .message = "connection reset"};
    struct rpc *rpc = ((struct sim_agent *) agent)->rpc;

    if (rpc != NULL)
        rpc->events->closed(rpc->argument, rpc, &reset);
}

void sim_abandon_connections(void)
{
    EACH_AGENT(agent)
    agent->rpc = NULL;
}

/* ---- the cluster ---- */

struct sim_agent *sim_agent(const char *name)
{
    EACH_AGENT(agent)
    if (same(agent->name, name))
        return agent;
    sim_fail("there is no node %s", name);
}

json_int_t sim_clock(const struct sim_agent *agent)
{
    return sim.now_ns + (agent - sim.agents + 1) * 100000 * NS_PER_SECOND;
}

void sim_begin(const struct topology *topology)
{
    sim_end();
    SIM_REQUIRE(topology->node_count < SIM_AGENTS, "too many nodes");
    sim.arena = arena_new();
    sim.topology = topology;
    for (size_t i = 0; i < topology->node_count; i++)
        sim.agents[i].name = topology->nodes[i].name;
    model_healthy();
}

void sim_end(void)
{
    while (queue != NULL) {
        struct occurrence left = take_first();

        if (left.call == on_arrival || left.call == on_reply_due)
            free_message(left.argument);
    }
    if (sim.trace != NULL)
        fclose(sim.trace);
    sim_load_reset();
    arena_free(sim.arena);
    turns = 0;
    sim = (struct sim){.now_ns = START_S * NS_PER_SECOND,
                       .phase = "",
                       .local.name = "local",
                       .forked = sim.forked};
}
