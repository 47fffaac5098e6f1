/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Simulated runs with settings, loads, consumers, proxies, actions, a URL, or an operator. */
#include <sys/socket.h>

#include "lib/base/owned.h"
#include "orchestrator/base/run_lock.h"
#include "orchestrator/record/owed_undo.h"
#include "tests/support/sim/sim_run.h"

#define PAUSE "method: [{ pause: 1s }]\n"
#define STREAM "checks: { change-stream: {} }\n"

/* ---- --set ---- */

static void prepare_settings(void)
{
    sim_prepare("", PAUSE);
    sim_run.options.settings = "work_mem=64kB";
}

START_TEST(settings_are_observed_and_undone_on_each_database_node)
{
    prepare_settings();
    SIM_RULE(.method = "fault.observe", .node = "n2", .reply = "{'state':'absent'}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "the settings of --set did not stay in effect on n2");
    ASSERT_EVENTS(3, "settings", NULL);
    ASSERT_EVENTS(2, "settings.end", "{'held':true}");
    ASSERT_SENT(3, "fault.undo", NULL);
}
END_TEST

START_TEST(settings_without_effect_end_the_run_and_are_undone)
{
    prepare_settings();
    SIM_RULE(.method = "fault.inject", .reply = "{'effect':{'state':'absent'}}");
    ASSERT_RUN(EXIT_ABORTED, "--set, n1: absent, ");
    ASSERT_SENT(3, "fault.undo", NULL);
}
END_TEST

START_TEST(forbidden_settings_are_not_sent)
{
    prepare_settings();
    SIM_RULE(.method = "node.permits", .params = "{'faults':[{'fault':'postgres.settings'}]}",
             .reply = "{'refusals':[{'fault':0, 'message':'not here'}]}");
    ASSERT_RUN(EXIT_REFUSED, "--set, n1: not here");
    ASSERT_SENT(0, "fault.undo", NULL);
}
END_TEST

/* ---- loads ---- */

START_TEST(a_user_load_that_keeps_failing_prevents_the_faults)
{
    sim_prepare("", SHORT_FAULT USER_LOAD);
    SIM_RULE(.method = "user-load.status",
             .reply = "{'transactions':0, 'failed_exits':3, 'last_error':'no table'}");
    ASSERT_RUN(EXIT_ABORTED, "no fault was injected: load app keeps failing: no table");
    ck_assert_int_eq(access("run/logs/c1-load-app.log", F_OK), 0);
    sim_check_orderly();
}
END_TEST

START_TEST(a_user_load_that_cannot_start_is_refused)
{
    sim_prepare("", SHORT_FAULT USER_LOAD);
    SIM_RULE(.method = "user-load.check", .status = STATUS_REFUSED, .error = "not allowed");
    ASSERT_RUN(EXIT_REFUSED, "c1: load app: not allowed");
}
END_TEST

START_TEST(a_stated_load_that_is_not_reached_skips_the_steps)
{
    sim_prepare("load: { wal-rate: 20MB/s }\n", SHORT_FAULT);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "10.0 MiB/s of WAL (20.0 MiB/s are stated)");
    ASSERT_EVENTS(0, "fault.inject", NULL);
    sim_check_orderly();
}
END_TEST

