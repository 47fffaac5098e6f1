/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What the members say, read into one state; health in words; `observe`, which only looks. */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "tests/support/postgres/state_reply.h"
#include "tests/support/sim/ha_scene.h"

static struct arena *arena;
static struct ha_state state;
static struct error why;

static void setup(void)
{
    setup_scene();
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
    buffer_done(&scene_calls);
}

static bool healthy(void)
{
    error_clear(&why);
    ck_assert_int_eq(ha_ask(&scene, arena, &state, NULL), STATUS_OK);
    return ha_healthy(&state, &why);
}

static void assert_ill(const char *says)
{
    ck_assert(!healthy());
    ck_assert_msg(strstr(why.message, says) != NULL, "\"%s\" is not in: %s", says, why.message);
}

START_TEST(drivers_are_found_by_name)
{
    ck_assert(ha_may(ha_find("manual"), HA_STOP_SERVER));
    ck_assert(ha_find("observe")->ordeal_may == 0);
    ck_assert_ptr_null(ha_find("nobody"));
}
END_TEST

START_TEST(a_healthy_cluster_is_read_whole)
{
    ck_assert(healthy());
    ck_assert_uint_eq(state.count, 3);
    ck_assert_uint_eq(state.primary_count, 1);
    ck_assert_str_eq(state.primary->name, "n1");
    ck_assert_str_eq(state.sync_set, "ANY 1 (n2, n3)");
    ck_assert(state.members[0].primary && !state.members[0].sync);
    ck_assert(state.members[1].streaming && state.members[1].sync);
    ck_assert_uint_eq(state.members[2].lsn, 0x5000000);
    ck_assert_uint_eq(state.members[2].timeline, 1);
    ck_assert_ptr_null(state.members[2].problem);
    ck_assert(state.members[2].server.accepting);
}
END_TEST

START_TEST(the_greater_of_received_and_replayed_counts)
{
    model[1].bare = true; /* receives from 0/4000000, has replayed up to 0/5000000 */
    ck_assert(healthy());
    ck_assert_uint_eq(state.members[1].lsn, 0x5000000);
}
END_TEST

START_TEST(a_silent_agent_leaves_a_member_without_a_state)
{
    set_silent("n2", true);
    assert_ill("n2: agent is not connected");
    ck_assert(!state.members[1].reachable);
    ck_assert(!state.members[1].server.accepting && !state.members[1].erased);
    set_silent("n2", false);
    SIM_RULE(.node = "n2", .method = "postgres.state", .status = STATUS_TIMEOUT);
    assert_ill("n2: agent is not responding (n2: postgres.state: scripted)");
    sim.rules[0].node = "n1";
    assert_ill("no primary has answered in time; n1: agent is not responding");
    ck_assert(ha_awaits_answer(&state));
    crash_server("n2");
    ck_assert(!healthy());
    ck_assert_msg(!ha_awaits_answer(&state), "a member is down");
}
END_TEST

START_TEST(each_illness_is_named)
{
    crash_server("n2");
    assert_ill("n2: PostgreSQL is down");
    model[1].erased = true;
    assert_ill("n2: data directory is missing");
    model_healthy();
    model[1].accepting = false;
    assert_ill("n2: PostgreSQL is running but not responding");
    model[1].restoring_ms = 3000;
    assert_ill("n2: PostgreSQL is running but not responding, waiting for restore_command");
    model_healthy();
    model[1].receiving = false;
    assert_ill("n2: not streaming (walreceiver: none)");
    model[1].restoring_ms = 3000;
    assert_ill("n2: not streaming (walreceiver: none), waiting for restore_command");
    model_healthy();
    model[1].cut = true;
    assert_ill("n2: not among the standbys streaming from n1 (application_name of those: n3; it "
               "must match the node's name or its application-name in the topology)");
    model_healthy();
    model[1].paused = true;
    assert_ill("n2: WAL replay is paused");
    model_healthy();
    model[0].timeline = 2;
    assert_ill("n2: on timeline 1, but the primary n1 is on timeline 2; n3: on timeline 1");
    model_healthy();
    crash_server("n1");
    assert_ill("no node is primary; n1: PostgreSQL is down");
    model_healthy();
    model[2].standby = false;
    assert_ill("n1: one of 2 primaries (timeline 1); n3: one of 2 primaries");
    ck_assert_ptr_null(state.primary);
}
END_TEST

START_TEST(an_unsatisfied_or_broken_sync_set_is_named)
{
    model[0].sync_set = "ANY 3 (n2, n3, n4)";
    assert_ill("n1: commits wait for 3 of 'ANY 3 (n2, n3, n4)', 2 connected");
    model[0].sync_set = "ANY 1 (n2";
    assert_ill("n1: synchronous_standby_names 'ANY 1 (n2'");
}
END_TEST

