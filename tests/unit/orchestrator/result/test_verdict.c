/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The verdict on a run, its reasons and its exit code. */
#include <check.h>
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "tests/support/commands.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static void expect(struct run_builder *run, enum run_verdict verdict, int exit_code,
                   const char *reason)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct result *result = run_result(arena, run);

    ck_assert_msg(result->verdict == verdict, "%s: %s", run_verdict_name(result->verdict),
                  result->reason);
    ck_assert_int_eq(result->exit_code, exit_code);
    if (reason != NULL)
        expect_words(reasons_text(&result->reasons), reason);
    run_free(run);
}

static struct run_builder *standard(void)
{
    return run_standard(&(struct run_plan){0});
}

START_TEST(pass)
{
    expect(standard(), RUN_PASS, 0, NULL);
}
END_TEST

START_TEST(a_failed_check_fails)
{
    struct run_builder *run = standard();

    run_absent(run, NULL, 1, 100);
    expect(run, RUN_FAIL, 1, NULL);
}
END_TEST

START_TEST(fail_outranks_inconclusive)
{
    struct run_builder *run = standard();

    run_absent(run, NULL, 1, 100);
    run_drop(run, "replication");
    expect(run, RUN_FAIL, 1, NULL);
}
END_TEST

/* without that event the check cannot tell */
START_TEST(only_named_checks_count)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "recovery")});

    run_drop(run, "replication");
    expect(run, RUN_PASS, 0, NULL);
}
END_TEST

START_TEST(lost_commits_count_whoever_asked)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "recovery")});

    run_absent(run, NULL, 1, 100);
    expect(run, RUN_FAIL, 1, NULL);
}
END_TEST

/* what a step expects is judged whether or not the scenario names the check that judges it */
START_TEST(an_expectation_counts_without_its_check)
{
    struct run_builder *run = run_standard(&(struct run_plan){
        .checks = json_pack("{s:{}}", "recovery"), .expect = json_pack("{s:s}", "failover", "no")});

    expect(run, RUN_FAIL, 1, NULL);
}
END_TEST

/* Writes never come back, which only failover-time sees, and nobody asked for it. */
START_TEST(any_is_no_expectation)
{
    struct run_builder *run = run_standard(
        &(struct run_plan){.checks = json_pack("{s:{}}", "recovery"),
                           .never_back = true,
                           .expect = json_pack("{s:s, s:s}", "failover", "any", "writes", "any")});

    expect(run, RUN_PASS, 0, NULL);
}
END_TEST

START_TEST(parameters_as_people_write_them)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{s:s}}", "recovery", "max", "3s")});

    expect(run, RUN_FAIL, 1, NULL); /* it took 3.2 s */
}
END_TEST

START_TEST(a_fault_without_effect)
{
    struct run_builder *run = standard();

    json_object_set_new(json_object_get(run_find(run, "fault.injected"), "effect"), "state",
                        json_string("absent"));
    expect(run, RUN_INCONCLUSIVE, 2, "did not take effect: its effect is absent");
}
END_TEST

START_TEST(a_witness_that_does_not_see_it)
{
    struct run_builder *run = standard();
    json_t *witness = json_object_get(run_find(run, "fault.injected"), "witness");

    json_object_set_new(json_array_get(witness, 0), "state", json_string("absent"));
    expect(run, RUN_INCONCLUSIVE, 2, "did not take effect, as observed from c1");
}
END_TEST

START_TEST(a_fault_that_was_cut_short)
{
    struct run_plan plan = {
        .no_failover = true, .stall = true, .expect = json_pack("{s:s}", "writes", "stall")};
    struct run_builder *run = run_standard(&plan);

    json_object_set_new(run_find(run, "fault.injected"), "hold_ms", json_integer(60000));
    expect(run, RUN_INCONCLUSIVE, 2, "was undone after 1.8 s of 60.0 s");
}
END_TEST

START_TEST(a_fault_that_failed)
{
    struct run_builder *run = standard();

    run_event(run, 5000, "fault.failed",
              json_pack("{s:s, s:s, s:{s:s}}", "fault", "process.kill", "node", "n3", "error",
                        "message", "no such process"));
    /* events are read in order: the end must stay last */
    json_t *end = json_incref(run_find(run, "run.end"));
    run_drop(run, "run.end");
    json_array_append_new(run->journal, end);
    expect(run, RUN_INCONCLUSIVE, 2, "was not injected: no such process");
}
END_TEST

