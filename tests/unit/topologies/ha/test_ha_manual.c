/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The runbook of `ha: manual` against a model of three nodes: what it does, and in which order. */
#include "tests/support/sim/ha_scene.h"

static void setup(void)
{
    setup_scene();
    begin("manual");
}

/* ---- begin ---- */

START_TEST(it_begins_with_votes_and_an_open_endpoint)
{
    ck_assert_str_eq(sim.route, "n1");
    attend_for(5000);
    ck_assert_uint_eq(scene_event_count, 0);
    ck_assert_int_eq(called("postgres.quorum-wait"), -1);
}
END_TEST

START_TEST(it_does_not_begin_without_a_primary)
{
    struct error err = {0};
    struct ha other = scene;

    crash_server("n1");
    ck_assert_int_eq(scene.driver->begin(&other, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "0 of 3 database nodes are primary"));
}
END_TEST

/* A busy host: the preflight has just seen it lead. */
START_TEST(it_begins_when_the_primary_answers_late)
{
    struct error err = {0};
    struct ha other = scene;

    SIM_RULE(.node = "n1", .method = "postgres.state", .status = STATUS_TIMEOUT,
             .until_ns = sim.now_ns + 2000 * NS_PER_MS);
    ck_assert_msg(scene.driver->begin(&other, &err) == STATUS_OK, "%s", err.message);
    scene.driver->end(&other);
}
END_TEST

START_TEST(it_does_not_begin_with_a_member_that_never_catches_up)
{
    struct error err = {0};
    struct ha other = scene;

    model[2].receiving = false;
    ck_assert_int_eq(scene.driver->begin(&other, &err), STATUS_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(err.message, "n3 did not catch up with n1"));
}
END_TEST

START_TEST(it_begins_before_any_load_runs)
{
    struct ha other = scene;
    struct error err = {0};

    SIM_RULE(.node = "c1", .method = "load.route", .status = STATUS_NOT_FOUND);
    ck_assert_int_eq(scene.driver->begin(&other, &err), STATUS_OK);
    scene.driver->end(&other);
    sim.rules[0].status = STATUS_UNREACHABLE;
    ck_assert_int_eq(scene.driver->begin(&other, &err), STATUS_UNREACHABLE);
    ck_assert_ptr_nonnull(strstr(err.message, "endpoint on client node c1"));
}
END_TEST

/* ---- failover ---- */

START_TEST(a_dead_primary_is_replaced_step_by_step)
{
    attend_for(2000);
    int64_t died_ns = sim.now_ns;
    crash_server("n1");
    attend_for(3000);

    assert_order("c1 load.route closed", "n1 postgres.fence");
    assert_order("n1 postgres.fence", "n2 postgres.receiver\n");
    assert_order("n3 postgres.receiver\n", "n2 postgres.promote");
    assert_order("n2 postgres.promote", "n2 postgres.slots");
    assert_order("n2 postgres.slots", "n3 postgres.receiver n2");
    assert_order("n2 postgres.quorum-wait", "c1 load.route n2");
    ck_assert_str_eq(sim.route, "n2");
    ck_assert_int_ge(told("ha.detect")->at_ns - died_ns, 900 * NS_PER_MS);
    ck_assert_int_le(told("ha.route")->at_ns - died_ns, 1500 * NS_PER_MS);
    ck_assert_str_eq(told("ha.detect")->node, "n1");
    ck_assert(json_flag(told("ha.fence")->details, "fenced", false));
    ck_assert_str_eq(json_text(told("ha.fence")->details, "path", ""), "control");
    ck_assert_str_eq(json_text(told("ha.elect")->details, "chosen", ""), "n2");
    ck_assert_int_eq(json_number(told("ha.elect")->details, "needed", 0), 2);
    ck_assert_int_eq(json_number(told("ha.elect")->details, "reachable", 0), 2);
    ck_assert_uint_eq(json_array_size(json_object_get(told("ha.elect")->details, "candidates")), 2);
    ck_assert_int_eq(json_number(told("ha.promote")->details, "timeline", 0), 2);
    ck_assert_str_eq(json_text(told("ha.promote")->details, "fork_lsn", ""), "0/5000000");
    ck_assert(!json_flag(told("ha.promote")->details, "allow_loss", true));
    ck_assert_str_eq(told("ha.rejoin")->node, "n3");
    ck_assert_uint_eq(times_told("ha.promote"), 1);
    ck_assert_uint_eq(times_told("ha.refuse"), 0);
}
END_TEST

