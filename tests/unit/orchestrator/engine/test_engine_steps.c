/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* When steps begin and end, on a simulated cluster whose HA manager acts when the test says. */
#include "lib/base/file.h"
#include "orchestrator/record/record.h"
#include "orchestrator/replay/replay.h"
#include "tests/support/sim/sim_run.h"

#define HANG                                                                                       \
    "  - { name: hang, fault: process.freeze, target: { role: primary, process: everything }, "
#define UNTIL_FAILOVER HANG "for: until-failover, expect: { failover: yes } }\n"

enum { FAILOVER_LIMIT_MS = 30000 };

/* ---- the HA manager ---- */

static struct manager {
    struct ha_driver driver;
    struct ha_settings settings;
    enum status answer; /* to a switchover */
    int64_t answer_ms;
    const struct topology_node *candidate;
    ha_switched *switched;
} manager;

static void answer_switchover(void *argument)
{
    const struct error error = {.code = manager.answer, .message = "no candidate"};
    bool agrees = manager.answer == STATUS_OK;

    if (agrees)
        model_lead(model_at(manager.candidate->name));
    manager.switched(argument, agrees ? manager.candidate : NULL, agrees ? NULL : &error);
}

static void switch_over(struct ha *, const struct topology_node *from,
                        const struct topology_node *to, ha_switched *done, void *argument)
{
    ck_assert_str_eq(from->name, model_primary()->name);
    manager.candidate = to;
    manager.switched = done;
    sim_after(manager.answer_ms, answer_switchover, argument);
}

static bool predict(const struct ha *, enum fault_failure failure, struct ha_window *ret_window)
{
    *ret_window = (struct ha_window){100, 900, 1, {{"promotion", 100, 900}}};
    return failure != FAILURE_MANAGER;
}

static enum status inspect(struct ha *ha, struct arena *, struct error *)
{
    ha->settings = manager.settings;
    return STATUS_OK;
}

static void prepare(const char *scenario)
{
    sim_prepare(OBSERVED, scenario);
    manager = (struct manager){.driver = *ha_find("observe"), .answer_ms = 100};
    manager.driver.inspect = inspect;
    manager.driver.predict = predict;
    manager.driver.switchover = switch_over;
    sim_run.driver = &manager.driver;
}

static void after_injection(int64_t ms, void (*what)(void *agent))
{
    SIM_RULE(.method = "fault.inject", .times = 1, .then = what, .after_ms = ms);
}

static int64_t method_ms(void)
{
    return sim_ms(sim_event("phase", "{'phase':'method'}"),
                  sim_event("phase", "{'phase':'recovery'}"));
}

/* ---- for: until-failover ---- */

START_TEST(a_fault_is_held_until_another_node_takes_writes)
{
    prepare("method:\n" UNTIL_FAILOVER);
    after_injection(3000, model_fail_over);
    ASSERT_PASSES();
    ASSERT_ABOUT(method_ms(), 3000);
    ASSERT_ABOUT(ms_between("fault.inject", "fault.observed"), 3000);
    ASSERT_ABOUT(ms_between("fault.observed", "fault.undo"), 0);
    ASSERT_EVENTS(1, "fault.inject", "{'hold_ms':30000}");
    ASSERT_EVENTS(1, "ha.prediction", "{'failure':'hang'}");
}
END_TEST

START_TEST(the_method_goes_on_until_writes_return)
{
    prepare("method: [{ fault: process.kill, target: { role: primary, process: postmaster },\n"
            "           expect: { writes: return } }]\n");
    after_injection(2000, sim_reboot);
    ASSERT_PASSES();
    ASSERT_ABOUT(method_ms(), 2000 + sim.boot_ms);
}
END_TEST

START_TEST(a_fault_is_held_until_it_has_taken_effect)
{
    prepare("method:\n" UNTIL_FAILOVER);
    sim_run.options.scenario->steps[0].settle_ms = 2000;
    after_injection(100, model_fail_over);
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("fault.inject", "fault.observed"), 2000);
}
END_TEST

static void restart_in_place(void *)
{
    model_stop(&model[0]);
    model_start(&model[0]);
    model_lead(&model[0]);
}