START_TEST(who_has_much_to_replay_has_not_caught_up)
{
    ck_assert(healthy() && ha_caught_up(&state, &(uint64_t){0}, &why));
    model[0].lsn += HA_REPLAY_LAG_MAX;
    ck_assert(healthy() && ha_caught_up(&state, &(uint64_t){0}, &why));
    model[0].lsn++;
    ck_assert(healthy() && !ha_caught_up(&state, &(uint64_t){0}, &why));
    ck_assert_str_eq(why.message, "n2 has 16 MiB of WAL to replay");
    ck_assert(ha_caught_up(&state, &(uint64_t){model[1].lsn}, &why));
}
END_TEST

static enum status read_reply(json_t *reply, struct ha_member *ret_member, struct error *err)
{
    *ret_member = (struct ha_member){.node = &scene_nodes[1]};
    return ha_read_member(arena, json_own(arena, reply), ret_member, err);
}

START_TEST(the_fork_is_the_end_of_the_timeline_before)
{
    struct ha_member member;
    json_t *reply = json_pack("{s:i, s:[{s:i, s:s}, {s:i, s:s}]}", "timeline", 3, "history",
                              "timeline", 1, "lsn", "0/3000000", "timeline", 2, "lsn", "0/5000148");

    ck_assert_int_eq(read_reply(state_reply(reply), &member, NULL), STATUS_OK);
    ck_assert_str_eq(member.fork_lsn, "0/5000148");
    ck_assert_int_eq(read_reply(model_state(model_at("n2")), &member, NULL), STATUS_OK);
    ck_assert_str_eq(member.fork_lsn, "");
}
END_TEST

static void assert_refused(json_t *reply, const char *key)
{
    struct error err = {0};
    enum status status = protocol_check_reply(&protocol_methods[METHOD_postgres_state],
                                              json_own(arena, reply), false, &err);

    ck_assert_msg(status == STATUS_PROTOCOL, "%s has a default", key);
    ck_assert_msg(strstr(err.message, key) != NULL, "%s", err.message);
}

START_TEST(a_server_that_answered_must_have_said_everything)
{
    static const char *const keys[] = {
        "in_recovery", "timeline",          "system_identifier",
        "lsn",         "standbys",          "slots",
        "history",     "sync_set",          "synchronous_commit",
        "time",        "segment_bytes",     "awaits_wal",
        "hung_writes", "replay_lsn",        "replay_paused",
        "data_exists", "settings",          "data_checksums",
        "hot_standby", "primary_slot_name", "recovery_min_apply_delay"};

    for (size_t i = 0; i < countof(keys); i++) {
        json_t *values[] = {NULL, json_null(), json_real(1.5)};

        for (size_t j = 0; j < countof(values); j++) {
            json_t *reply = model_state(model_at("n2"));
            json_t *holder = json_object_get(reply, keys[i]) != NULL
                                 ? reply
                                 : json_object_get(reply, "settings");

            ck_assert_int_eq(json_object_del(holder, keys[i]), 0);
            if (values[j] != NULL)
                json_object_set_new(holder, keys[i], values[j]);
            assert_refused(reply, keys[i]);
        }
    }
}
END_TEST

START_TEST(an_abort_ends_the_question)
{
    scene_abort();
    ck_assert_int_eq(ha_ask(&scene, arena, &state, &why), STATUS_ABORTED);
    ck_assert_str_eq(why.message, "stop condition");
}
END_TEST

/* ---- observe ---- */

static void observe(void)
{
    scene_topology.endpoint.managed = false;
    sim.route = "n1"; /* the clients find the primary by themselves */
    begin("observe");
}

/* What the cluster's own manager would do. */
static void somebody_promotes(const char *name)
{
    for (size_t i = 0; i < 3; i++) {
        if (strcmp(model[i].name, name) == 0) {
            model[i].standby = false;
            model[i].timeline = 2;
        } else if (model[i].accepting) {
            model[i].source = name;
            model[i].timeline = 2;
        }
    }
    sim.route = model_at(name)->name;
}

START_TEST(observe_tells_what_it_sees_and_changes_nothing)
{
    observe();
    attend_for(3000);
    ck_assert_uint_eq(scene_event_count, 0);
    crash_server("n1");
    attend_for(3000);
    int64_t promoted_ns = sim.now_ns;
    somebody_promotes("n3");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.detect"), 1);
    ck_assert_uint_eq(times_told("ha.promote"), 1);
    ck_assert_str_eq(told("ha.promote")->node, "n3");
    ck_assert_int_eq(json_number(told("ha.promote")->details, "timeline", 0), 2);
    ck_assert_str_eq(json_text(told("ha.promote")->details, "fork_lsn", ""), "0/5000000");
    ck_assert_int_le(told("ha.promote")->at_ns - promoted_ns, 160 * NS_PER_MS);
    ck_assert_uint_eq(times_told("ha.route"), 1);
    ck_assert_str_eq(buffer_text(&scene_calls), "");
    scene.driver->end(&scene);
}
END_TEST

