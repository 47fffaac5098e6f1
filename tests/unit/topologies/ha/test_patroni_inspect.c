/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What the Patroni driver learns before a run, and what it refuses. */
#include <stdcountof.h>

#include "tests/support/sim/ha_scene.h"
#include "tests/unit/topologies/ha/patroni_answers.h"

static json_t *answers[3]; /* for each node of the model: path or method to body */

static void answer(struct sim_message *request)
{
    const json_t *own = answers[request->agent - sim.agents];
    json_t *body = json_object_get(own, json_text(request->params, "path", request->method));

    json_decref(request->reply);
    request->reply =
        same(request->method, "ha.request")
            ? json_pack("{s:i, s:O?}", "status", body != NULL ? 200 : 502, "body", body)
            : json_incref(body);
}

static struct arena *arena;
static struct error err;

static enum status inspect(void)
{
    return ha_inspect(&scene, arena, &err);
}

static void setup(void)
{
    setup_scene();
    SIM_RULE(.method = "ha.request", .edit = answer);
    SIM_RULE(.method = "ha.watchdog", .edit = answer);
    scene.driver = ha_find("patroni");
    arena = arena_new();
    for (size_t i = 0; i < 3; i++) {
        answers[i] = quoted_json("{'/config':{'ttl':40,'synchronous_mode':'quorum'},"
                                 "'/patroni':{'state':'running','patroni':{'version':'4.1.5'}},"
                                 "'ha.watchdog':{'device':null,'boot_id':'one'}}");
        json_object_set_new(answers[i], "/cluster",
                            cluster_answer("leader", "quorum_standby", "quorum_standby"));
    }
    ck_assert_msg(inspect() == STATUS_OK, "%s", err.message);
}

static void teardown(void)
{
    for (size_t i = 0; i < 3; i++)
        json_decref(answers[i]);
    arena_free(arena);
    buffer_done(&scene_calls);
}

static void change(size_t node, const char *path, const char *members)
{
    ck_assert_int_eq(
        json_object_update_new(json_object_get(answers[node], path), quoted_json(members)), 0);
}

static void assert_refused(const char *why)
{
    ck_assert_int_eq(inspect(), STATUS_REFUSED);
    assert_contains(err.message, why);
}

START_TEST(the_settings_are_kept_and_predict)
{
    struct ha_window window = {0};

    ck_assert_int_eq(json_number(scene.settings.values, "ttl", 0), 40);
    ck_assert_str_eq(json_text(scene.settings.values, "synchronous_mode", ""), "quorum");
    assert_contains(scene.settings.durability_advice, "synchronous_mode_strict");
    ck_assert(scene.driver->predict(&scene, FAILURE_NODE, &window));
    ck_assert_int_eq(window.min_ms, 30000);
    ck_assert_int_eq(window.max_ms, scene.settings.failover_ms);
}
END_TEST

START_TEST(the_leaders_watchdog_counts_and_must_be_known)
{
    ck_assert_int_eq(scene.settings.watchdog_ms, 0);
    change(0, "ha.watchdog", "{'device':'/dev/watchdog'}");
    ck_assert_int_eq(inspect(), STATUS_OK);
    ck_assert_int_eq(scene.settings.watchdog_ms, 35000);
    SIM_RULE(.node = "n1", .method = "ha.watchdog", .status = STATUS_TIMEOUT);
    ck_assert_int_ne(inspect(), STATUS_OK);
    assert_contains(err.message, "could not determine whether Patroni on n1 has a watchdog");
}
END_TEST

START_TEST(a_paused_cluster_is_refused)
{
    for (size_t i = 0; i < 3; i++)
        change(i, "/config", "{'pause':true}");
    assert_refused("Patroni is paused");
}
END_TEST

START_TEST(a_member_that_is_still_paused_is_refused)
{
    change(2, "/patroni", "{'pause':true}");
    assert_refused("Patroni is paused");
}
END_TEST

START_TEST(any_missing_answer_is_refused)
{
    static const char *const paths[] = {"/config", "/cluster", "/patroni"};

    for (size_t i = 0; i < countof(paths); i++) {
        json_t *kept = json_incref(json_object_get(answers[2], paths[i]));

        json_object_del(answers[2], paths[i]);
        assert_refused(
            arena_printf(arena, "on n3 is unknown: GET %s returned HTTP status 502", paths[i]));
        json_object_set_new(answers[2], paths[i], kept);
    }
    set_silent("n2", true);
    assert_refused("on n2 is unknown: agent is not connected");
    set_silent("n2", false);
    change(0, "/patroni", "{'patroni':{}}");
    assert_refused("does not report a Patroni version");
}
END_TEST