START_TEST(a_new_timeline_is_no_failover_and_the_limit_is_waited_once)
{
    prepare("method:\n" UNTIL_FAILOVER);
    after_injection(100, restart_in_place);
    ASSERT_RUN(EXIT_FAIL, "the expected failover was not seen");
    ASSERT_ABOUT(ms_between("fault.inject", "fault.undo"), FAILOVER_LIMIT_MS - 100);
    ASSERT_ABOUT(method_ms(), FAILOVER_LIMIT_MS);
}
END_TEST

/* Behind a proxy, a client knows only the timeline. */
START_TEST(the_surveys_tell_who_writes_on_a_timeline)
{
    prepare("method:\n" UNTIL_FAILOVER);
    SIM_RULE(.method = "load.status", .reply = "{'writer':null}");
    after_injection(100, restart_in_place);
    SIM_RULE(.method = "fault.inject", .then = model_fail_over, .after_ms = 4500);
    sim_execute();
    ASSERT_ABOUT(ms_between("fault.inject", "fault.undo"), 4500);
}
END_TEST

static void report_first_primary(void *)
{
    SIM_RULE(.method = "load.status", .times = 3, .reply = "{'writer':'n1', 'timeline':1}");
}

START_TEST(the_last_failover_is_waited_for)
{
    prepare("method:\n" UNTIL_FAILOVER
            "  - { fault: cpu.burn, target: primary, for: 2s, expect: { failover: yes } }\n");
    SIM_RULE(.method = "fault.inject", .then = model_fail_over, .after_ms = 5000);
    SIM_RULE(.method = "fault.inject", .node = "n2", .then = report_first_primary);
    ASSERT_PASSES();
    ASSERT_ABOUT(method_ms(), 10000);
}
END_TEST

