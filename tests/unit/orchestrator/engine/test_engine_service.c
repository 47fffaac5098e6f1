/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Simulated runs: a stress that stops the commits, the wait for normal service, promised logins. */
#include <stdcountof.h>

#include "tests/support/sim/sim_run.h"

#define PROMISE(more) "promise: { durability: quorum, failover: 10s, " more " }\n"
#define SERVICE PROMISE("service: { rate: 80%, within: 20s }")
#define STORM(more)                                                                                \
    "method: [{ fault: postgres.connect-storm, target: client, for: 4s, " more " }]\n"
#define HELD STORM("hold-outage: promise + 5s, expect: { failover: no }")
#define LOGINS STORM("with: { rate: '1 x promised_logins, or 70/s', clients: 40 }")
#define SERVED(state, rate)                                                                        \
    "{'state':'" state "', 'numbers':{'started':9, 'done':9, 'connections_per_second':" rate "}}"

static void stop_commits(void *)
{
    sim.stalled = true;
}

static void resume_commits(void *)
{
    sim.stalled = false;
}

static void prepare_stall(const char *scenario)
{
    sim_prepare("promise: { durability: quorum, failover: 10s }\n", scenario);
    SIM_RULE(.method = "fault.inject", .then = stop_commits, .after_ms = 3000);
    SIM_RULE(.method = "fault.undo", .then = resume_commits, .after_ms = 100);
}

START_TEST(the_undo_does_not_save_the_promise)
{
    prepare_stall(HELD);
    /* The model records no failed attempts. */
    ASSERT_RUN(EXIT_INCONCLUSIVE, "write outage more than 15 s");
    ASSERT_ABOUT(ms_between("fault.injected", "fault.undo"), 17500);
    ASSERT_SENT(1, "fault.inject", "{'params':{'hold_ms':19000}}");
    prepare_stall(STORM("expect: { failover: no }"));
    ASSERT_PASSES();
}
END_TEST

START_TEST(a_tight_policy_matters_only_if_commits_stop)
{
    for (int stop = 0; stop < 2; stop++) {
        sim_prepare("promise: { durability: quorum, failover: 10s }\n", HELD);
        SIM_RULE(.method = "node.permits", .node = "c1", .skip = 1,
                 .reply = "{'refusals':[{'fault':0, 'message':'too long', 'hint':''}]}");
        SIM_RULE(.method = stop ? "fault.inject" : NULL, .then = stop_commits, .after_ms = 100);
        SIM_RULE(.method = "fault.undo", .then = resume_commits, .after_ms = 100);
        ASSERT_RUN(stop ? EXIT_INCONCLUSIVE : EXIT_PASS,
                   stop ? "policy must allow the sum" : "passed");
        ASSERT_SENT(1, "fault.inject", "{'params':{'hold_ms':4000}}");
    }
}
END_TEST

START_TEST(a_stress_ends_when_commits_flow)
{
    sim_prepare("", HELD);
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("fault.injected", "fault.undo"), 3900);
    prepare_stall(HELD);
    SIM_RULE(.method = "fault.inject", .then = resume_commits, .after_ms = 8000);
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("fault.injected", "fault.undo"), 7900);
}
END_TEST

START_TEST(only_a_promise_prolongs_the_load)
{
    sim_prepare("", SHORT_FAULT);
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("calm.end", "load.end"), 0);
    sim_prepare(SERVICE, SHORT_FAULT);
    ASSERT_RUN(EXIT_PASS, "80% of the commit rate returned after 0.");
    ASSERT_ABOUT(ms_between("fault.undone", "load.end"), 10400);
}
END_TEST

static void change_pace(void *)
{
    sim.slowed = !sim.slowed;
}

START_TEST(a_certification_waits_only_for_a_service_that_was_poor)
{
    for (int poor = 0; poor < 2; poor++) {
        sim_prepare("", SHORT_FAULT);
        sim_run.options.certifying = true;
        SIM_RULE(.method = poor ? "fault.inject" : NULL, .then = change_pace, .after_ms = 100);
        SIM_RULE(.method = poor ? "fault.undo" : NULL, .then = change_pace, .after_ms = 3000);
        ASSERT_PASSES();
        if (poor)
            ck_assert_int_ge(ms_between("fault.undone", "load.end"), 12000);
        else
            ASSERT_ABOUT(ms_between("calm.end", "load.end"), 0);
    }
}
END_TEST