START_TEST(no_fault_at_all)
{
    struct run_builder *run = run_standard(&(struct run_plan){.no_failover = true});

    run_drop(run, "fault.inject");
    run_drop(run, "fault.injected");
    expect(run, RUN_INCONCLUSIVE, 2, "no fault.inject event for step kill");
}
END_TEST

/* a cluster that we broke and that did not come back is no pass, whatever the scenario asks for */
START_TEST(a_cluster_that_is_not_back)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "durability")});

    run_drop(run, "recovered");
    run_event_in_time(run, 11850, "recovery.timeout",
                      json_pack("{s:i, s:[{s:s}], s:s}", "ms", 60000, "missing", "node", "n3",
                                "text", "n3 does not stream"));
    expect(run, RUN_FAIL, 1, NULL);
}
END_TEST

START_TEST(a_ledger_that_did_not_arrive)
{
    struct run_builder *run = standard();

    run_event_in_time(run, 11850, "ledger.missing",
                      json_pack("{s:s, s:s, s:s}", "node", "c1", "file", "all", "text", "silent"));
    expect(run, RUN_INCONCLUSIVE, 2, NULL);
}
END_TEST

START_TEST(a_skipped_step)
{
    struct run_builder *run = standard();

    run_event_in_time(
        run, 11850, "step.skipped",
        json_pack("{s:s, s:s, s:b}", "step", "squeeze", "reason", "no cgroup", "optional", 0));
    expect(run, RUN_INCONCLUSIVE, 2, "step squeeze was skipped: no cgroup");
}
END_TEST

START_TEST(an_optional_skipped_step)
{
    struct run_builder *run = standard();

    run_event_in_time(
        run, 11850, "step.skipped",
        json_pack("{s:s, s:s, s:b}", "step", "squeeze", "reason", "no cgroup", "optional", 1));
    expect(run, RUN_PASS, 0, NULL);
}
END_TEST

/* The checks may pass without it; the load that was asked for was not there. */
START_TEST(a_dead_worker)
{
    struct run_builder *run = standard();
    json_t *end = run_find(run, "load.end");

    json_object_set_new(end, "complete", json_false());
    expect(run, RUN_INCONCLUSIVE, 2, "the load did not end cleanly");
    run = standard();
    end = run_find(run, "load.end");
    json_object_set_new(end, "ledgers",
                        json_pack("[{s:s, s:s, s:b, s:s}, {s:s, s:s, s:b}]", "node", "c1", "file",
                                  "c1-worker-0.ledger", "complete", 0, "error",
                                  "killed by signal 9", "node", "c1", "file", "c1-worker-1.ledger",
                                  "complete", 1));
    expect(run, RUN_INCONCLUSIVE, 2, "c1-worker-0.ledger did not exit cleanly: killed by signal 9");
}
END_TEST

/* all that a run would have done was optional and skipped: it has shown nothing */
START_TEST(every_step_was_optional_and_skipped)
{
    struct run_builder *run = run_standard(&(struct run_plan){.no_failover = true});

    run_drop(run, "fault.inject");
    run_drop(run, "fault.injected");
    run_event_in_time(run, 11850, "step.skipped",
                      json_pack("{s:s, s:s, s:s, s:b}", "step", "kill", "node", "n1", "reason",
                                "no power driver", "optional", 1));
    expect(run, RUN_INCONCLUSIVE, 2,
           "no fault was injected: step kill was skipped, no power driver");
}
END_TEST

/* The only check that the scenario names had nothing to judge. */
START_TEST(nothing_judged)
{
    struct run_builder *run = run_standard(
        &(struct run_plan){.no_fault = true, .checks = json_pack("{s:{}}", "steady-state")});

    run_drop(run, "steady-state");
    expect(run, RUN_INCONCLUSIVE, 2, "no check evaluated anything");
}
END_TEST

START_TEST(residue)
{
    struct run_builder *run = standard();

    run_leave_table(run);
    run_absent(run, NULL, 1, 100); /* a lost row does not outrank it */
    expect(run, RUN_NOT_RECOVERED, 5, "n3 is not clean: nft table inet ordeal_1: left by Ordeal");
}
END_TEST

START_TEST(a_node_nobody_confirmed)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find_where(run, "residue", "node", "n3"), "node", json_string("n9"));
    expect(run, RUN_NOT_RECOVERED, 5, "n3 was not confirmed clean");
}
END_TEST

