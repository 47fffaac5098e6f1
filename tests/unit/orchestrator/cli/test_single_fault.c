/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * One fault on several nodes, without a scenario. The functions of cluster.h and command_fail() are
 * the test's own: an answer comes when it is waited for, and each can be replaced by a failure.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "faults/node/power_off.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/cli/single_fault.h"
#include "tests/support/suite.h"

enum { NODES = 2, POSTS_MAX = 16, HOLD_MS = 1 };

struct post {
    const char *node, *method;
    void (*done)(void *argument, enum status status, const json_t *result,
                 const struct error *error);
    void *argument;
};

static struct topology_node nodes[] = {{.name = "n1", .roles = ROLE_DATABASE},
                                       {.name = "n2", .roles = ROLE_DATABASE},
                                       {.name = "p1", .roles = ROLE_POWER}};
static const struct topology_node *targets[] = {&nodes[0], &nodes[1]};
static struct topology topology = {.node_count = 3, .nodes = nodes, .ha.manager = "observe"};
static const int64_t offsets_ns[NODES] = {INT64_C(7000000000), INT64_C(-3000000000)};

static struct post posts[POSTS_MAX];
static size_t post_count, answered;
static int64_t at_ns[NODES];
static char log_text[1024]; /* "inject n1, inject n2, undo n1, " */
static const char *failing_node, *failing_method, *interrupting_method;
static enum status failure = STATUS_FAILED;
static bool interrupted, shielded, everybody_idle, was_reset, reboots;
static int complaints, undos_while_booting;

/* ---- cluster.h and command.h ---- */

static size_t index_of(const char *node)
{
    return strcmp(node, "n1") == 0 ? 0 : 1;
}

static json_t *result_of(const char *method)
{
    const char *state = everybody_idle ? "absent" : "active";

    if (strcmp(method, "node.permits") == 0)
        return json_pack("{s:[]}", "refusals");
    if (strcmp(method, "units.watch") == 0)
        return json_pack("{s:[], s:[]}", "units", "started");
    if (strcmp(method, "fault.supported") == 0)
        return json_pack("{s:b, s:s, s:s}", "supported", true, "reason", "", "hint", "");
    if (strcmp(method, "fault.undo") == 0)
        return json_pack("{s:s, s:s, s:{}, s:i, s:s}", "state", "absent", "text", "gone", "numbers",
                         "undone_ns", 2, "by", "agent");
    if (strcmp(method, "fault.observe") == 0)
        return json_pack("{s:s, s:s, s:{}, s:{s:i}}", "state", state, "text", "", "numbers",
                         "record", "begun_ns", 1);
    ck_assert_str_eq(method, "fault.inject");
    return json_pack("{s:s, s:{}, s:{s:s, s:s, s:{}}, s:i, s:n, s:n}", "uid", "u", "record",
                     "effect", "state", state, "text", "", "numbers", "f0_ns", 1, "f1_ns",
                     "silenced_ns");
}

static enum status answer(const char *node, const char *method, json_t **ret_result,
                          struct error *err)
{
    interrupted |= interrupting_method != NULL && strcmp(method, interrupting_method) == 0;
    if (strcmp(method, "fault.inject") == 0 && reboots)
        was_reset = true;
    if (failing_node != NULL && strcmp(node, failing_node) == 0 &&
        strcmp(method, failing_method) == 0)
        return error_set(err, failure, "%s fails on %s", method, node);
    if (strcmp(method, "fault.undo") == 0 && undos_while_booting-- > 0)
        return error_set(err, STATUS_FAILED, "node n1 " POWER_OFF_SILENT);
    if (strcmp(method, reboots ? "fault.inject" : "fault.undo") == 0 && was_reset)
        return error_set(err, STATUS_UNREACHABLE, "the connection is lost");
    *ret_result = result_of(method);
    return STATUS_OK;
}

static void note(const char *method, const char *node)
{
    size_t length = strlen(log_text);

    if (strncmp(method, "fault.", 6) == 0 && strcmp(method, "fault.supported") != 0)
        snprintf(log_text + length, sizeof log_text - length, "%s %s, ", method + 6, node);
}

static enum status may_block(struct error *err)
{
    return interrupted && !shielded ? error_set(err, STATUS_ABORTED, "interrupted") : STATUS_OK;
}

const char *cluster_run(const struct cluster *)
{
    return "inject-1";
}

enum status cluster_clock(const struct cluster *, const char *node, int64_t *ret_offset_ns,
                          int64_t *ret_error_ns, struct error *)
{
    *ret_offset_ns = offsets_ns[index_of(node)];
    *ret_error_ns = 0;
    return STATUS_OK;
}