static void answer_at_once(void *)
{
    sim.late_ms = 0;
}

/* The evaluation compares with all the time before the fault, and so must the wait. */
START_TEST(a_slow_start_does_not_end_the_wait_early)
{
    sim_prepare(SERVICE, "method: [{ pause: 20s }, " FREEZE_STANDBY("for: 1s") "]\n");
    sim.slowed = true;
    SIM_RULE(.method = "load.start", .then = change_pace, .after_ms = 2000);
    SIM_RULE(.method = "fault.inject", .then = change_pace, .after_ms = 100);
    SIM_RULE(.method = "fault.undo", .then = change_pace, .after_ms = 14000);
    ASSERT_RUN(EXIT_PASS, "80% of the commit rate returned after");
}
END_TEST

START_TEST(a_promise_is_tried_before_the_fault)
{
    sim_prepare(SERVICE, SHORT_FAULT);
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("load.start", "fault.inject"), 1200);
    sim_prepare(PROMISE("service: { p99: 1ms, within: 5s }"), SHORT_FAULT);
    sim.late_ms = 2;
    SIM_RULE(.method = "fault.inject", .then = answer_at_once, .after_ms = 1);
    ASSERT_RUN(EXIT_FAIL, "a p99 of 1 ms was missed before any fault");
    ASSERT_EVENTS(1, "fault.injected", "{}");
    ck_assert_int_ge(ms_between("load.start", "fault.inject"), 15000);
}
END_TEST

static void answer_slowly(void *)
{
    sim.late_ms = 566;
}

START_TEST(a_run_without_a_fault_judges_the_promise)
{
    for (int late = 0; late < 2; late++) {
        sim_prepare(PROMISE("service: { p99: 250ms, within: 5s }"), "method: [{ pause: 3s }]\n");
        SIM_RULE(.method = late ? "load.start" : NULL, .then = answer_slowly, .after_ms = 1000);
        ASSERT_RUN(late ? EXIT_FAIL : EXIT_PASS,
                   late ? "a p99 of 250 ms was missed without any fault: it was 567 ms"
                        : "a p99 of 250 ms was met without a fault");
    }
}
END_TEST

/* Ten normal seconds end the wait for the promised service. */
START_TEST(a_fault_is_not_blamed_for_service_that_was_poor_before)
{
    for (int poor = 0; poor < 2; poor++) {
        sim_prepare(PROMISE("service: { p99: 250ms, within: 30s }"), SHORT_FAULT);
        sim.late_ms = poor ? 566 : 0;
        SIM_RULE(.method = "load.start", .then = answer_at_once, .after_ms = 20000 * poor + 1);
        SIM_RULE(.method = "fault.inject", .then = answer_slowly, .after_ms = 1);
        ASSERT_RUN(EXIT_FAIL,
                   poor ? "250 ms was missed before any fault" : "250 ms did not return");
    }
}
END_TEST

START_TEST(more_logins_do_not_prolong_a_healthy_run)
{
    sim_prepare("", SHORT_FAULT);
    ASSERT_PASSES();
    ASSERT_SENT(1, "load.pace", "{'params':{'interval_ms':50}}");
    ASSERT_SENT(1, "load.pace", "{'params':{'interval_ms':0}}");
    ASSERT_ABOUT(ms_between("recovered", "calm.end"), 2900);
}
END_TEST

START_TEST(a_read_endpoint_has_readers_in_every_run)
{
    sim_prepare("", SHORT_FAULT);
    ASSERT_PASSES();
    ASSERT_EVENTS(0, "readers.start", "{}");
    sim_prepare("read-endpoint: { address: 10.0.0.9, port: 5001 }\n", SHORT_FAULT);
    ASSERT_RUN(EXIT_PASS, "no outage of the read endpoint");
}
END_TEST

static void answer_late(void *unused)
{
    sim.late_ms = 110;
    sim_after(600, answer_at_once, unused);
}

