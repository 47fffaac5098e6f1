/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Every fault of a simulated run is undone or reported, and an early end injects no more. */
#include "tests/support/sim/sim_run.h"

#define LONG_FAULT "method: [" FREEZE_STANDBY("for: 60s") "]\n"
#define TWO_FAULTS "method: [" FREEZE_STANDBY("for: 1s") ", " KILL_PRIMARY "]\n"
#define REBOOT "method: [{ fault: node.reboot, target: n3 }]\n"

/* ---- injections that go wrong ---- */

START_TEST(a_failed_injection_is_undone)
{
    sim_prepare("", "method: [" FREEZE_STANDBY("for: 90s") "]\n");
    SIM_RULE(.method = "fault.inject", .lose = true);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not injected");
    ASSERT_ABOUT(ms_between("fault.failed", "fault.undone"), 0);
    ASSERT_SENT(1, "fault.undo", NULL);
    ASSERT_EVENTS(0, "fault.injected", NULL);
    sim_check_orderly();
}
END_TEST

START_TEST(a_failed_undo_is_repeated_at_the_end)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.undo", .phase = "method", .status = STATUS_FAILED);
    ASSERT_PASSES();
    ASSERT_SENT(2, "fault.undo", NULL);
    ASSERT_EVENTS(1, "fault.undone", NULL);
    ASSERT_ABOUT(
        sim_ms(sim_event("phase", "{'phase':'recovery'}"), sim_event("fault.undone", NULL)), 0);
}
END_TEST

START_TEST(an_undo_is_repeated_when_the_agent_is_back)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.undo", .times = 1, .then = sim_disconnect);
    ASSERT_PASSES();
    sim_check_orderly();
}
END_TEST

START_TEST(a_fenced_node_is_powered_on_for_its_undo)
{
    sim_prepare("", "method: [" KILL_PRIMARY "]\n");
    SIM_RULE(.method = "fault.inject", .lose = true);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not injected");
    ASSERT_SENT(1, "power", "{'params':{'node':'n1', 'word':'on'}}");
    ASSERT_EVENTS(1, "fault.undone", NULL);
    sim_check_orderly();
}
END_TEST

START_TEST(a_slow_undo_does_not_use_up_the_recovery_timeout)
{
    sim_prepare("", "method: [" KILL_PRIMARY "]\n");
    SIM_RULE(.method = "recover", .node = "n2", .delay_ms = 20000);
    ASSERT_PASSES();
    ck_assert_int_ge(json_number(sim_event("recovered", NULL), "ms", 0), 20000);
    sim_check_orderly();
}
END_TEST

START_TEST(an_injection_that_is_never_answered_has_failed)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.inject", .lose = true);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "n3: fault.inject: no answer");
    ck_assert(!sim_says("damaged evidence"));
}
END_TEST

START_TEST(an_agent_that_is_back_late_still_gets_the_undo)
{
    sim_prepare("", LONG_FAULT);
    SIM_RULE(.method = "heartbeat", .phase = "method", .node = "n3", .times = 1,
             .reply = "{'boot_ns':'x'}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "heartbeat: invalid reply");
    ck_assert(!sim_says("boot-time"));
    sim_check_orderly();
}
END_TEST

START_TEST(a_fault_that_begins_after_its_undo_is_not_clean)
{
    sim_prepare("", LONG_FAULT);
    SIM_RULE(.method = "fault.inject", .delay_ms = 16500, .then = sim_interrupt);
    SIM_RULE(.method = "fault.undo", .status = STATUS_NOT_FOUND);
    SIM_RULE(.method = "sample.stop", .node = "n1", .times = 1, .delay_ms = 2000);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "may still be active on n3: it began after its undo");
    ASSERT_EVENTS(1, "run.end", "{'clean':false, 'unclean':[{'node':'n3'}]}");
    ck_assert(!sim.has_tables);
}
END_TEST