START_TEST(a_fault_still_there)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "fault.injected"), "holds", json_true());
    json_object_set_new(run_find(run, "fault.undone"), "state", json_string("active"));
    expect(run, RUN_NOT_RECOVERED, 5, "is still active after its undo");
}
END_TEST

START_TEST(an_agent_that_hung)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "fault.heartbeats"), "slowest_ns",
                        json_integer(INT64_C(10400000000)));
    expect(run, RUN_INCONCLUSIVE, 2,
           "the agent did not answer for 10.4 s during process.kill on n1, limit 3.0 s");
}
END_TEST

START_TEST(a_holding_fault_never_undone)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "fault.injected"), "holds", json_true());
    run_drop(run, "fault.undone");
    expect(run, RUN_NOT_RECOVERED, 5, "the undo of process.kill on n1 was not confirmed");
}
END_TEST

START_TEST(the_orchestrator_died)
{
    struct run_builder *run = standard();

    run_drop(run, "run.end");
    run->journal_torn = true;
    expect(run, RUN_NOT_RECOVERED, 5, "the journal has no end");
}
END_TEST

START_TEST(aborted)
{
    struct run_builder *run = standard();

    run_end_with(run, "aborted", "SIGINT");
    expect(run, RUN_ABORTED, 3, "SIGINT");
}
END_TEST

START_TEST(refused)
{
    struct run_builder *run = standard();

    run_end_with(run, "refused", "fsync = off on n1");
    run_drop(run, "residue");
    expect(run, RUN_REFUSED, 4, "fsync = off on n1");
}
END_TEST

START_TEST(aborted_and_not_clean)
{
    struct run_builder *run = standard();

    run_end_with(run, "aborted", "SIGINT");
    json_object_set_new(run_find(run, "run.end"), "clean", json_false());
    expect(run, RUN_NOT_RECOVERED, 5, NULL);
}
END_TEST

START_TEST(aborted_before_anything_was_changed)
{
    struct run_builder *run = standard();

    run_end_with(run, "aborted", "SIGINT");
    json_object_set_new(run_find(run, "run.end"), "changed", json_false());
    run_drop(run, "residue"); /* there was nothing to look for */
    expect(run, RUN_ABORTED, 3, "before anything was changed");
}
END_TEST

START_TEST(aborted_and_the_cluster_is_not_back)
{
    struct run_builder *run = standard();

    run_end_with(run, "aborted", "SIGINT");
    run_event_in_time(run, RUN_END_MS, "recovery.timeout",
                      json_pack("{s:i, s:[], s:s}", "ms", 60000, "missing", "text", "n1 is down"));
    json_object_set_new(run_find(run, "run.end"), "clean", json_false());
    expect(run, RUN_NOT_RECOVERED, 5, "the cluster did not recover: n1 is down");
}
END_TEST

START_TEST(sent_and_nothing_more_is_known)
{
    struct run_builder *run = standard();

    run_event_in_time(
        run, RUN_FAULT_MS, "fault.inject",
        json_pack("{s:s, s:s, s:s}", "uid", "x-s1-9", "fault", "process.freeze", "node", "n2"));
    expect(run, RUN_NOT_RECOVERED, 5, "it is unknown whether process.freeze was injected on n2");
}
END_TEST

START_TEST(a_guardian_that_hung)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "fault.heartbeats"), "guardian_slowest_ns",
                        json_integer(INT64_C(3100000000)));
    expect(run, RUN_INCONCLUSIVE, 2, "the guardian did not answer for 3.1 s");
}
END_TEST

static struct run_builder *with_settings(bool held, size_t nodes)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "run.start"), "settings", json_string("jit=off"));
    for (size_t i = 0; i < nodes; i++)
        run_event_in_time(
            run, 11850, "settings.end",
            json_pack("{s:o, s:b}", "node", json_sprintf("n%zu", i + 1), "held", held));
    return run;
}

START_TEST(settings_must_be_confirmed_on_every_database_node)
{
    expect(with_settings(true, 3), RUN_PASS, 0, NULL);
    expect(with_settings(false, 3), RUN_INCONCLUSIVE, 2, "did not stay in effect on n1");
    expect(with_settings(true, 2), RUN_INCONCLUSIVE, 2, "no settings.end event for node n3");
}
END_TEST

/* --- damaged evidence; test_damage.c tries every key and line of recorded runs ---------------- */