START_TEST(writes_go_on_after_the_failover)
{
    crash_server("n1");
    attend_for(3000);
    size_t events = scene_event_count;
    attend_for(10000);
    ck_assert_uint_eq(scene_event_count, events);
    ck_assert_int_eq(scene_last_ack(NULL), sim.now_ns);
}
END_TEST

START_TEST(the_lagging_standby_is_not_chosen)
{
    attend_for(1500);
    model[1].receiving = false;
    model[0].lsn = 0x6000000;
    model_flow();
    crash_server("n1");
    attend_for(3000);
    ck_assert_str_eq(told("ha.promote")->node, "n3");
    assert_order("n3 postgres.promote", "n2 postgres.receiver n3");
    ck_assert_str_eq(sim.route, "n3");
}
END_TEST

START_TEST(a_receiver_that_cannot_be_stopped_still_votes_when_fenced)
{
    attend_for(1500);
    SIM_RULE(.node = "n3", .method = "postgres.receiver", .status = STATUS_TIMEOUT);
    crash_server("n1");
    attend_for(3000);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
    /* no quorum yet: the endpoint stays closed */
    ck_assert_ptr_null(sim.route);
    sim.rules[0].method = NULL;
    attend_for(3000);
    ck_assert_str_eq(sim.route, "n2");
    ck_assert_uint_eq(times_told("ha.promote"), 1);
}
END_TEST

START_TEST(a_late_primary_is_not_replaced_while_it_acknowledges_writes)
{
    SIM_RULE(.node = "n1", .method = "postgres.state", .status = STATUS_TIMEOUT);
    for (int i = 0; i < 5; i++) {
        sim.stalled = false;
        attend_for(50);
        sim.stalled = true;
        attend_for(2000);
    }
    ck_assert_int_lt(called("postgres.fence"), 0);
    attend_for(2000);
    ck_assert_int_ge(called("n1 postgres.fence"), 0);
}
END_TEST

START_TEST(a_frozen_primary_is_fenced)
{
    model[0].accepting = false;
    model[0].frozen = true;
    attend_for(3000);
    assert_order("n1 postgres.fence", "n2 postgres.promote");
    ck_assert(!model[0].running);
    ck_assert_ptr_nonnull(
        strstr(told("ha.fence")->text, "PostgreSQL is running but not responding"));
}
END_TEST

START_TEST(a_partitioned_primary_is_asked_for_a_commit_and_fenced)
{
    model[0].cut = true;
    attend_for(3000);
    assert_order("n1 postgres.quorum-wait", "n1 postgres.fence");
    assert_order("n1 postgres.fence", "n2 postgres.promote");
    ck_assert_ptr_nonnull(strstr(told("ha.fence")->text, "cut off"));
}
END_TEST

/* Afterward all servers accept connections, but no standby acknowledges a commit. */
static void interrupt_replication(bool by_crash)
{
    for (size_t i = 0; i < 3; i++)
        model[i].accepting = (i == 0) != by_crash;
    model[0].refusal = by_crash ? "57P03" : NULL;
    model[0].cut = true;
    attend_for(2500);
    for (size_t i = 0; i < 3; i++)
        model[i].accepting = true;
    model[0].refusal = NULL;
}

/* A standby runs restore_command before it connects again. */
START_TEST(standbys_are_given_time_to_reconnect)
{
    for (int by_crash = 0; by_crash < 2; by_crash++) {
        interrupt_replication(by_crash);
        attend_for(5000);
        model[0].cut = false;
        attend_for(500);
        ck_assert_uint_eq(times_told("ha.fence"), 0);
    }
    model[0].cut = true; /* another outage, which that does not excuse */
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.fence"), 1);
}
END_TEST

START_TEST(standbys_that_never_reconnect_are_a_failover)
{
    interrupt_replication(false);
    attend_for(13000);
    ck_assert_ptr_nonnull(strstr(told("ha.fence")->text, "cut off"));
}
END_TEST