START_TEST(a_replay_waits_for_its_own_failover)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record *record = NULL;
    struct error err = {0};
    char scenario[8192], first[1024], second[1024];

    prepare("method:\n" UNTIL_FAILOVER "  - { name: rest, pause: 50ms }\n"
            "  - { name: more, pause: 50ms, after: rest + 20ms }\n");
    after_injection(100, model_fail_over);
    ASSERT_PASSES();
    ck_assert_int_eq(record_load_journal(arena, "run", &record, &err), STATUS_OK);
    struct replay replay = {.record = record, .topology = sim_run.topology};
    ck_assert_msg(replay_check(&replay, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(replay_write(&replay, "replay.yaml", &err), STATUS_OK);
    replay_done(&replay);
    ck_assert_int_gt(file_read_text("replay.yaml", scenario, sizeof scenario), 0);
    ck_assert_int_gt(file_read_text("run/schedule.txt", first, sizeof first), 0);

    prepare(scenario);
    after_injection(3000, model_fail_over);
    ASSERT_PASSES();
    ASSERT_ABOUT(method_ms(), 3000);
    ASSERT_ABOUT(ms_between("fault.undone", "step.start"), 70);
    ck_assert_int_gt(file_read_text("run/schedule.txt", second, sizeof second), 0);
    ck_assert_str_eq(first, second);
}
END_TEST

/* ---- the manager's settings ---- */

static void refuse_first_fault(const char *params)
{
    SIM_RULE(.method = "node.permits", .params = params,
             .reply = "{'refusals':[{'fault':0, 'message':'not here'}]}");
}

START_TEST(the_record_and_the_policies_see_resolved_limits)
{
    struct record *record = NULL;

    prepare("method:\n" UNTIL_FAILOVER);
    manager.settings.failover_ms = 45000;
    refuse_first_fault("{'faults':[{'hold_ms':55000}]}");
    ASSERT_RUN(EXIT_REFUSED, "n1: step hang may target this node: not here");
    ck_assert_int_eq(record_load_journal(sim.arena, "run", &record, NULL), STATUS_OK);
    ck_assert(sim_has(record->start->head.source.json, "{'scenario':{'method':[{'for':55000}]}}"));
    ck_assert(values_lists((struct values){sim_event("limits", "{'failover_ms':55000}")}, "given",
                           "checks.durability"));
    ck_assert_ptr_nonnull(sim_event("preflight", "{'finding':'not-permitted'}"));
}
END_TEST

START_TEST(a_watchdog_needs_the_permission_to_reboot)
{
    prepare("method:\n" HANG "for: 1s }\n");
    refuse_first_fault("{'faults':[{'fault':'node.reboot'}]}");
    ASSERT_PASSES();

    prepare("method:\n" HANG "for: 1s }\n");
    refuse_first_fault("{'faults':[{'fault':'node.reboot'}]}");
    manager.settings.watchdog_ms = 15000;
    ASSERT_RUN(EXIT_REFUSED, "the watchdog reset this host within 15s");
}
END_TEST

/* ---- a node that goes away under its fault ---- */

START_TEST(a_reset_ends_a_fault_that_was_effective)
{
    prepare("method:\n" HANG "for: 4s }\n");
    manager.settings.watchdog_ms = 15000;
    after_injection(50, sim_reboot);
    ASSERT_PASSES();
    ASSERT_EVENTS(1, "fault.undone", "{'by':'boot'}");
    ASSERT_EVENTS(1, "ha.fence", "{'node':'n1', 'path':'watchdog'}");
}
END_TEST

START_TEST(a_reboot_without_a_watchdog_only_shortens_the_fault)
{
    prepare("method:\n" HANG "for: 4s }\n");
    after_injection(50, sim_reboot);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was undone after 1.5 s of 4.0 s");
    ck_assert(!sim_says("did not last"));
}
END_TEST

START_TEST(a_fault_that_ends_without_a_reset_was_not_effective)
{
    prepare("method:\n" HANG "for: 2s }\n");
    after_injection(50, sim_disconnect);
    SIM_RULE(.method = "fault.observe", .reply = "{'state':'absent'}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "did not last: just before its undo its effect was absent");
    ASSERT_EVENTS(1, "fault.undone", "{'by':'agent'}");
}
END_TEST

/* ---- switchover ---- */

#define SWITCHOVER "method:\n  - { switchover: { to: n2 }, expect: { writes: auto } }\n"

START_TEST(a_switchover_is_journaled_like_a_fault)
{
    prepare(SWITCHOVER);
    ck_assert_int_eq(sim_run.options.scenario->steps[0].expect.failover, FAILOVER_YES);
    ASSERT_PASSES();
    const json_t *event = sim_event(
        "switchover", "{'node':'n1', 'to':'n2', 'clock':'c1', 'effect':{'state':'active'}}");
    ck_assert_int_eq(json_number(event, "f1_ns", 0) - json_number(event, "f0_ns", 0),
                     100 * NS_PER_MS);
    ck_assert_str_eq(json_text(sim_event("exposure", NULL), "uid", ""),
                     json_text(event, "uid", "?"));
    ASSERT_EVENTS(1, "ha.prediction", "{'failure':'switchover'}");
    ASSERT_EVENTS(1, "step.start", "{'expect':{'writes':'any'}}");
    ASSERT_ABOUT(method_ms(), 100);
}
END_TEST

START_TEST(a_refused_switchover_is_not_waited_for)
{
    prepare(SWITCHOVER "  - " KILL_PRIMARY "\n");
    manager.answer = STATUS_REFUSED;
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was refused: no candidate");
    ASSERT_EVENTS(1, "switchover", "{'to':null, 'effect':{'state':'absent'}}");
    ASSERT_SENT(0, "fault.inject", NULL);
    ASSERT_ABOUT(method_ms(), 100);
}
END_TEST

START_TEST(an_interrupted_run_waits_a_while_for_its_switchover)
{
    prepare(SWITCHOVER);
    manager.answer_ms = 10 * FAILOVER_LIMIT_MS;
    SIM_RULE(.method = "sample.keep", .times = 1, .then = sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "interrupted by SIGINT");
    ASSERT_EVENTS(1, "switchover", "{'effect':{'state':'unknown'}}");
    ASSERT_ABOUT(ms_between("run.interrupted", "switchover"), FAILOVER_LIMIT_MS);
}
END_TEST

START_TEST(a_driver_without_a_switchover_is_a_lack)
{
    sim_prepare(OBSERVED, SWITCHOVER);
    ASSERT_RUN(EXIT_REFUSED, "cannot request a switchover");
    ck_assert(sim_run.result.unsupported && !sim_run.result.too_risky);
}
END_TEST

/* ---- steps that wait ---- */

#define KILL_THEN "method:\n  - " KILL_PRIMARY "\n  - "
#define ON_PRIMARY "{ name: next, fault: cpu.burn, target: primary, for: 2s }\n"

START_TEST(a_step_waits_for_a_primary_but_not_for_ever)
{
    sim_prepare("", KILL_THEN ON_PRIMARY);
    ASSERT_PASSES();
    ASSERT_EVENTS(1, "fault.injected", "{'step':'next', 'node':'n2'}");

    prepare(KILL_THEN ON_PRIMARY);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "aborted: step next: ");
    ASSERT_ABOUT(method_ms(), 30000);
}
END_TEST

static int64_t wait_for_a_standby_ms(const char *state)
{
    prepare("method: [{ name: next, fault: cpu.burn, target: standby, for: 2s }]\n");
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n2", .reply = state);
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n3", .reply = state);
    ASSERT_RUN(EXIT_ABORTED, "step next: ");
    return method_ms();
}

START_TEST(a_step_waits_for_a_server_that_starts_but_not_for_a_frozen_one)
{
    ck_assert_int_eq(wait_for_a_standby_ms("{'accepting':false}") / 1000, 30);
    ck_assert_int_eq(wait_for_a_standby_ms("{'accepting':false, 'frozen':true}") / 1000, 0);
}
END_TEST

START_TEST(a_step_may_begin_with_the_promotion)
{
    sim_prepare("", KILL_THEN FREEZE_STANDBY("at: 20s, or-at: promotion, for: 1s") "\n");
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("ha.elect", "step.start"), 0);
}
END_TEST