START_TEST(the_guard_stops_the_load_before_a_volume_is_full)
{
    sim_prepare(WITH_LOAD, "method: [{ pause: 3s }, " FREEZE_STANDBY("for: 1s") "]\n");
    SIM_RULE(.method = "postgres.backlog", .phase = "method", .node = "n2",
             .reply = "{'volumes':[{'path':'/wal', 'free_bytes':1, 'total_bytes':1000}]}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "on n2, the volume of /wal would have less than 10% free");
    ASSERT_ABOUT(sim_ms(sim_event("load.guard", NULL), sim_sent("fault.undo", "{'node':'c1'}")), 0);
}
END_TEST

START_TEST(a_step_waits_for_the_most_wal_to_replay)
{
    sim_prepare(WITH_LOAD, "method:\n"
                           "  - { pause: 5m, wait-for: { probe: backlog.redo, at-least: 90% } }\n"
                           "  - " FREEZE_STANDBY("for: 1s") "\n");
    ASSERT_PASSES();
    double percent =
        json_number_value(json_object_get(sim_event("step.waited", "{'met':true}"), "value"));
    ck_assert_double_eq_tol(percent, 80, 3); /* 3 s of WAL before the goal */
}
END_TEST

START_TEST(a_step_after_a_skipped_hold_still_follows_the_wait)
{
    sim_prepare(WITH_LOAD, "method:\n"
                           "  - { name: cache, fault: memory.cache, target: n1, for: 6m,\n"
                           "      until: most, optional: yes }\n"
                           "  - { name: most, at: cache + 10ms, pause: 5m,\n"
                           "      wait-for: { probe: backlog.redo, at-least: 90% } }\n"
                           "  - " FREEZE_STANDBY("for: 1s, after: cache") "\n");
    SIM_RULE(.method = "fault.supported", .params = "{'fault':'memory.cache'}",
             .reply = "{'supported':false, 'reason':'no cgroup'}");
    ASSERT_PASSES();
    ASSERT_EVENTS(1, "step.skipped", NULL);
    ck_assert_int_gt(
        sim_ms(sim_sent("postgres.checkpoint", NULL), sim_event("fault.injected", NULL)), 15000);
}
END_TEST

START_TEST(replay_is_held_until_it_is_as_far_behind_as_it_may_be)
{
    sim_prepare(WITH_LOAD, "method:\n"
                           "  - { name: hold, fault: process.freeze, for: 5m, until: behind,\n"
                           "      target: { role: standby, mode: all, process: startup } }\n"
                           "  - { name: behind, at: hold + 10ms, pause: 4m,\n"
                           "      wait-for: { probe: backlog.replay, at-least: 100% } }\n");
    ASSERT_PASSES();
    ASSERT_ABOUT(ms_between("fault.injected", "fault.undo"), 5000);
}
END_TEST

START_TEST(the_workload_is_reduced_for_a_slow_member)
{
    sim_prepare("", PAUSE "workload: { clients: 16, rate: 1000/s }\n");
    SIM_RULE(.method = "load.measure", .params = "{'host':'n1'}",
             .reply = "{'login_ms':900, 'statement_us':20000}");
    ASSERT_RUN(EXIT_PASS, "n1 is slow");
    ck_assert_double_lt(
        values_real((struct values){sim_sent("load.start", NULL)}, "params.workload.rate").value,
        1000);
}
END_TEST

/* ---- consumers and units ---- */

START_TEST(a_slot_that_cannot_be_removed_is_named_with_its_remedy)
{
    sim_prepare(WITH_SLOTS, PAUSE STREAM);
    SIM_RULE(.method = "fault.undo", .node = "n1", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_NOT_RECOVERED,
               "may remain on n1 and retain WAL; remove it with `SELECT pg_drop_replication_slot(");
}
END_TEST

START_TEST(a_slot_without_its_copies_prevents_the_faults)
{
    sim_prepare(WITH_SLOTS, SHORT_FAULT STREAM);
    SIM_RULE(.method = "fault.observe", .node = "n3",
             .reply = "{'state':'absent', 'text':'no copy'}");
    ASSERT_RUN(EXIT_ABORTED, "could not prepare the check change-stream: on n3, no copy");
    sim_check_orderly();
}
END_TEST

START_TEST(a_unit_that_ordeal_has_to_start_fails_the_recovery)
{
    sim_prepare(OBSERVED, SHORT_FAULT);
    SIM_RULE(.method = "units.watch", .reply = "{'units':[{'name':'pg.service'}]}");
    SIM_RULE(.method = "units.start", .params = "{'all':true, 'faulted':true}",
             .reply = "{'started':[{'unit':'pg.service', 'why':'which had failed'}]}");
    ASSERT_RUN(EXIT_FAIL, "Ordeal had to start pg.service on n3, which had failed");
    ASSERT_EVENTS(1, "unit.started", NULL);
    ASSERT_SENT(0, "units.start", "{'phase':'method', 'params':{'all':true}}");
}
END_TEST

/* ---- proxies ---- */

START_TEST(a_full_pool_gets_its_connections_back_once_no_fault_is_active)
{
    sim_prepare(BEHIND_PROXY, SHORT_FAULT "workload: { clients: 8, rate: 10/s }\n");
    SIM_RULE(.method = "load.pool", .reply = "{'pooler':true, 'by_session':true}");
    SIM_RULE(.method = "load.status", .skip = 8, .reply = "{'pool_full':true}");
    ASSERT_RUN(EXIT_PASS, "the pooler admitted no new logins");
    ASSERT_SENT(1, "load.start", "{'params':{'workload':{'clients':3}}}");
    ASSERT_SENT(1, "load.yield", "{'phase':'recovery'}");
}
END_TEST

static void prepare_proxy(const char *connections)
{
    sim_prepare(BEHIND_PROXY "power:\n" SIM_NODES(
                    "  - { name: lb, address: 10.0.0.8, zone: a, roles: [proxy] }\n"),
                "method: [{ fault: process.freeze, target: { role: proxy, process: haproxy },\n"
                "           at: 2s, for: 1s }]\n");
    SIM_RULE(.method = "node.connections", .node = "lb", .reply = connections);
}

START_TEST(a_fault_on_a_proxy_counts_only_if_the_clients_use_it)
{
    prepare_proxy(NULL);
    ASSERT_RUN(EXIT_REFUSED, "haproxy does not run on any node that it may hit");
    prepare_proxy("{'haproxy':{}}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "no connection of the clients led through it");
    prepare_proxy("{'haproxy':{'accepted':{'10.0.0.8 5000':9}}}");
    ASSERT_PASSES();
}
END_TEST

/* ---- actions ---- */

START_TEST(a_failed_action_is_quoted_and_skips_the_rest)
{
    sim_prepare(OBSERVED
                "actions: [{ name: move, run: [sh, -c, 'echo not $ORDEAL_NODE; exit 3'] }]\n",
                "method: [{ action: move, target: n2 }, " KILL_PRIMARY "]\n");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "action move failed: it exited with code 3");
    ASSERT_SAYS("not n2\n");
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

START_TEST(a_failed_undo_of_an_action_is_not_clean)
{
    sim_prepare(OBSERVED
                "actions: [{ name: move, run: ['true'], undo: ['false'], watch-for: 0s }]\n",
                "method: [{ action: move }]\n");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "the undo of action move failed");
    struct owed_undos owed = {0};
    OWNED_ARENA struct arena *arena = arena_new();
    ck_assert_int_eq(owed_undos_list(arena, sim_run.topology->name, &owed, &(struct error){0}),
                     STATUS_OK);
    ck_assert_uint_eq(owed.count, 1);
    ck_assert_str_eq(owed.items[0].action, "move");
    ASSERT_EVENTS(1, "run.end", "{'clean':false}");
}
END_TEST

START_TEST(an_action_without_a_failover_is_no_pass)
{
    sim_prepare(OBSERVED WITH_ACTION, MOVE);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "no failover began within 5s of the action");
}
END_TEST