START_TEST(observe_notices_a_switch_without_an_outage)
{
    observe();
    attend_for(1500);
    model[0].standby = true;
    model[0].receiving = true;
    somebody_promotes("n2");
    attend_for(2000);
    ck_assert_uint_eq(times_told("ha.detect"), 0);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
    scene.driver->end(&scene);
}
END_TEST

START_TEST(observe_waits_for_health_and_says_what_is_missing)
{
    observe();
    crash_server("n3");
    ck_assert_int_eq(scene.driver->recover(&scene, sim.now_ns + 3 * NS_PER_SECOND, &why),
                     STATUS_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(why.message, "n3: PostgreSQL is down"));
    ck_assert_str_eq(why.hint, "Recovery is the responsibility of the cluster's HA manager or its "
                               "administrator (ha: observe changes nothing).");
    model[2].running = model[2].accepting = true;
    ck_assert_int_eq(scene.driver->recover(&scene, sim.now_ns + 3 * NS_PER_SECOND, &why),
                     STATUS_OK);
    ck_assert_str_eq(buffer_text(&scene_calls), "");
    scene.driver->end(&scene);
}
END_TEST

/* Faster than our threshold: then its noticing was not ours to see. */
START_TEST(observe_does_not_claim_to_have_noticed_first)
{
    observe();
    attend_for(1500);
    crash_server("n1");
    attend_for(600);
    somebody_promotes("n2");
    sim.stalled = true;
    attend_for(1500);
    ck_assert_uint_eq(times_told("ha.detect"), 0);
    ck_assert_uint_eq(times_told("ha.route"), 0);
    ck_assert_int_le(json_number(told("ha.promote")->details, "resolution_ms", 0), 160);
    sim.stalled = false;
    attend_for(500);
    ck_assert_uint_eq(times_told("ha.route"), 1);
    scene.driver->end(&scene);
}
END_TEST

START_TEST(observe_sees_members_come_back)
{
    observe();
    crash_server("n3");
    attend_for(2500);
    ck_assert_uint_eq(times_told("ha.rejoin"), 0);
    model[2].running = model[2].accepting = true;
    attend_for(2500);
    ck_assert_uint_eq(times_told("ha.rejoin"), 1);
    ck_assert_str_eq(told("ha.rejoin")->node, "n3");
    ck_assert_str_eq(json_text(told("ha.rejoin")->details, "how", ""), "streaming");
    ck_assert_str_eq(buffer_text(&scene_calls), "");
    scene.driver->end(&scene);
}
END_TEST

/* The primary still lists n3, and n3 still says that it streams. */
START_TEST(a_standby_that_receives_nothing_has_not_recovered)
{
    observe();
    model[0].lsn += 0x100;
    model[1].lsn = model[0].lsn;
    ck_assert(healthy());
    ck_assert_int_eq(scene.driver->recover(&scene, deadline_in_ms(3000), &why), STATUS_TIMEOUT);
    ck_assert_str_eq(why.message, "not recovered: n3 reports streaming, but receives no WAL");
    model_flow();
    ck_assert_int_eq(scene.driver->recover(&scene, deadline_in_ms(3000), &why), STATUS_OK);
    end_scene();
}
END_TEST

static void write_ahead_of_standbys(void *)
{
    model_flow();
    model[0].lsn += 0x100;
}

START_TEST(standbys_that_trail_a_busy_primary_have_recovered)
{
    observe();
    loop_every(cluster_loop(scene.cluster), 50, write_ahead_of_standbys, NULL);
    write_ahead_of_standbys(NULL);
    ck_assert_int_eq(scene.driver->recover(&scene, deadline_in_ms(3000), &why), STATUS_OK);
    ck_assert_uint_lt(model[1].lsn, model[0].lsn);
    end_scene();
}
END_TEST