START_TEST(a_standby_cluster_and_a_scheduled_switchover_are_refused)
{
    change_member(json_object_get(answers[0], "/cluster"), 0, "{'role':'standby_leader'}");
    assert_refused("no database node holds Patroni's leader lock");
    change(0, "/cluster",
           "{'scheduled_switchover':{'at':'2030-01-01T00:00:00+00:00','from':'n1'}}");
    assert_refused("scheduled for 2030-01-01");
}
END_TEST

START_TEST(the_cluster_is_healthy_only_in_the_view_of_every_member)
{
    struct ha_state state;

    ck_assert_int_eq(scene.driver->state(&scene, arena, &state, &err), STATUS_OK);
    ck_assert_msg(ha_healthy(&state, &err), "%s", err.message);
    change_member(json_object_get(answers[2], "/cluster"), 1, "{'role':'replica'}");
    ck_assert_int_eq(scene.driver->state(&scene, arena, &state, &err), STATUS_OK);
    ck_assert(!ha_healthy(&state, &err));
    assert_contains(err.message, "Patroni has made 1 of 2 standbys synchronous");
}
END_TEST

START_TEST(a_member_before_version_3_is_refused)
{
    change(2, "/patroni", "{'patroni':{'version':'3.0.0'}}");
    ck_assert_int_eq(inspect(), STATUS_OK);
    change(2, "/patroni", "{'patroni':{'version':'2.1.3'}}");
    assert_refused("n3 runs Patroni 2.1.3");
}
END_TEST

START_TEST(permanent_slots_are_named_if_there_are_any)
{
    OWNED_JSON json_t *names = json_pack("[s, s]", "barman", "cdc");

    ck_assert_ptr_null(json_object_get(scene.settings.values, "permanent_slots"));
    change(0, "/config", "{'slots':{'barman':null,'cdc':{'type':'logical'}}}");
    ck_assert_int_eq(inspect(), STATUS_OK);
    ck_assert(json_equal(json_object_get(scene.settings.values, "permanent_slots"), names));
}
END_TEST

START_TEST(every_members_version_is_kept)
{
    change(0, "/patroni", "{'patroni':{'version':'5.0.0'}}");
    change(1, "/patroni", "{'patroni':{'version':'4.1.10'}}");
    ck_assert_int_eq(inspect(), STATUS_OK);
    OWNED_JSON json_t *all = quoted_json("['4.1.5','4.1.10','5.0.0']");
    ck_assert_str_eq(json_text(scene.settings.values, "version", ""), "4.1.5");
    ck_assert(json_equal(json_object_get(scene.settings.values, "versions"), all));
}
END_TEST

START_TEST(a_backoff_defers_the_election_and_spares_the_primary)
{
    struct ha_window window = {0};
    int64_t without_ms = scene.settings.failover_ms;

    ck_assert(!scene.settings.awaits_end_of_wal);
    for (size_t i = 0; i < 3; i++) {
        change(i, "/config", "{'primary_race_backoff':60}");
        change(i, "/patroni", "{'patroni':{'version':'5.0.0'}}");
    }
    ck_assert_int_eq(inspect(), STATUS_OK);
    ck_assert(scene.settings.awaits_end_of_wal);
    ck_assert(scene.driver->predict(&scene, FAILURE_NODE, &window));
    ck_assert_int_eq(window.min_ms, 40000);
    ck_assert_int_eq(window.max_ms, without_ms + 20000);
    ck_assert(scene.driver->predict(&scene, FAILURE_MANAGER, &window));
    ck_assert_int_eq(window.max_ms, without_ms + 60000);
}
END_TEST

TEST_MAIN("patroni_inspect", 20, setup, teardown, the_settings_are_kept_and_predict,
          the_leaders_watchdog_counts_and_must_be_known, a_paused_cluster_is_refused,
          a_member_that_is_still_paused_is_refused, any_missing_answer_is_refused,
          a_standby_cluster_and_a_scheduled_switchover_are_refused,
          the_cluster_is_healthy_only_in_the_view_of_every_member,
          a_member_before_version_3_is_refused, permanent_slots_are_named_if_there_are_any,
          every_members_version_is_kept, a_backoff_defers_the_election_and_spares_the_primary)