START_TEST(the_next_fault_waits_until_the_cluster_is_healthy)
{
    sim_prepare("", KILL_THEN "{ pause: until-healthy }\n  - " ON_PRIMARY);
    sim_execute();
    ck_assert_int_ge(
        sim_ms(sim_event("step.healthy", "{'ok':true}"), sim_event("fault.inject", NULL)), 0);

    prepare(KILL_THEN "{ pause: until-healthy }\n  - " ON_PRIMARY);
    after_injection(500, model_fail_over);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "the cluster has not recovered from an earlier step");
    ASSERT_SENT(1, "fault.inject", NULL);
}
END_TEST

START_TEST(a_pause_until_healthy_powers_a_fenced_node_on)
{
    sim_prepare("", "method: [" KILL_PRIMARY ", { pause: 10s }, { pause: until-healthy }]\n");
    ASSERT_PASSES();
    ASSERT_SENT(1, "power", "{'phase':'method', 'params':{'word':'on'}}");
}
END_TEST

START_TEST(a_workload_that_cannot_be_stopped_fails_no_check)
{
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "load.stop", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "could not stop the workload");
}
END_TEST

static void prepare_trial(bool option)
{
    sim_prepare(
        "", "method:\n  - { fault: node.power-loss, target: n3, for: 1s }\n"
            "  - { pause: until-healthy }\n"
            "  - { fault: node.power-loss, target: [n1, n2, n3], for: 1s, only-if: data-kept }\n");
    sim_run.options.risk_all_data = option;
}

static void rebuild_n3(void *)
{
    model_at("n3")->incarnation = "rebuilt";
}

