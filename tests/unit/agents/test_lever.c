/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The lever and the policy on a real agent that holds a real fault: what is undone, how soon, what
 * is refused from then on, and what remains possible.
 */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/core/guardian_client.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { LEASE_MS = 30000, HOLD_MS = 60000, BOUND_MS = 1000, PATIENCE_MS = 10000 };

static struct throwaway server;
static struct agent_peer *peer;

static void open_session(bool production)
{
    json_t *params = agent_session("run-1", LEASE_MS, server.data);

    if (production)
        json_object_set_new(params, "production", json_true());
    json_decref(agent_call(peer, "session.open", params));
}

static void setup(void)
{
    throwaway_start(&server);
    agent_fixture_start();
    peer = agent_peer_new("control");
    open_session(false);
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    throwaway_stop(&server);
}

static void come_back(bool production)
{
    agent_peer_free(peer);
    peer = agent_peer_new("control");
    open_session(production);
}

/* --- a fault --------------------------------------------------------------------------------- */

static json_t *order(const char *uid)
{
    return json_pack("{s:s, s:s, s:s, s:{s:s}, s:i}", "run", "run-1", "uid", uid, "fault",
                     "process.freeze", "params", "process", "everything", "hold_ms", HOLD_MS);
}

static size_t stopped(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes list = {0};
    struct error err;
    size_t count = 0;

    ck_assert_int_eq(pg_processes_list(arena, server.data, &list, &err), STATUS_OK);
    for (size_t i = 0; i < list.count; i++)
        count += process_state(list.items[i].id) == 'T';
    return count;
}

static void freeze(const char *uid)
{
    json_decref(agent_call(peer, "fault.inject", order(uid)));
    ck_assert_uint_gt(stopped(), 3);
}

/* From now until the last process runs, which the kernel says. */
static void expect_thawed(const char *what, int64_t since_ns)
{
    while (stopped() > 0) {
        ck_assert_msg(clock_boot_ns() - since_ns < BOUND_MS * NS_PER_MS,
                      "%s: still frozen after %d ms\n%s", what, BOUND_MS, agent_fixture_log());
        poll(NULL, 0, 1);
    }
    printf("table: %s: thawed after %.1f ms\n", what,
           (double) (clock_boot_ns() - since_ns) / NS_PER_MS);
}

static bool has_file(const char *name)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s", agent_fixture_state(), name);
    return access(path, F_OK) == 0;
}

static void remove_file(const char *name)
{
    char path[256];

    snprintf(path, sizeof path, "%s/%s", agent_fixture_state(), name);
    ck_assert_int_eq(unlink(path), 0);
}

static void expect_refused(const char *method, json_t *params, const char *text)
{
    const char *refusal = agent_refusal(peer, method, params);

    ck_assert_msg(strncmp(refusal, "refused: ", 9) == 0 && strstr(refusal, text) != NULL, "%s: %s",
                  method, refusal);
}

/* --- the file -------------------------------------------------------------------------------- */

START_TEST(the_file_undoes_and_tells)
{
    freeze("f-1");
    int64_t since_ns = clock_boot_ns();
    agent_fixture_put("halt", "disk alarm\nby jane@ops1\n");
    expect_thawed("lever file", since_ns);
    const json_t *halted = agent_notification(peer, "node.halted");
    ck_assert_str_eq(json_text(halted, "reason", ""), "disk alarm");
    ck_assert_str_eq(json_text(halted, "by", ""), "jane@ops1");
    const json_t *undone = agent_notification(peer, "fault.undone");
    ck_assert_str_eq(json_text(undone, "by", ""), "lever");
    ck_assert_str_eq(json_text(undone, "state", ""), "absent");
    OWNED_JSON json_t *beat = agent_call(peer, "heartbeat", json_pack("{s:s}", "run", "run-1"));
    ck_assert_str_eq(json_text(json_object_get(beat, "halted"), "reason", ""), "disk alarm");
    expect_refused(
        "fault.inject", order("f-2"),
        "the emergency stop is active on this node, set by jane@ops1 at 20"); /* and the year goes
                                                                                 on */
    remove_file("halt");
    freeze("f-3");
}
END_TEST

/* Whoever touches it says neither why nor who. */
START_TEST(an_empty_file_is_enough)
{
    freeze("f-1");
    int64_t since_ns = clock_boot_ns();
    agent_fixture_put("halt", "");
    expect_thawed("empty lever file", since_ns);
    const json_t *halted = agent_notification(peer, "node.halted");
    ck_assert_str_eq(json_text(halted, "reason", "?"), "");
    ck_assert_str_eq(json_text(halted, "by", ""), "root");
}
END_TEST

START_TEST(no_agent_is_needed)
{
    pid_t agent = agent_fixture_agent(0);

    freeze("f-1");
    ck_assert_int_eq(kill(agent, SIGSTOP), 0);
    int64_t since_ns = clock_boot_ns();
    agent_fixture_put("halt", "");
    expect_thawed("lever file, agent stopped", since_ns);
    ck_assert_int_eq(kill(agent, SIGCONT), 0);
}
END_TEST