/* A p99 just over the limit does not say that only a few writes were late. */
START_TEST(two_slow_seconds_prolong_the_wait)
{
    sim_prepare(PROMISE("service: { p99: 100ms, within: 20s }"), SHORT_FAULT);
    SIM_RULE(.method = "fault.inject", .then = answer_late, .after_ms = 3000);
    SIM_RULE(.method = "fault.undo", .then = answer_late, .after_ms = 5000);
    ASSERT_RUN(EXIT_PASS, "a p99 of 100 ms returned after 5.");
}
END_TEST

/* The examination and the undo are Ordeal's own load on the cluster. */
START_TEST(the_measurement_ends_before_a_rebuilt_member_is_examined)
{
    sim_prepare(SERVICE, "method: [{ fault: node.erase, target: n2 }]\n");
    ASSERT_PASSES();
    ck_assert_int_lt(json_number(sim_event("load.end", NULL), "seq", INT64_MAX),
                     json_number(sim_event("member.examined", NULL), "seq", 0));
}
END_TEST

static void stop_logins(void *)
{
    sim.no_logins = true;
}

START_TEST(logins_that_fail_prolong_a_stress)
{
    static const char *const scenarios[] = {
        HELD, HELD "checks: { failover-time: { new-connections: reported } }\n"};

    for (size_t reported = 0; reported < 2; reported++) {
        sim_prepare("promise: { durability: quorum, failover: 10s }\n", scenarios[reported]);
        SIM_RULE(.method = "fault.inject", .then = stop_logins, .after_ms = 100);
        ASSERT_PASSES(); /* the model has no such probe in its ledger */
        ASSERT_ABOUT(ms_between("fault.injected", "fault.undo"), reported ? 3900 : 15100);
    }
}
END_TEST

START_TEST(the_stated_load_must_return_too)
{
    sim_prepare(SERVICE WITH_LOAD, SHORT_FAULT);
    ASSERT_RUN(EXIT_PASS, "the stated load took");
    sim_prepare(SERVICE WITH_LOAD, SHORT_FAULT);
    SIM_RULE(.method = "postgres.backlog", .phase = "recovery", .node = "n1",
             .reply = "{'server':{'lsn':'0/4000000'}}");
    ASSERT_RUN(EXIT_FAIL, "the stated load reached only 0.0 of");
}
END_TEST

START_TEST(only_a_promised_login_rate_can_fail)
{
    static const struct {
        const char *topology, *observed;
        int exit_code;
        const char *words, *sent;
    } cases[] = {
        {PROMISE("logins: 200/s"), SERVED("active", "62.0"), EXIT_FAIL,
         "served 62 of the promised 200 logins/s", "{'params':{'rate':200.0}}"},
        {PROMISE("logins: 60/s"), SERVED("active", "59.0"), EXIT_PASS,
         "served the promised 60 logins/s", "{'params':{'rate':60.0}}"},
        {PROMISE("logins: 200/s"), SERVED("partial", "62.0"), EXIT_INCONCLUSIVE,
         "client could not offer", NULL},
        {"", SERVED("active", "20.0"), EXIT_PASS, "passed", "{'params':{'rate':70.0}}"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        sim_prepare(cases[i].topology, LOGINS);
        SIM_RULE(.method = "fault.observe", .reply = cases[i].observed);
        ASSERT_RUN(cases[i].exit_code, cases[i].words);
        ASSERT_EVENTS(1, "fault.inject", cases[i].sent);
    }
}
END_TEST

TEST_MAIN("service", 60, NULL, sim_remove, the_undo_does_not_save_the_promise,
          a_tight_policy_matters_only_if_commits_stop, a_stress_ends_when_commits_flow,
          only_a_promise_prolongs_the_load, a_certification_waits_only_for_a_service_that_was_poor,
          a_slow_start_does_not_end_the_wait_early, a_promise_is_tried_before_the_fault,
          two_slow_seconds_prolong_the_wait,
          the_measurement_ends_before_a_rebuilt_member_is_examined,
          logins_that_fail_prolong_a_stress, the_stated_load_must_return_too,
          only_a_promised_login_rate_can_fail, a_run_without_a_fault_judges_the_promise,
          a_fault_is_not_blamed_for_service_that_was_poor_before,
          more_logins_do_not_prolong_a_healthy_run, a_read_endpoint_has_readers_in_every_run)