START_TEST(an_injected_fault_without_a_record_is_not_clean)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.undo", .status = STATUS_NOT_FOUND);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "the undo of process.freeze on n3 was not confirmed");
    ASSERT_EVENTS(0, "fault.undone", NULL);
    ASSERT_EVENTS(1, "run.end", "{'clean':false}");
}
END_TEST

START_TEST(a_fault_that_an_agent_cannot_undo_is_not_clean)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "recover", .node = "n2",
             .reply = "{'failed':[{'uid':'u', 'message':'busy'}]}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "could not undo fault u on n2: busy");
    ck_assert_str_eq(sim_run.reason, "could not undo fault u on n2: busy");
}
END_TEST

START_TEST(a_node_with_leftovers_keeps_its_saved_state)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "node.fingerprint", .phase = "checks", .node = "n2",
             .reply = "{'files':{'/data/ordeal-fill':{'kind':'file'}}}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n2 is not clean");
    ASSERT_EVENTS(1, "run.end", "{'clean':false}");
    ck_assert(sim_agent("n2")->has_fingerprint && !sim_agent("n1")->has_fingerprint);
}
END_TEST

static void notify_undo_twice(void *agent)
{
    sim_expire_leases(agent);
    sim.faults.items[0].open = true;
    sim_expire_leases(agent);
}

START_TEST(an_undo_by_the_guardian_may_overtake_the_reply)
{
    sim_prepare("", "method: [" FREEZE_STANDBY("for: 10s") ", { pause: 300ms }]\n");
    SIM_RULE(.method = "fault.inject", .delay_ms = 100, .then = notify_undo_twice, .after_ms = 10);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was undone after 0.0 s of 10.0 s");
    ASSERT_ABOUT(ms_between("fault.inject", "step.end"), 300);
    ASSERT_EVENTS(1, "fault.undone", "{'by':'lease'}");
    ASSERT_EVENTS(1, "fault.injected", NULL);
    ASSERT_SENT(0, "fault.undo", NULL);
}
END_TEST

START_TEST(a_failed_last_observation_is_no_effect)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.observe", .status = STATUS_PROTOCOL);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "could not observe the effect");
    sim_check_orderly();
}
END_TEST

START_TEST(the_next_boot_reports_a_reboot)
{
    sim_prepare("", REBOOT);
    ASSERT_PASSES();
    ck_assert(json_is_integer(json_object_get(sim_event("fault.injected", NULL), "f1_ns")));
    ASSERT_SENT(0, "fault.undo", NULL);
    ASSERT_SENT(2, "sample.start", "{'node':'n3'}");
}
END_TEST

START_TEST(a_reboot_without_a_report_has_failed_and_is_undone)
{
    sim_prepare("", REBOOT);
    SIM_RULE(.method = "fault.observe", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not injected");
    ASSERT_ABOUT(ms_between("fault.failed", "fault.undone"), 0);
    ASSERT_EVENTS(0, "fault.injected", NULL);
}
END_TEST

static void delay_heartbeats(void *)
{
    SIM_RULE(.method = "heartbeat", .node = "n3", .times = 1, .delay_ms = 2000,
             .reply = "{'guardian_ns':7000000000}");
    SIM_RULE(.method = "heartbeat", .node = "n3", .skip = 3,
             .reply = "{'guardian_ns':30000000000}");
    SIM_RULE(.method = "heartbeat", .node = "n2", .reply = "{'guardian_ns':20000000000}");
}

/* For a one-shot fault, heartbeats count through the first one after its reply. */
START_TEST(an_agent_that_hangs_while_it_injects_is_reported)
{
    sim_prepare("", "method: [{ fault: memory.oom, target: n3, with: { process: backend } }]\n");
    SIM_RULE(.method = "fault.inject", .delay_ms = 2900, .then = delay_heartbeats);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "the guardian did not answer for 7.0 s during memory.oom on n3");
    ASSERT_EVENTS(1, "fault.heartbeats",
                  "{'answered':3, 'slowest_ns':2004000000, 'bound_ns':3000000000}");
}
END_TEST