START_TEST(the_agent_dies_while_it_is_pulled)
{
    pid_t agent = agent_fixture_agent(0);

    freeze("f-1");
    int64_t since_ns = clock_boot_ns();
    ck_assert_int_eq(kill(agent, SIGKILL), 0);
    agent_fixture_put("halt", "");
    expect_thawed("lever file, agent killed", since_ns);
    agent_fixture_agent(agent);
    come_back(false);
    expect_refused("fault.inject", order("f-2"),
                   "the emergency stop is active on this node, set by root");
}
END_TEST

/* The next guardian undoes first, and begins nothing new. */
START_TEST(the_guardian_dies_while_it_is_pulled)
{
    freeze("f-1");
    ck_assert_int_eq(kill(agent_fixture_guardian(), SIGKILL), 0);
    agent_fixture_put("halt", "");
    agent_fixture_restart();
    come_back(false);
    ck_assert_uint_eq(stopped(), 0);
    expect_refused("fault.inject", order("f-2"),
                   "the emergency stop is active on this node, set by root");
    remove_file("halt");
    freeze("f-3");
}
END_TEST

/* An injector that was let in before the lever was pulled comes too late at the guardian. */
START_TEST(the_guardian_refuses_by_itself)
{
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    static const char record[] = "{\"uid\":\"f-1\",\"run\":\"r\",\"fault\":\"t\"}";
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);
    char request[64];
    struct error err = {0};

    snprintf(request, sizeof request, "open f-1 1000 %zu", sizeof record - 1);
    ck_assert_int_eq(guardian_connect(agent_fixture_state(), deadline_ns, &guardian, &err),
                     STATUS_OK);
    agent_fixture_put("halt", "");
    ck_assert_int_eq(guardian_ask(&guardian, request, record, deadline_ns, NULL, &err),
                     STATUS_REFUSED);
    ck_assert_str_eq(err.message, "guardian: the emergency stop is active on this node");
    remove_file("halt");
    ck_assert_msg(guardian_ask(&guardian, request, record, deadline_ns, NULL, &err) == STATUS_OK,
                  "%s", err.message);
    /* or it would take us for an injector that left, and kill us */
    ck_assert_int_eq(guardian_ask(&guardian, "close f-1 absent", NULL, deadline_ns, NULL, &err),
                     STATUS_OK);
}
END_TEST

/* --- the command ----------------------------------------------------------------------------- */

/* Beside the run that has the session. */
START_TEST(an_order_undoes_and_answers)
{
    struct agent_peer *other = agent_peer_new("control");

    freeze("f-1");
    int64_t since_ns = clock_boot_ns();
    OWNED_JSON json_t *halted =
        agent_call(other, "node.halt", json_pack("{s:s, s:s}", "reason", "one\ntwo", "by", "me"));
    ck_assert_uint_eq(stopped(), 0);
    ck_assert_int_lt(clock_boot_ns() - since_ns, BOUND_MS * NS_PER_MS);
    const json_t *undone = json_object_get(halted, "undone");
    ck_assert_uint_eq(json_array_size(undone), 1);
    ck_assert_str_eq(json_string_value(json_array_get(undone, 0)), "f-1");
    const char *refusal = agent_refusal(peer, "fault.inject", order("f-2"));
    ck_assert_msg(strstr(refusal, "set by me at 20") != NULL, "%s", refusal);
    ck_assert_msg(strstr(refusal, ": one two") != NULL, "%s", refusal);
    OWNED_JSON json_t *resumed = agent_call(other, "node.resume", NULL);
    ck_assert_str_eq(json_text(json_object_get(resumed, "was"), "by", ""), "me");
    ck_assert(!has_file("halt"));
    freeze("f-3");
    OWNED_JSON json_t *again = agent_call(other, "node.resume", NULL);
    ck_assert(json_is_null(json_object_get(again, "was")));
    agent_peer_free(other);
}
END_TEST

/* A run ends as soon as it hears of the stop, which may be before the stop is confirmed. */
START_TEST(an_order_outlives_the_run)
{
    struct agent_peer *other = agent_peer_new("control");

    ck_assert_int_eq(kill(agent_fixture_guardian(), SIGSTOP), 0); /* the order waits for it */
    agent_post(other, "node.halt", NULL);
    json_decref(agent_call(other, "fault.list", NULL));
    json_decref(agent_call(peer, "session.close", json_pack("{s:s}", "run", "run-1")));
    ck_assert_int_eq(kill(agent_fixture_guardian(), SIGCONT), 0);
    ck_assert_ptr_nonnull(json_object_get(agent_notification(other, "job.done"), "result"));
    ck_assert(has_file("halt"));
    agent_peer_free(other);
}
END_TEST