static void refuse_test_commits(int times)
{
    SIM_RULE(.node = "n1", .method = "postgres.quorum-wait", .times = times,
             .status = STATUS_DATABASE, .error = "53300");
    model[0].cut = true;
}

START_TEST(one_refused_login_decides_nothing)
{
    refuse_test_commits(1);
    attend_for(3000);
    ck_assert_ptr_nonnull(strstr(told("ha.fence")->text, "did not acknowledge a commit"));
}
END_TEST

START_TEST(a_primary_that_stays_without_slots_is_replaced)
{
    int64_t began_ns = sim.now_ns;

    refuse_test_commits(100);
    attend_for(5000);
    ck_assert_int_ge(told("ha.fence")->at_ns - began_ns, 2900 * NS_PER_MS);
    ck_assert_ptr_nonnull(strstr(told("ha.fence")->text, "no free connection slot"));
}
END_TEST

START_TEST(a_crash_restart_is_waited_for)
{
    model[0].accepting = false;
    attend_for(2500);
    ck_assert_uint_eq(times_told("ha.wait"), 1);
    ck_assert_uint_eq(times_told("ha.fence"), 0);
    model[0].accepting = true;
    attend_for(2000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_str_eq(sim.route, "n1");
}
END_TEST

START_TEST(a_restart_that_does_not_end_is_a_failover)
{
    model[0].accepting = false;
    attend_for(6000);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
}
END_TEST

/* The data volume is gone, and the WAL is on another one. */
START_TEST(io_errors_at_login_are_a_failover_although_sessions_commit)
{
    model[0].refusal = "58030";
    attend_for(3500);
    assert_order("n1 postgres.fence", "n2 postgres.promote");
    ck_assert_ptr_nonnull(strstr(told("ha.detect")->text, "logins have failed for"));
    attend_for(10000);
    ck_assert_uint_eq(times_told("ha.detect"), 1);
    ck_assert_str_eq(sim.route, "n2");
}
END_TEST

START_TEST(a_connection_storm_or_a_short_io_error_is_no_failover)
{
    model[0].refusal = "53300";
    attend_for(10000);
    ck_assert_uint_eq(scene_event_count, 0);
    for (int ms = 50; ms <= 2000; ms += 50) {
        model[0].refusal = "58030";
        attend_for(ms);
        model[0].refusal = NULL;
        attend_for(3000);
    }
    ck_assert_int_lt(called("postgres.fence"), 0);
    for (size_t i = 0; i < scene_event_count; i++)
        ck_assert_ptr_null(strstr(scene_events[i].text, "no write acknowledged"));
}
END_TEST

START_TEST(a_crashed_node_is_switched_off_through_the_power_agent)
{
    set_silent("n1", true);
    crash_server("n1");
    attend_for(3000);
    assert_order("p1 power off", "n2 postgres.promote");
    ck_assert_str_eq(json_text(told("ha.fence")->details, "path", ""), "power");
    ck_assert(json_flag(told("ha.fence")->details, "fenced", false));
}
END_TEST

START_TEST(without_a_power_driver_a_crashed_node_is_unfenced_and_refused)
{
    scene_topology.power.off = NULL;
    set_silent("n1", true);
    crash_server("n1");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert(!json_flag(told("ha.fence")->details, "fenced", true));
    ck_assert_ptr_nonnull(strstr(told("ha.refuse")->text, "not fenced by control"));
    ck_assert_uint_eq(times_told("ha.refuse"), 1);
    ck_assert_uint_eq(times_told("ha.fence"), 1);
}
END_TEST

START_TEST(control_without_a_management_network_does_not_fence)
{
    scene_topology.ha.management_network = false;
    crash_server("n1");
    attend_for(3000);
    ck_assert_int_eq(called("n1 postgres.fence"), -1);
    ck_assert_int_eq(called("p1 power"), -1);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_ptr_nonnull(strstr(told("ha.refuse")->text, "management-network: yes"));
}
END_TEST

START_TEST(fence_none_promotes_unfenced_and_says_so)
{
    scene_topology.ha.fence = "none";
    crash_server("n1");
    attend_for(3000);
    ck_assert(!json_flag(told("ha.fence")->details, "fenced", true));
    ck_assert_str_eq(json_text(told("ha.fence")->details, "path", ""), "none");
    ck_assert_str_eq(told("ha.promote")->node, "n2");
}
END_TEST

START_TEST(unfenced_a_receiver_that_runs_has_no_vote)
{
    scene_topology.ha.fence = "none";
    SIM_RULE(.node = "n3", .method = "postgres.receiver", .status = STATUS_TIMEOUT);
    crash_server("n1");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_ptr_nonnull(strstr(told("ha.refuse")->text, "1 of 'ANY 1 (n2, n3)' available"));
}
END_TEST

START_TEST(a_fence_script_is_run_with_the_node)
{
    char seen[8] = "", path[64];
    const char *const script[] = {"dd", "status=none", "if=/dev/null", path, NULL};

    snprintf(path, sizeof path, "of=/tmp/ordeal-fence-%d-{node}", (int) getpid());
    scene_topology.ha.fence = "script";
    scene_topology.ha.fence_script = script;
    crash_server("n1");
    attend_for(3000);
    snprintf(path, sizeof path, "/tmp/ordeal-fence-%d-n1", (int) getpid());
    snprintf(seen, sizeof seen, "%s", access(path, F_OK) == 0 ? "there" : "absent");
    unlink(path);
    ck_assert_str_eq(seen, "there");
    ck_assert_str_eq(told("ha.promote")->node, "n2");
}
END_TEST

START_TEST(a_fence_script_that_fails_is_no_fence)
{
    static const char *const script[] = {
        "sh", "-c", "echo \"error: no outlet for $0\"; echo bye >&2; exit 1", "{node}", NULL};

    scene_topology.ha.fence = "script";
    scene_topology.ha.fence_script = script;
    crash_server("n1");
    attend_for(2000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_ptr_nonnull(
        strstr(told("ha.refuse")->text, "exited with code 1: error: no outlet for n1"));
}
END_TEST

/* ---- refusals ---- */

START_TEST(both_standbys_lost_is_waited_out)
{
    crash_server("n2");
    crash_server("n3");
    attend_for(5000);
    ck_assert_uint_eq(times_told("ha.wait"), 1);
    ck_assert_uint_eq(times_told("ha.fence"), 0);
    ck_assert_uint_eq(times_told("ha.refuse"), 0);
    ck_assert_str_eq(sim.route, "n1");
    ck_assert(model[0].accepting);
}
END_TEST

START_TEST(primary_and_one_standby_lost_is_refused)
{
    crash_server("n1");
    crash_server("n3");
    attend_for(5000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_uint_eq(times_told("ha.fence"), 0);
    ck_assert_uint_eq(times_told("ha.refuse"), 1);
    ck_assert_ptr_nonnull(strstr(json_text(told("ha.refuse")->details, "reason", ""), "2 needed"));
}
END_TEST

START_TEST(a_standby_that_comes_back_makes_it_possible)
{
    crash_server("n1");
    crash_server("n3");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    model[2].running = model[2].accepting = true;
    attend_for(3000);
    ck_assert_str_eq(sim.route, "n2");
}
END_TEST

START_TEST(a_rebuilt_standby_has_no_vote)
{
    attend_for(1500);
    model[2].incarnation = "rebuilt-by-somebody";
    model[2].lsn = 0x5000000;
    crash_server("n1");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_ptr_nonnull(strstr(told("ha.refuse")->text, "1 of 'ANY 1 (n2, n3)' available"));
}
END_TEST

START_TEST(allowed_loss_promotes_and_says_so)
{
    scene_topology.ha.allow_loss = true;
    crash_server("n1");
    crash_server("n3");
    attend_for(4000);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
    ck_assert(json_flag(told("ha.promote")->details, "allow_loss", false));
    ck_assert(!json_flag(told("ha.elect")->details, "safe", true));
    /* and nobody is there to acknowledge: closed */
    ck_assert_ptr_null(sim.route);
}
END_TEST

START_TEST(a_standby_without_a_sync_set_is_not_promoted)
{
    attend_for(1500);
    model[1].sync_set = "";
    crash_server("n1");
    attend_for(3000);
    ck_assert_int_eq(called("postgres.promote"), -1);
    ck_assert_ptr_nonnull(
        strstr(told("ha.refuse")->text, "synchronous_standby_names is empty on n2"));
}
END_TEST

START_TEST(a_promotion_that_failed_is_asked_for_again_of_the_same_node)
{
    SIM_RULE(.node = "n2", .method = "postgres.promote", .status = STATUS_TIMEOUT);
    crash_server("n1");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    sim.rules[0].method = NULL;
    model[2].lsn += 0x100; /* too late for the other one */
    attend_for(3000);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
    ck_assert_int_eq(called("n3 postgres.promote"), -1);
}
END_TEST

START_TEST(a_promotion_whose_answer_was_lost_is_noticed)
{
    SIM_RULE(.node = "n2", .method = "postgres.promote", .status = STATUS_TIMEOUT);
    crash_server("n1");
    attend_for(2000);
    model[1].standby = model[1].receiving = false;
    model[1].timeline = 2;
    attend_for(2000);
    assert_order("n2 postgres.promoted", "n2 postgres.slots");
    ck_assert_str_eq(told("ha.promote")->node, "n2");
    ck_assert_str_eq(json_text(told("ha.promote")->details, "fork_lsn", ""), "0/5000000");
    ck_assert_str_eq(sim.route, "n2");
}
END_TEST

START_TEST(a_second_primary_is_fenced_at_once)
{
    crash_server("n1");
    attend_for(3000);
    model[0].running = model[0].accepting = true;
    attend_for(1500);
    ck_assert(!model[0].running);
    ck_assert_ptr_nonnull(strstr(told("ha.fence")->text, "second primary"));
    ck_assert_str_eq(sim.route, "n2");
}
END_TEST

START_TEST(without_load_a_dead_primary_is_still_noticed)
{
    scene_without_load = true;
    attend_for(5000);
    ck_assert_uint_eq(scene_event_count, 0);
    crash_server("n1");
    attend_for(4000);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
}
END_TEST

START_TEST(an_abort_is_passed_on)
{
    struct error err = {0};

    crash_server("n1");
    sim.now_ns += 5 * NS_PER_SECOND;
    scene_abort();
    ck_assert_int_eq(scene.driver->attend(&scene, &err), STATUS_ABORTED);
    ck_assert_str_eq(err.message, "stop condition");
}
END_TEST

TEST_MAIN("ha manual", 30, setup, end_scene, it_begins_with_votes_and_an_open_endpoint,
          it_does_not_begin_without_a_primary, it_begins_when_the_primary_answers_late,
          it_does_not_begin_with_a_member_that_never_catches_up, it_begins_before_any_load_runs,
          a_dead_primary_is_replaced_step_by_step, writes_go_on_after_the_failover,
          the_lagging_standby_is_not_chosen,
          a_receiver_that_cannot_be_stopped_still_votes_when_fenced,
          a_late_primary_is_not_replaced_while_it_acknowledges_writes, a_frozen_primary_is_fenced,
          a_partitioned_primary_is_asked_for_a_commit_and_fenced, a_crash_restart_is_waited_for,
          a_restart_that_does_not_end_is_a_failover,
          io_errors_at_login_are_a_failover_although_sessions_commit,
          a_connection_storm_or_a_short_io_error_is_no_failover,
          a_crashed_node_is_switched_off_through_the_power_agent,
          without_a_power_driver_a_crashed_node_is_unfenced_and_refused,
          control_without_a_management_network_does_not_fence,
          fence_none_promotes_unfenced_and_says_so, unfenced_a_receiver_that_runs_has_no_vote,
          a_fence_script_is_run_with_the_node, a_fence_script_that_fails_is_no_fence,
          both_standbys_lost_is_waited_out, primary_and_one_standby_lost_is_refused,
          a_standby_that_comes_back_makes_it_possible, a_rebuilt_standby_has_no_vote,
          allowed_loss_promotes_and_says_so, a_standby_without_a_sync_set_is_not_promoted,
          a_promotion_that_failed_is_asked_for_again_of_the_same_node,
          a_promotion_whose_answer_was_lost_is_noticed, a_second_primary_is_fenced_at_once,
          without_load_a_dead_primary_is_still_noticed, an_abort_is_passed_on,
          standbys_are_given_time_to_reconnect, standbys_that_never_reconnect_are_a_failover,
          one_refused_login_decides_nothing, a_primary_that_stays_without_slots_is_replaced)