START_TEST(a_node_that_does_not_answer_leaves_no_other_out)
{
    sim_prepare("",
                "method: [{ fault: node.crash, target: { role: standby, mode: all }, for: 1s }]\n");
    SIM_RULE(.method = "node.permits", .phase = "method", .node = "n3", .lose = true);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "fault node.crash on n3 was not injected");
    ASSERT_SENT(1, "fault.inject", NULL);
    ASSERT_EVENTS(1, "fault.injected", "{'node':'n2', 'clock':'p1'}");
    ck_assert(!sim_run.result.unsupported);
}
END_TEST

/* ---- an early end ---- */

START_TEST(an_abort_during_the_injection_undoes_the_fault)
{
    sim_prepare("", LONG_FAULT);
    SIM_RULE(.method = "fault.inject", .delay_ms = 2000, .then = sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "interrupted by SIGINT");
    ASSERT_ABOUT(ms_between("fault.injected", "fault.undone"), 0);
    ASSERT_ABOUT(ms_between("run.interrupted", "run.end"), 2000);
    sim_check_orderly();
}
END_TEST

START_TEST(an_abort_in_the_preflight_leaves_no_saved_state)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "node.fingerprint", .times = 1, .then = sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "interrupted by SIGINT, before anything was changed");
    sim_check_orderly();
}
END_TEST

START_TEST(no_action_starts_after_an_abort)
{
    sim_prepare(OBSERVED WITH_ACTION, MOVE);
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n1", .then = sim_interrupt,
             .after_ms = SIM_BEFORE_REPLY_MS);
    ASSERT_RUN(EXIT_ABORTED, "interrupted by SIGINT");
    ASSERT_EVENTS(0, "step.start", NULL);
}
END_TEST

START_TEST(a_journal_that_cannot_be_synced_ends_the_run)
{
    sim_prepare("", TWO_FAULTS);
    SIM_RULE(.method = "journal.sync", .times = 1, .status = STATUS_SYSTEM);
    ASSERT_RUN(EXIT_ABORTED, "could not sync");
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

START_TEST(an_emergency_stop_ends_the_run)
{
    sim_prepare("", TWO_FAULTS);
    SIM_RULE(.method = "heartbeat", .phase = "method", .node = "n2",
             .reply = "{'halted':{'by':'ann', 'since':'noon', 'reason':'sales'}}");
    ASSERT_RUN(EXIT_ABORTED, "node n2 was halted by ann since noon: sales");
    ASSERT_EVENTS(1, "node.halted", NULL);
    sim_check_orderly();
}
END_TEST

START_TEST(a_stop_condition_undoes_the_fault)
{
    sim_prepare(
        OBSERVED,
        "method: [{ fault: process.freeze, target: { role: primary, process: everything },\n"
        "           for: 60s }]\n"
        "stop-conditions: [{ probe: writes.available, false-for: 3s }]\n");
    ASSERT_RUN(EXIT_ABORTED, "stop condition: writes.available was not met for 3s");
    ASSERT_ABOUT(ms_between("stop-condition", "fault.undone"), 0);
    sim_check_orderly();
}
END_TEST

#define QUERY                                                                                      \
    "stop-conditions:\n"                                                                           \
    "  - prometheus: { url: 'http://metrics.invalid', query: errors > 5, for: 2s }\n"

START_TEST(a_query_that_fires_undoes_the_fault)
{
    sim_prepare("", LONG_FAULT QUERY);
    SIM_RULE(.method = "prometheus.query", .phase = "baseline", .status = STATUS_UNREACHABLE);
    SIM_RULE(.method = "prometheus.query", .phase = "method", .reply = "fires");
    ASSERT_RUN(EXIT_ABORTED, "Prometheus query errors > 5 fired: errors = 7");
    ASSERT_SAYS("no series of the metric errors");
    ASSERT_SAYS("answers again");
    ASSERT_ABOUT(ms_between("fault.inject", "fault.undone"), 2000);
}
END_TEST

START_TEST(a_silent_prometheus_stops_the_run)
{
    sim_prepare("", LONG_FAULT QUERY);
    SIM_RULE(.method = "prometheus.query", .phase = "method", .lose = true);
    ASSERT_RUN(EXIT_ABORTED, "no answer from Prometheus at http://metrics.invalid for 15s");
    sim_check_orderly();
}
END_TEST

START_TEST(a_query_must_work_and_be_quiet_before_the_run)
{
    sim_prepare("", LONG_FAULT QUERY);
    SIM_RULE(.method = "prometheus.query", .reply = "fires");
    ASSERT_RUN(EXIT_REFUSED, "is already firing");

    sim_prepare("", LONG_FAULT QUERY);
    SIM_RULE(.method = "prometheus.query", .lose = true);
    ASSERT_RUN(EXIT_REFUSED, "could not evaluate the stop condition");
}
END_TEST

START_TEST(the_first_signal_only_ends_a_watch)
{
    sim_prepare("", "method: [{ pause: 1h }]\n");
    sim_run.options.watching = true;
    sim_after(3000, sim_interrupt, NULL);
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("run.start", "recovered"), 3000);
}
END_TEST