/* The recovery of a run must go on: it looks, undoes and brings PostgreSQL back. */
START_TEST(service_comes_back_on_a_halted_node)
{
    OWNED_PG PGconn *admin = throwaway_connect(&server);

    PQclear(PQexec(admin, "CREATE ROLE ordeal_admin SUPERUSER LOGIN"));
    agent_fixture_put("halt", "");
    json_decref(agent_call(peer, "postgres.stop",
                           json_pack("{s:s, s:s}", "run", "run-1", "mode", "immediate")));
    json_decref(agent_call(peer, "postgres.start", json_pack("{s:s}", "run", "run-1")));
    json_decref(agent_call(peer, "recover", NULL));
    json_decref(agent_call(peer, "file.list", json_pack("{s:s}", "run", "run-1")));
    expect_refused("load.prepare", json_pack("{s:s, s:b}", "run", "run-1", "drop", 0),
                   "the emergency stop is active");
    expect_refused("postgres.pages", json_pack("{s:s}", "run", "run-1"),
                   "the emergency stop is active");
}
END_TEST

/* --- the policy ------------------------------------------------------------------------------ */

START_TEST(the_policy_counts_at_once)
{
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\ntarget: yes\nfaults: [network.*]\n");
    expect_refused("fault.inject", order("f-1"), "does not allow process.freeze");
    OWNED_JSON json_t *supported = agent_call(
        peer, "fault.supported",
        json_pack("{s:s, s:{s:s}}", "fault", "process.freeze", "params", "process", "everything"));
    ck_assert(!json_flag(supported, "supported", true)); /* so that an optional step is skipped */
    ck_assert_str_eq(json_text(supported, "reason", ""),
                     "the policy of this node does not allow process.freeze");
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\ntarget: yes\nlongest: 59s\n");
    expect_refused("fault.inject", order("f-2"), "for 1m, but this node allows at most 59s");
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\ntarget: yes\nproduction: yes\n");
    expect_refused("fault.inject", order("f-3"), "this is a production node");
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\ntarget: yes\n");
    freeze("f-4");
    agent_fixture_put("policy.yaml", "nonsense: yes\n");
    expect_refused("postgres.stop", json_pack("{s:s, s:s}", "run", "run-1", "mode", "fast"),
                   "only undoing faults is allowed: ");
    json_decref(
        agent_call(peer, "fault.undo", json_pack("{s:s, s:s}", "run", "run-1", "uid", "f-4")));
    remove_file("policy.yaml");
    expect_refused("fault.inject", order("f-5"), "policy.yaml does not exist");
}
END_TEST

START_TEST(the_second_key_is_the_runs)
{
    agent_fixture_put("policy.yaml", "schema: ordeal/policy-1\ntarget: yes\nproduction: yes\n");
    json_decref(agent_call(peer, "session.close", json_pack("{s:s}", "run", "run-1")));
    open_session(true);
    freeze("f-1");
}
END_TEST

static const char *first_refusal(json_t *faults)
{
    static char text[1100];
    OWNED_JSON json_t *answer =
        agent_call(peer, "node.permits", json_pack("{s:s, s:o}", "run", "run-1", "faults", faults));
    const json_t *refusals = json_object_get(answer, "refusals");
    const json_t *first = json_array_get(refusals, 0);

    snprintf(text, sizeof text, "%zu %d %s", json_array_size(refusals),
             (int) json_number(first, "fault", -1), json_text(first, "message", ""));
    return text;
}

static json_t *power(const char *fault)
{
    return json_pack("{s:s, s:{s:s}, s:i}", "fault", fault, "params", "node", "n1", "hold_ms",
                     1000);
}

/* What a run asks before it changes anything. */
START_TEST(a_node_says_before_what_it_refuses)
{
    json_t *freeze_long =
        json_pack("{s:s, s:{}, s:i}", "fault", "process.freeze", "params", "hold_ms", 3600001);

    ck_assert_str_eq(first_refusal(json_pack("[o]", power("node.power-loss"))), "0 -1 ");
    ck_assert_str_eq(
        first_refusal(json_pack("[o, o]", power("node.power-loss"), freeze_long)),
        "1 1 process.freeze is requested for 3600.001s, but this node allows at most 1h");
    agent_fixture_put("policy.yaml",
                      "schema: ordeal/policy-1\ntarget: yes\nprotected: [/srv/archive]\n");
    ck_assert_str_eq(
        first_refusal(json_pack("[o, o]", power("node.crash"), power("node.power-loss"))),
        "1 1 node.power-loss affects /, but /srv/archive is protected");
    agent_fixture_put("halt", "why");
    const char *refusal = first_refusal(json_pack("[o]", power("node.crash")));
    ck_assert_msg(strncmp(refusal,
                          "1 -1 the emergency stop is active on this node, set by root at ",
                          38) == 0,
                  "%s", refusal);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {the_file_undoes_and_tells,
                                  an_empty_file_is_enough,
                                  no_agent_is_needed,
                                  the_agent_dies_while_it_is_pulled,
                                  the_guardian_dies_while_it_is_pulled,
                                  the_guardian_refuses_by_itself,
                                  an_order_outlives_the_run,
                                  an_order_undoes_and_answers,
                                  service_comes_back_on_a_halted_node,
                                  the_policy_counts_at_once,
                                  the_second_key_is_the_runs,
                                  a_node_says_before_what_it_refuses};
    const char *why = throwaway_isolate();

    return run_suite_unless(why, "lever", 60, setup, teardown, tests, countof(tests));
}