START_TEST(all_data_is_risked_only_on_request_and_after_a_trial)
{
    prepare_trial(false);
    ASSERT_RUN(EXIT_REFUSED, "needs --risk-all-data");
    ck_assert(sim_run.result.unsupported);

    prepare_trial(true);
    sim_execute();
    ASSERT_SENT(4, "fault.inject", NULL);

    prepare_trial(true);
    after_injection(500, rebuild_n3);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "n3 has not returned from node.power-loss with its own data");
    ASSERT_SENT(1, "fault.inject", NULL);

    prepare_trial(true);
    SIM_RULE(.method = "fault.inject", .reply = "{'effect':{'state':'absent', 'text':''}}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "has not taken effect on a member in an earlier step");
    ASSERT_SENT(1, "fault.inject", NULL);

    prepare_trial(true);
    SIM_RULE(.method = "fault.witness", .reply = "{'state':'absent'}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "has not taken effect on a member in an earlier step");
    ASSERT_SENT(1, "fault.inject", NULL);

    prepare_trial(true);
    SIM_RULE(.method = "postgres.state", .reply = "{'birth_times':null}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "needs file systems with birth times");
    ASSERT_SENT(1, "fault.inject", NULL);
}
END_TEST

START_TEST(a_step_can_power_a_node_on)
{
    sim_prepare("", "method: [{ power: 'on', target: n3 }]\n");
    SIM_RULE(.method = "power", .params = "{'node':'n3', 'word':'on'}", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_ABORTED, "p1: power: scripted");
}
END_TEST

START_TEST(a_fault_that_builds_up_is_observed_before_the_next_one)
{
    prepare("method:\n"
            "  - { name: swap, fault: memory.pressure, target: n3, for: 14s,\n"
            "      with: { swap-in: 10MiB/s, ramp: 3s } }\n"
            "  - " FREEZE_STANDBY("at: swap + 11s, for: 1s, expect: { writes: auto }") "\n");
    ASSERT_PASSES();
    ASSERT_EVENTS(2, "fault.observed", "{'step':'swap'}");
}
END_TEST

START_TEST(a_step_finds_a_primary_that_was_measured_as_slow)
{
    prepare("method: [{ fault: cpu.burn, target: { role: primary }, for: 5s }]\n");
    SIM_RULE(.method = "load.measure", .reply = "{'login_ms':800}");
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n1", .delay_ms = 4500);
    ASSERT_PASSES();
    ASSERT_SENT(1, "fault.inject", NULL);
    ASSERT_EVENTS(0, "member", "{'role':'unknown'}");
}
END_TEST

START_TEST(a_cluster_that_was_measured_as_slow_is_observed_earlier)
{
    for (int slow = 0; slow < 2; slow++) {
        prepare("method: [{ fault: cpu.burn, target: { role: primary }, for: 20s }]\n");
        if (slow)
            SIM_RULE(.method = "load.measure", .reply = "{'login_ms':400}");
        SIM_RULE(.method = "fault.observe", .delay_ms = 4000);
        if (slow)
            ASSERT_PASSES();
        else
            ASSERT_RUN(EXIT_INCONCLUSIVE, "could not observe the effect");
        ck_assert_int_le(ms_between("fault.injected", "fault.undo"), 21100);
    }
}
END_TEST

START_TEST(a_condition_that_is_never_met_is_no_pass)
{
    prepare("method: [{ pause: 5s, wait-for: { probe: replication.streaming, at-most: 1 } }]\n");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "is 2 standbys; the time limit ended the wait");
    ASSERT_ABOUT(method_ms(), 5000);
}
END_TEST

TEST_MAIN("steps", 60, NULL, sim_remove, a_fault_is_held_until_another_node_takes_writes,
          the_method_goes_on_until_writes_return, a_fault_is_held_until_it_has_taken_effect,
          a_new_timeline_is_no_failover_and_the_limit_is_waited_once,
          the_surveys_tell_who_writes_on_a_timeline, the_last_failover_is_waited_for,
          a_replay_waits_for_its_own_failover, the_record_and_the_policies_see_resolved_limits,
          a_watchdog_needs_the_permission_to_reboot, a_reset_ends_a_fault_that_was_effective,
          a_reboot_without_a_watchdog_only_shortens_the_fault,
          a_fault_that_ends_without_a_reset_was_not_effective,
          a_switchover_is_journaled_like_a_fault, a_refused_switchover_is_not_waited_for,
          an_interrupted_run_waits_a_while_for_its_switchover,
          a_driver_without_a_switchover_is_a_lack, a_step_waits_for_a_primary_but_not_for_ever,
          a_step_waits_for_a_server_that_starts_but_not_for_a_frozen_one,
          a_step_may_begin_with_the_promotion, the_next_fault_waits_until_the_cluster_is_healthy,
          all_data_is_risked_only_on_request_and_after_a_trial, a_step_can_power_a_node_on,
          a_pause_until_healthy_powers_a_fenced_node_on,
          a_workload_that_cannot_be_stopped_fails_no_check,
          a_fault_that_builds_up_is_observed_before_the_next_one,
          a_step_finds_a_primary_that_was_measured_as_slow,
          a_cluster_that_was_measured_as_slow_is_observed_earlier,
          a_condition_that_is_never_met_is_no_pass)