START_TEST(the_watch_after_an_action_begins_again_with_each_outage)
{
    sim_prepare(OBSERVED WITH_ACTION, MOVE);
    sim_run.topology->actions.items[0].watch_ms = 5000;
    SIM_RULE(.method = "action.start", .then = model_fail_over, .after_ms = 300);
    SIM_RULE(.method = "action.start", .then = model_fail_over, .after_ms = 4000);
    sim_execute();
    ASSERT_ABOUT(ms_between("action", "action.watched"), 4000 + 5000 + 3000);
    ASSERT_EVENTS(1, "recovered", NULL);
}
END_TEST

/* ---- a connection string ---- */

START_TEST(only_the_schemas_of_dead_runs_are_dropped)
{
    sim_prepare(BY_URL, PAUSE);
    close(run_lock_take("dead"));
    SIM_RULE(
            .method = "postgres.preflight",
            .reply =
                "{'access':{'schemas':[{'name':'a', 'run':'dead'}, {'name':'b', 'run':'other'}]}}");
    ASSERT_RUN(EXIT_PASS, "dropped schema a, which run dead had left");
    ASSERT_SENT(0, "load.prepare", "{'params':{'of':'other'}}");
    ASSERT_SENT(0, "node.fingerprint", NULL);
}
END_TEST

START_TEST(a_former_primary_may_keep_the_schema)
{
    sim_prepare(BY_URL WITH_ACTION, MOVE);
    SIM_RULE(.method = "action.start", .then = model_fail_over, .after_ms = 300);
    SIM_RULE(.method = "postgres.state", .phase = "checks", .reply = "{'reached':{'standbys':1}}");
    ASSERT_RUN(EXIT_PASS, "connected standbys: 2 at the start, 1 at the end");
    ASSERT_SAYS("unless the former primary returns as a standby");
}
END_TEST