static void lose_n3_and_hurry(void *unused)
{
    sim_agent("n3")->off = true;
    sim_disconnect(sim_agent("n3"));
    sim_interrupt_twice(unused);
}

/* The cluster's own HA manager may have fenced it. */
START_TEST(only_a_driver_that_acts_powers_a_silent_node_on)
{
    for (int acts = 0; acts < 2; acts++) {
        sim_prepare(acts ? "" : OBSERVED, "method: [{ pause: 10s }]\n");
        sim.boot_ms = 60000;
        sim_after(2000, lose_n3_and_hurry, NULL);
        ASSERT_RUN(EXIT_NOT_RECOVERED, "exiting as soon as all faults are undone");
        ASSERT_SENT(acts, "power", "{'params':{'node':'n3', 'word':'on'}}");
        ASSERT_ABOUT(ms_between("run.interrupted", "recovery.timeout"), 0);
    }
}
END_TEST

START_TEST(only_an_unfinished_run_of_the_same_cluster_is_resumed)
{
    struct error err = {0};

    sim_prepare("", SHORT_FAULT);
    ASSERT_PASSES();
    ck_assert_int_eq(engine_resume(&sim_run.options, &sim_run.result, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "has already finished"));
    sim_run.topology->node_count--;
    ck_assert_int_eq(engine_resume(&sim_run.options, &sim_run.result, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "has no node p1"));
}
END_TEST

TEST_MAIN(
    "undo", 60, NULL, sim_remove, a_failed_injection_is_undone,
    a_failed_undo_is_repeated_at_the_end, an_undo_is_repeated_when_the_agent_is_back,
    a_fenced_node_is_powered_on_for_its_undo, a_slow_undo_does_not_use_up_the_recovery_timeout,
    an_injection_that_is_never_answered_has_failed, an_agent_that_is_back_late_still_gets_the_undo,
    a_fault_that_begins_after_its_undo_is_not_clean,
    an_injected_fault_without_a_record_is_not_clean, a_fault_that_an_agent_cannot_undo_is_not_clean,
    a_node_with_leftovers_keeps_its_saved_state, an_undo_by_the_guardian_may_overtake_the_reply,
    a_failed_last_observation_is_no_effect, the_next_boot_reports_a_reboot,
    a_reboot_without_a_report_has_failed_and_is_undone,
    an_agent_that_hangs_while_it_injects_is_reported,
    a_node_that_does_not_answer_leaves_no_other_out, an_abort_during_the_injection_undoes_the_fault,
    an_abort_in_the_preflight_leaves_no_saved_state, no_action_starts_after_an_abort,
    a_journal_that_cannot_be_synced_ends_the_run, an_emergency_stop_ends_the_run,
    a_stop_condition_undoes_the_fault, a_query_that_fires_undoes_the_fault,
    a_silent_prometheus_stops_the_run, a_query_must_work_and_be_quiet_before_the_run,
    the_first_signal_only_ends_a_watch, only_a_driver_that_acts_powers_a_silent_node_on,
    only_an_unfinished_run_of_the_same_cluster_is_resumed)