enum status cluster_call(struct cluster *, const char *node, const char *method, json_t *params,
                         int64_t, json_t **ret_result, struct error *err)
{
    enum status status = may_block(err);

    json_decref(params);
    if (status != STATUS_OK)
        return status;
    note(method, node);
    return answer(node, method, ret_result, err);
}

enum status cluster_call_typed(struct arena *arena, struct cluster *cluster, const char *node,
                               const struct protocol_method *method, json_t *params,
                               int64_t timeout_ms, void *ret_reply, struct error *err)
{
    OWNED_JSON json_t *result = NULL;

    TRY(cluster_call(cluster, node, method->name, params, timeout_ms, &result, err));
    *(const void **) ret_reply = protocol_reply(arena, method, result);
    return STATUS_OK;
}

void cluster_call_all(struct cluster *cluster, struct cluster_request *requests, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct cluster_request *request = &requests[i];

        request->status = cluster_call(cluster, request->node, request->method, request->params, 0,
                                       &request->result, &request->error);
    }
}

void cluster_post(struct cluster *, const char *node, const char *method, json_t *params, int64_t,
                  void (*done)(void *argument, enum status status, const json_t *result,
                               const struct error *error),
                  void *argument)
{
    if (answered == post_count)
        answered = post_count = 0;
    ck_assert_int_lt(post_count, POSTS_MAX);
    if (strcmp(method, "fault.inject") == 0)
        at_ns[index_of(node)] = json_number(params, "at_ns", 0);
    json_decref(params);
    posts[post_count++] = (struct post){node, method, done, argument};
}

/* Everything that was posted is answered in one turn, up to an interruption. */
enum status cluster_wait(struct cluster *, bool (*done)(void *argument), void *argument, int64_t,
                         struct error *err)
{
    enum status status = may_block(err);

    while (status == STATUS_OK && answered < post_count) {
        const struct post post = posts[answered++];
        OWNED_JSON json_t *result = NULL;
        struct error error = {0};

        note(post.method, post.node);
        enum status outcome = answer(post.node, post.method, &result, &error);
        post.done(post.argument, outcome, result, &error);
        status = may_block(err);
    }
    if (status != STATUS_OK)
        return status;
    return done(argument) ? STATUS_OK : error_set(err, STATUS_TIMEOUT, "the deadline passed");
}

enum status cluster_wait_connected(struct cluster *, const char *, int64_t, struct error *err)
{
    was_reset = false;
    return may_block(err);
}

struct loop *cluster_loop(struct cluster *)
{
    static struct loop *loop;

    if (loop == NULL)
        ck_assert_int_eq(loop_new(&loop, NULL), STATUS_OK);
    return loop;
}

bool cluster_connected(const struct cluster *, const char *node)
{
    return node != NULL && !(reboots && was_reset);
}

const char *cluster_address(const struct cluster *, const char *node)
{
    ck_abort_msg("a single fault runs no runbook, here for %s", node);
}

void cluster_shield(struct cluster *)
{
    shielded = true;
}

int command_fail(const struct error *)
{
    return ++complaints;
}

/* ---- tests ---- */

static struct single_fault single;

static enum status carry_out(const char *fault, size_t count, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = json_object();

    single = (struct single_fault){.arena = arena,
                                   .topology = &topology,
                                   .fault = fault_find(fault),
                                   .params = params,
                                   .nodes = {count, targets},
                                   .hold_ms = HOLD_MS};
    enum status status = single_fault_carry_out(&single, err);
    if (status == STATUS_OK)
        ck_assert_int_eq(single_fault_took_effect(&single), !everybody_idle);
    return status;
}

START_TEST(all_begin_at_one_instant)
{
    struct error err = {0};
    int64_t before_ns = clock_boot_ns();

    ck_assert_int_eq(carry_out("process.freeze", NODES, &err), STATUS_OK);
    ck_assert_int_eq(at_ns[0] - offsets_ns[0], at_ns[1] - offsets_ns[1]);
    ck_assert_int_gt(at_ns[0] - offsets_ns[0], before_ns);
    ck_assert_str_eq(log_text, "inject n1, inject n2, observe n1, observe n2, undo n1, undo n2, ");
    ck_assert(!single.unclean);
}
END_TEST