/* ---- a game day ---- */

static int keyboard;

static void type(void *line)
{
    dprintf(keyboard, "%s\n", (const char *) line);
}

static void end_input(void *)
{
    shutdown(keyboard, SHUT_WR); /* the process of the live page has it open, too */
    close(keyboard);
}

static void type_at(int64_t ms, const char *line)
{
    sim_after(ms, type, arena_strdup(sim.arena, line));
}

static void prepare_game_day(const char *topology, const char *scenario)
{
    int ends[2];

    sim_prepare(topology, scenario);
    sim_run.options.gameday = true;
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    ck_assert_int_eq(dup2(ends[0], STDIN_FILENO), STDIN_FILENO);
    close(ends[0]);
    keyboard = ends[1];
    SIM_RULE(.method = "session.close", .times = 1, .then = end_input);
}

START_TEST(each_step_waits_for_the_operator)
{
    prepare_game_day("", "method: [" KILL_PRIMARY ", " FREEZE_STANDBY("for: 1s") "]\n");
    type_at(5000, "go");
    type_at(7000, "note the pager rang");
    type_at(9000, "skip");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "the operator said skip");
    ASSERT_ABOUT(ms_between("run.start", "fault.inject"), 5000);
    ASSERT_EVENTS(1, "operator.note", "{'text':'the pager rang'}");
}
END_TEST

START_TEST(the_operator_is_asked_again_if_the_target_changes)
{
    prepare_game_day(OBSERVED, "method: [" KILL_PRIMARY "]\n");
    sim_after(3000, model_fail_over, NULL);
    type_at(6000, "stop");
    ASSERT_RUN(EXIT_ABORTED, "has changed");
    ASSERT_EVENTS(2, "operator.prompt", NULL);
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

START_TEST(a_game_day_does_not_wait_for_ever)
{
    prepare_game_day("", SHORT_FAULT);
    sim_run.options.max_wait_ms = 5000;
    ASSERT_RUN(EXIT_ABORTED, "waited for the operator for more than 5s");
    sim_check_orderly();
}
END_TEST

static void suspend(void *)
{
    sim.now_ns += 6 * NS_PER_SECOND;
}

START_TEST(a_suspended_game_day_is_aborted)
{
    prepare_game_day("", SHORT_FAULT);
    sim_after(3000, suspend, NULL);
    ASSERT_RUN(EXIT_ABORTED, "ordeal was suspended for 6 s");
}
END_TEST

TEST_MAIN("parts", 60, NULL, sim_remove, settings_are_observed_and_undone_on_each_database_node,
          settings_without_effect_end_the_run_and_are_undone, forbidden_settings_are_not_sent,
          a_user_load_that_keeps_failing_prevents_the_faults,
          a_user_load_that_cannot_start_is_refused,
          a_stated_load_that_is_not_reached_skips_the_steps,
          the_guard_stops_the_load_before_a_volume_is_full, a_step_waits_for_the_most_wal_to_replay,
          a_step_after_a_skipped_hold_still_follows_the_wait,
          replay_is_held_until_it_is_as_far_behind_as_it_may_be,
          the_workload_is_reduced_for_a_slow_member,
          a_slot_that_cannot_be_removed_is_named_with_its_remedy,
          a_slot_without_its_copies_prevents_the_faults,
          a_unit_that_ordeal_has_to_start_fails_the_recovery,
          a_full_pool_gets_its_connections_back_once_no_fault_is_active,
          a_fault_on_a_proxy_counts_only_if_the_clients_use_it,
          a_failed_action_is_quoted_and_skips_the_rest, a_failed_undo_of_an_action_is_not_clean,
          an_action_without_a_failover_is_no_pass,
          the_watch_after_an_action_begins_again_with_each_outage,
          only_the_schemas_of_dead_runs_are_dropped, a_former_primary_may_keep_the_schema,
          each_step_waits_for_the_operator, the_operator_is_asked_again_if_the_target_changes,
          a_game_day_does_not_wait_for_ever, a_suspended_game_day_is_aborted)
