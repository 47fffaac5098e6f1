/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * An injection against an agent that answers in any order, with any error, and notifies at any
 * time. The functions of cluster.h are the test's own. The choices are random, with a fixed seed.
 */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/injection/injection.h"
#include "tests/support/suite.h"

enum { ROUNDS = 30000, MOVES = 12, POSTS_MAX = 32 };

struct post {
    const char *method;
    void (*done)(void *argument, enum status status, const json_t *result,
                 const struct error *error);
};

static struct topology_node nodes[] = {{.name = "n1", .roles = ROLE_DATABASE},
                                       {.name = "p1", .roles = ROLE_POWER}};
static const struct topology topology = {.node_count = 2, .nodes = nodes, .boot_ms = 600000};
static struct injector injector = {.topology = &topology};
static struct injection *injection;
static struct post posts[POSTS_MAX];
static size_t post_count;
static unsigned seed = 1;
static enum injection_state before;
static bool walked[INJECTION_STATES][INJECTION_EVENTS];

/* What went over the wire, independent of the state. */
static struct wire {
    bool sent, injected, undone, no_record;
} wire;

static size_t choose(size_t count)
{
    return (size_t) rand_r(&seed) % count;
}

/* ---- the agent ---- */

static json_t *reply_to(const char *method)
{
    if (strcmp(method, "node.permits") == 0)
        return choose(8) == 0
                   ? json_pack("{s:[{s:s, s:s}]}", "refusals", "message", "no", "hint", "")
                   : json_pack("{s:[]}", "refusals");
    if (strcmp(method, "fault.supported") == 0)
        return json_pack("{s:b, s:s, s:s}", "supported", choose(8) != 0, "reason", "", "hint", "");
    if (strcmp(method, "fault.inject") == 0) {
        wire.injected = true;
        return json_pack("{s:s, s:{}, s:{s:s, s:s, s:{}}, s:i, s:n, s:n}", "uid", "u", "record",
                         "effect", "state", "active", "text", "", "numbers", "f0_ns", 1, "f1_ns",
                         "silenced_ns");
    }
    json_t *reply = json_pack("{s:s, s:s, s:{}}", "state", "absent", "text", "", "numbers");
    if (strcmp(method, "fault.observe") == 0) {
        wire.injected |= injection->state == INJECTION_REBOOTING;
        json_object_set_new(reply, "record", json_pack("{s:i}", "begun_ns", 1));
        return reply;
    }
    wire.undone = true;
    json_object_set_new(reply, "undone_ns", json_integer(2));
    json_object_set_new(reply, "by", json_string("agent"));
    return reply;
}

static void answer(size_t index)
{
    static const enum status outcomes[] = {STATUS_OK,          STATUS_OK,      STATUS_OK,
                                           STATUS_UNREACHABLE, STATUS_TIMEOUT, STATUS_NOT_FOUND,
                                           STATUS_PROTOCOL};
    static struct error error = {.message = "it failed"};
    const struct post post = posts[index];

    posts[index] = posts[--post_count];
    error.code = outcomes[choose(countof(outcomes))];
    wire.no_record |= error.code == STATUS_NOT_FOUND && strcmp(post.method, "fault.undo") == 0;
    OWNED_JSON json_t *result = error.code == STATUS_OK ? reply_to(post.method) : NULL;
    post.done(injection, error.code, result, error.code == STATUS_OK ? NULL : &error);
}

static void notify(const char *uid)
{
    wire.undone |= wire.sent && strcmp(uid, "u") == 0;
    injection_notified(injection,
                       &(struct fault_undone_reply){.uid = uid, .by = "lease", .state = "absent"});
}

static void agent_acts(void)
{
    if (choose(10) == 0)
        notify(choose(2) == 0 ? "u" : "another");
    else if (choose(10) == 0 && post_count < POSTS_MAX / 2)
        injection_reconnected(injection);
    else if (post_count > 0)
        answer(choose(post_count));
}

/* ---- cluster.h ---- */

void cluster_post(struct cluster *, const char *, const char *method, json_t *params, int64_t,
                  void (*done)(void *argument, enum status status, const json_t *result,
                               const struct error *error),
                  void *argument)
{
    (void) argument;
    if (post_count == POSTS_MAX)
        ck_abort_msg("too many requests");
    wire.sent |= strcmp(method, "fault.inject") == 0;
    json_decref(params);
    posts[post_count++] = (struct post){method, done};
}

enum status cluster_wait(struct cluster *, bool (*done)(void *argument), void *argument,
                         int64_t deadline_ns, struct error *err)
{
    while (!done(argument)) {
        if (deadline_ns == INT64_MAX && post_count == 0)
            ck_abort_msg("it would wait forever in state %d", injection->state);
        if (deadline_ns != INT64_MAX && choose(3) == 0)
            return error_set(err, STATUS_TIMEOUT, "timed out");
        agent_acts();
    }
    return STATUS_OK;
}