START_TEST(an_event_that_was_never_written)
{
    static const char *const events[] = {"fault.inject", "fault.heartbeats", "step.start",
                                         "load.end"};

    for (size_t i = 0; i < countof(events); i++) {
        struct run_builder *run =
            run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "recovery")});

        run_drop(run, events[i]);
        expect(run, RUN_INCONCLUSIVE, 2, events[i]);
    }
}
END_TEST

START_TEST(a_misspelled_check)
{
    expect(run_standard(
               &(struct run_plan){.checks = json_pack("{s:{}, s:{}}", "recovery", "replicaton")}),
           RUN_INCONCLUSIVE, 2, "\"scenario.checks.replicaton\" is unknown");
}
END_TEST

START_TEST(a_limit_that_was_lost)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "recovery")});

    run_event_in_time(run, 10, "limits",
                      json_pack("{s:[s, s]}", "given", "checks.recovery", "checks.recovery.max"));
    expect(run, RUN_INCONCLUSIVE, 2, "\"scenario.checks.recovery.max\" is missing");
}
END_TEST

START_TEST(hidden_files_are_no_evidence)
{
    struct run_builder *run = standard();

    run_write(run);
    must_shell(": >%s/ledger/._c1-worker-1.ledger", run->folder);
    expect(run, RUN_PASS, 0, NULL);
}
END_TEST

START_TEST(a_missing_ledger_hides_no_other_failure)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{s:s}}", "recovery", "max", "3s")});

    run->ledgers[0].missing = true;
    expect(run, RUN_FAIL, 1, "damaged evidence");
}
END_TEST

START_TEST(writes_auto_must_have_been_resolved)
{
    struct run_builder *run = standard();

    run_expect(run, "writes", "auto");
    expect(run, RUN_INCONCLUSIVE, 2, "does not say what step kill expected of writes");
}
END_TEST

static struct run_builder *unreadable(struct run_builder *run, const char *event, const char *key)
{
    json_object_set_new(run_find(run, event), key, json_array());
    return run;
}

START_TEST(a_proven_failure_stays_one)
{
    const struct run_plan slow = {.checks = json_pack("{s:{s:i}}", "failover-time", "max", 1000)};
    struct run_builder *run = unreadable(standard(), "fault.injected", "f0_ns");

    run_absent(run, NULL, 1, 100);
    expect(run, RUN_FAIL, 1, "\"f0_ns\" is not an integer");
    json_incref(json_incref(slow.checks));
    expect(unreadable(run_standard(&slow), "exposure", "rate"), RUN_FAIL, 1,
           "\"rate\" is not a number");
    /* without the fault, or the way the run ended, the outage cannot be held against anything */
    expect(unreadable(run_standard(&slow), "fault.injected", "f0_ns"), RUN_INCONCLUSIVE, 2,
           "f0_ns");
    expect(unreadable(run_standard(&slow), "run.end", "outcome"), RUN_INCONCLUSIVE, 2, "outcome");
}
END_TEST

START_TEST(an_unreadable_audit_is_not_a_leftover)
{
    expect(unreadable(standard(), "residue", "clean"), RUN_INCONCLUSIVE, 2,
           "residue: \"clean\" is not");
}
END_TEST

TEST_MAIN("verdict", 60, NULL, NULL, pass, a_failed_check_fails, fail_outranks_inconclusive,
          only_named_checks_count, lost_commits_count_whoever_asked,
          an_expectation_counts_without_its_check, any_is_no_expectation,
          parameters_as_people_write_them, a_fault_without_effect, a_witness_that_does_not_see_it,
          a_fault_that_was_cut_short, a_fault_that_failed, no_fault_at_all,
          a_cluster_that_is_not_back, a_ledger_that_did_not_arrive, a_skipped_step,
          an_optional_skipped_step, a_dead_worker, every_step_was_optional_and_skipped,
          nothing_judged, residue, a_node_nobody_confirmed, a_fault_still_there, an_agent_that_hung,
          a_holding_fault_never_undone, the_orchestrator_died, aborted, refused,
          aborted_and_not_clean, aborted_before_anything_was_changed,
          aborted_and_the_cluster_is_not_back, sent_and_nothing_more_is_known, a_guardian_that_hung,
          settings_must_be_confirmed_on_every_database_node, an_event_that_was_never_written,
          a_misspelled_check, a_limit_that_was_lost, hidden_files_are_no_evidence,
          a_missing_ledger_hides_no_other_failure, writes_auto_must_have_been_resolved,
          a_proven_failure_stays_one, an_unreadable_audit_is_not_a_leftover)