START_TEST(a_node_has_its_boot_time_to_return)
{
    struct error err = {0};

    topology.boot_ms = TOPOLOGY_BOOT_MS;
    undos_while_booting = 3;
    ck_assert_int_eq(carry_out("node.crash", 1, &err), STATUS_OK);
    ck_assert(!single.unclean);
    topology.boot_ms = 0;
    undos_while_booting = 3;
    ck_assert_int_eq(carry_out("node.crash", 1, &err), STATUS_OK);
    ck_assert(single.unclean);
}
END_TEST

START_TEST(the_undo_is_repeated_after_a_watchdog_reset)
{
    struct error err = {0};

    was_reset = true;
    ck_assert_int_eq(carry_out("process.freeze", 1, &err), STATUS_OK);
    ck_assert_str_eq(log_text, "inject n1, observe n1, undo n1, undo n1, ");
    ck_assert(!single.unclean);
}
END_TEST

START_TEST(one_alone_does_not_wait)
{
    struct error err = {0};

    ck_assert_int_eq(carry_out("process.freeze", 1, &err), STATUS_OK);
    ck_assert_int_eq(at_ns[0], 0);
    ck_assert_str_eq(log_text, "inject n1, observe n1, undo n1, ");
}
END_TEST

START_TEST(nothing_begins_when_one_cannot)
{
    struct error err = {0};

    failing_node = "n2";
    failing_method = "fault.supported";
    ck_assert_int_eq(carry_out("process.freeze", NODES, &err), STATUS_FAILED);
    ck_assert_str_eq(log_text, "");
    ck_assert(!single.begun);
}
END_TEST

START_TEST(one_that_fails_ends_all)
{
    struct error err = {0};

    failing_node = "n1";
    failing_method = "fault.inject";
    ck_assert_int_eq(carry_out("process.freeze", NODES, &err), STATUS_FAILED);
    ck_assert_str_eq(err.message, "fault.inject fails on n1");
    ck_assert_str_eq(log_text, "inject n1, inject n2, undo n1, undo n2, ");
    ck_assert_int_eq(complaints, 0);
}
END_TEST

/* The signal comes while both are being injected: what begins after it is undone, too. */
START_TEST(undone_after_what_is_on_its_way)
{
    struct error err = {0};

    interrupting_method = "fault.inject";
    ck_assert_int_eq(carry_out("process.freeze", NODES, &err), STATUS_ABORTED);
    ck_assert_str_eq(log_text, "inject n1, inject n2, undo n1, undo n2, ");
}
END_TEST

START_TEST(nothing_is_sent_after_a_signal)
{
    struct error err = {0};

    interrupting_method = "units.watch";
    ck_assert_int_eq(carry_out("process.freeze", 1, &err), STATUS_ABORTED);
    ck_assert_str_eq(log_text, "");
}
END_TEST

START_TEST(an_injected_fault_without_a_record_is_unclean)
{
    struct error err = {0};

    failing_node = "n1";
    failing_method = "fault.undo";
    failure = STATUS_NOT_FOUND;
    ck_assert_int_eq(carry_out("process.freeze", 1, &err), STATUS_OK);
    ck_assert(single.unclean);
}
END_TEST

START_TEST(the_next_boot_reports_a_reboot)
{
    struct error err = {0};

    reboots = true;
    ck_assert_msg(carry_out("node.reboot", 1, &err) == STATUS_OK, "%s", err.message);
    ck_assert_str_eq(log_text, "inject n1, observe n1, ");
    ck_assert(!single.unclean);
}
END_TEST

START_TEST(one_that_cannot_be_undone)
{
    struct error err = {0};

    failing_node = "n2";
    failing_method = "fault.undo";
    ck_assert_int_eq(carry_out("process.freeze", NODES, &err), STATUS_OK);
    ck_assert(single.unclean);
    ck_assert_int_eq(complaints, 1);
}
END_TEST

START_TEST(one_that_does_not_bite)
{
    struct error err = {0};

    everybody_idle = true;
    ck_assert_int_eq(carry_out("process.freeze", NODES, &err), STATUS_OK);
}
END_TEST

TEST_MAIN("single fault", 10, NULL, NULL, all_begin_at_one_instant,
          a_node_has_its_boot_time_to_return, the_undo_is_repeated_after_a_watchdog_reset,
          one_alone_does_not_wait, nothing_begins_when_one_cannot, one_that_fails_ends_all,
          undone_after_what_is_on_its_way, nothing_is_sent_after_a_signal,
          an_injected_fault_without_a_record_is_unclean, the_next_boot_reports_a_reboot,
          one_that_cannot_be_undone, one_that_does_not_bite)