enum status cluster_wait_connected(struct cluster *, const char *, int64_t, struct error *err)
{
    agent_acts();
    return choose(3) == 0 ? error_set(err, STATUS_UNREACHABLE, "not connected") : STATUS_OK;
}

bool cluster_connected(const struct cluster *, const char *)
{
    return choose(2) == 0;
}

enum status cluster_clock(const struct cluster *, const char *, int64_t *ret_offset_ns,
                          int64_t *ret_error_ns, struct error *)
{
    *ret_offset_ns = *ret_error_ns = 0;
    return STATUS_OK;
}

const char *cluster_run(const struct cluster *)
{
    return "r-1";
}

struct loop *cluster_loop(struct cluster *)
{
    static struct loop *loop;

    if (loop == NULL)
        ck_assert_int_eq(loop_new(&loop, NULL), STATUS_OK);
    return loop;
}

/* The next three keep the real cluster out of the program. */
const char *cluster_address(const struct cluster *, const char *node)
{
    ck_abort_msg("an injection needs no address, here of %s", node);
}

enum status cluster_call(struct cluster *, const char *node, const char *method, json_t *, int64_t,
                         json_t **, struct error *)
{
    ck_abort_msg("an injection only posts, here %s to %s", method, node);
}

enum status cluster_call_typed(struct arena *, struct cluster *cluster, const char *node,
                               const struct protocol_method *method, json_t *params,
                               int64_t timeout_ms, void *, struct error *err)
{
    return cluster_call(cluster, node, method->name, params, timeout_ms, NULL, err);
}

void cluster_call_all(struct cluster *, struct cluster_request *, size_t)
{
    ck_abort_msg("an injection only posts");
}

/* ---- the orchestrator ---- */

static void on_changed(struct injection *changed, enum injection_event event)
{
    walked[before][event] = true;
    before = changed->state;
}

/* Anything that a caller may do in this state. */
static void orchestrator_acts(void)
{
    const struct error ended = {.code = STATUS_ABORTED};

    if (injection->state == INJECTION_READY && choose(10) == 0)
        injection_fail(injection, ON_CANCEL, &ended);
    else if (injection->state == INJECTION_READY)
        injection_send(injection, 0, 0);
    else if (injection->state == INJECTION_ACTIVE && choose(2) == 0)
        injection_observe(injection, 1);
    else if (choose(3) == 0)
        injection_undo(injection);
}

static bool is_safe_by_the_wire(void)
{
    return !wire.sent || wire.undone || (wire.no_record && !wire.injected) ||
           (wire.injected && !injection->fault->holds);
}

static void play(const char *fault)
{
    OWNED_ARENA struct arena *arena = injector.arena = arena_new();
    struct error err = {0};

    wire = (struct wire){0};
    before = INJECTION_ASKING;
    injection = injection_new(&injector, fault_find(fault), "u", &nodes[0], json_object(), 100);
    injection->changed = on_changed;
    injection_ask(injection, choose(4) == 0);
    for (size_t moves = choose(MOVES) + 4; moves > 0; moves--)
        (choose(2) == 0 ? agent_acts : orchestrator_acts)();
    injection_end_reboot(injection);
    injection_undo(injection);
    bool undone = injection_await_undo(injection, &err) == STATUS_OK;
    if (undone && !is_safe_by_the_wire())
        ck_abort_msg("%s counts as undone in state %d", fault, injection->state);
    if (!undone && (err.code == STATUS_OK || !life_cycle_may_be_active(injection->state)))
        ck_abort_msg("%s: error %d in state %d", fault, err.code, injection->state);
    while (post_count > 0)
        agent_acts();
    if (!life_cycle_may_be_active(injection->state) && !is_safe_by_the_wire())
        ck_abort_msg("%s is forgotten in state %d", fault, injection->state);
}

START_TEST(a_fault_is_undone_or_reported_whatever_the_order_of_replies)
{
    static const char *const faults[] = {"process.freeze", "process.kill", "node.reboot",
                                         "node.crash"};
    OWNED_ARENA struct arena *arena = arena_new();

    injector.boots = boots_new(arena, NULL, &topology, NULL, NULL);
    for (size_t round = 0; round < ROUNDS; round++)
        play(faults[round % 4]);
    for (int state = 0; state < INJECTION_STATES; state++)
        for (int event = 0; event < INJECTION_EVENTS; event++)
            ck_assert_msg(walked[state][event] == life_cycle_allows(state, event),
                          "state %d never had event %d", state, event);
}
END_TEST

TEST_MAIN("injection", 60, NULL, NULL, a_fault_is_undone_or_reported_whatever_the_order_of_replies)