START_TEST(a_new_timeline_on_the_same_node_is_a_restart)
{
    observe();
    crash_server("n1");
    attend_for(2000);
    model_start(&model[0]);
    somebody_promotes("n1");
    attend_for(2000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_uint_eq(times_told("ha.restart"), 1);
    ck_assert_str_eq(told("ha.restart")->node, "n1");
    ck_assert_uint_eq(times_told("ha.route"), 1);
    end_scene();
}
END_TEST

START_TEST(a_synchronous_standby_is_reported_once_it_is_attached)
{
    observe();
    crash_server("n1");
    attend_for(2000);
    somebody_promotes("n2");
    model[2].receiving = false;
    attend_for(2000);
    ck_assert_uint_eq(times_told("ha.promote"), 1);
    ck_assert_uint_eq(times_told("ha.sync") + times_told("ha.route"), 0);
    model[2].receiving = true;
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.sync") + times_told("ha.route"), 2);
    ck_assert_str_eq(told("ha.sync")->node, "n2");
    ck_assert_str_eq(told("ha.sync")->text, "n3 is attached as a synchronous standby");
    ck_assert_int_le(told("ha.sync")->at_ns, told("ha.route")->at_ns + 100 * NS_PER_MS);
    ck_assert_uint_eq(times_told("ha.restart"), 0);
    end_scene();
}
END_TEST

START_TEST(an_asynchronous_standby_is_not_reported_as_synchronous)
{
    observe();
    crash_server("n1");
    model[1].sync_set = "";
    somebody_promotes("n2");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.route"), 1);
    ck_assert_uint_eq(times_told("ha.sync"), 0);
    end_scene();
}
END_TEST

START_TEST(observe_does_not_route)
{
    scene.driver = ha_find("observe");
    ck_assert_int_eq(scene.driver->begin(&scene, &why), STATUS_INVALID);
    ck_assert_str_eq(why.hint, "Use routing: hosts, or the HA manager manual.");
}
END_TEST

START_TEST(a_restart_on_the_same_timeline_is_reported)
{
    observe();
    crash_server("n1");
    attend_for(3000);
    model_start(&model[0]);
    attend_for(2000);
    ck_assert_uint_eq(times_told("ha.restart"), 1);
    ck_assert_uint_eq(times_told("ha.route"), 1);
    end_scene();
}
END_TEST

/* The primary has this walsender besides those of its two standbys. */
static bool has_namesake(const char *of_n2, const char *name, const char *sync, const char *lsn)
{
#define ROW "{'name':'%s', 'state':'streaming', 'sync_state':'%s', 'flush_lsn':'%s'}"
    memset(sim.rules, 0, sizeof sim.rules);
    SIM_RULE(.node = "n2", .method = "postgres.state", .reply = of_n2);
    SIM_RULE(.node = "n1", .method = "postgres.state",
             .reply = arena_printf(arena, "{'standbys':[" ROW "," ROW "," ROW "]}", name, sync, lsn,
                                   "n2", "quorum", "0/5000000", "n3", "quorum", "0/5000000"));
    if (healthy())
        return false;
    assert_ill("another replication client has its application_name");
    return true;
}

START_TEST(a_namesake_is_told_from_a_walsender_that_was_left_behind)
{
    static const char slotless[] = "{}",
                      slot[] = "{'receiver':{'status':'streaming', 'slot':'n2'}}";

    ck_assert(!has_namesake(slot, "other", "quorum", "0/5000000"));
    ck_assert(!has_namesake(slot, "n2", "async", "0/5000000"));
    ck_assert(!has_namesake(slotless, "n2", "quorum", "0/4000000"));
    ck_assert(has_namesake(slotless, "N2", "quorum", "0/5000000"));
    ck_assert(has_namesake(slotless, "n2", "sync", "0/4000000"));
    ck_assert(has_namesake(slot, "n2", "potential", "0/4000000"));
    ck_assert(has_namesake(slot, "n1", "quorum", "0/5000000"));
}
END_TEST

TEST_MAIN("ha state", 20, setup, teardown, drivers_are_found_by_name,
          a_healthy_cluster_is_read_whole, the_greater_of_received_and_replayed_counts,
          a_silent_agent_leaves_a_member_without_a_state, each_illness_is_named,
          an_unsatisfied_or_broken_sync_set_is_named, who_has_much_to_replay_has_not_caught_up,
          a_server_that_answered_must_have_said_everything,
          the_fork_is_the_end_of_the_timeline_before, an_abort_ends_the_question,
          observe_tells_what_it_sees_and_changes_nothing,
          observe_notices_a_switch_without_an_outage, observe_does_not_claim_to_have_noticed_first,
          observe_sees_members_come_back, observe_waits_for_health_and_says_what_is_missing,
          a_standby_that_receives_nothing_has_not_recovered,
          standbys_that_trail_a_busy_primary_have_recovered,
          a_new_timeline_on_the_same_node_is_a_restart,
          a_synchronous_standby_is_reported_once_it_is_attached,
          an_asynchronous_standby_is_not_reported_as_synchronous, observe_does_not_route,
          a_restart_on_the_same_timeline_is_reported,
          a_namesake_is_told_from_a_walsender_that_was_left_behind)
