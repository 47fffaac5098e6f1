/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What every HA driver must keep, and the Patroni driver's requests during a run. */
#include <stdcountof.h>

#include "tests/support/sim/ha_scene.h"
#include "tests/unit/topologies/ha/patroni_answers.h"

static struct error err;

static struct sim_message held; /* its method is NULL while no request to Patroni is open */

static bool is_for_patroni(const struct sim_message *request)
{
    return strncmp(request->method, "ha.", strlen("ha.")) == 0;
}

static bool hold_request(const struct sim_message *request)
{
    if (!is_for_patroni(request))
        return scene_note_call(request);
    ck_assert_msg(held.method == NULL, "%s is sent while a request is open", request->method);
    held = *request;
    json_own(sim.arena, json_incref(held.params));
    return false;
}

/* Takes `reply`; NULL: the request times out. */
static void answer(json_t *reply)
{
    struct sim_message request = held;

    ck_assert_msg(held.method != NULL, "no request is open");
    held.method = NULL;
    request.reply = reply;
    request.status = reply != NULL ? STATUS_OK : STATUS_TIMEOUT;
    sim_deliver(&request);
}

static bool note_changes(const struct sim_message *request)
{
    return same(request->method, "ha.request") || scene_note_call(request);
}

static void setup(void)
{
    setup_scene();
    scene_topology.endpoint.managed = false;
    sim.route = "n1";
    sim.on_send = hold_request;
}

/* ---- every driver ---- */

static void check_descriptor(const struct ha_driver *driver)
{
    ck_assert_msg(driver->summary != NULL && driver->whose != NULL, "%s", driver->name);
    ck_assert_msg(driver->begin != NULL && driver->state != NULL && driver->attend != NULL &&
                      driver->recover != NULL && driver->end != NULL,
                  "%s lacks a required function", driver->name);
    ck_assert_msg((driver->resume != NULL) == (driver->ordeal_may != 0),
                  "%s: exactly the drivers that act can resume", driver->name);
    ck_assert_msg(driver->predict == NULL || driver->inspect != NULL,
                  "%s predicts without settings", driver->name);
    ck_assert_msg(driver->process == NULL || driver->ordeal_may == 0,
                  "%s: Ordeal would act beside the manager's daemon", driver->name);
    ck_assert_msg(!ha_may(driver, HA_RESTORE) || ha_may(driver, HA_STOP_SERVER),
                  "%s restores, but may not start a server", driver->name);
    ck_assert(driver->api_port >= 0 && driver->api_port <= UINT16_MAX);
}

START_TEST(every_driver_is_complete)
{
    size_t count = 0;

    for (const char *const *name = ha_names(); *name != NULL; name++, count++) {
        const struct ha_driver *driver = ha_find(*name);

        ck_assert_ptr_nonnull(driver);
        assert_contains(ha_names_text(), *name);
        for (const char *const *other = ha_names(); other != name; other++)
            ck_assert_str_ne(*other, *name);
        check_descriptor(driver);
        scene_topology.ha.manager = *name;
        ck_assert_ptr_eq(ha_of(&scene_topology, false), driver);
        ck_assert_uint_eq(ha_of(&scene_topology, true)->ordeal_may, 0);
        ck_assert(driver->ordeal_may != 0 || ha_of(&scene_topology, true) == driver);
    }
    ck_assert_uint_ge(count, 3);
}
END_TEST

/* A change of one of these must always count as residue. */
START_TEST(no_driver_owns_what_faults_change)
{
    static const char *const settings[] = {"fsync",           "synchronous_commit", "work_mem",
                                           "max_connections", "archive_command",    "autovacuum"};

    for (const char *const *name = ha_names(); *name != NULL; name++)
        for (size_t i = 0; i < countof(settings); i++)
            ck_assert_msg(!ha_owns_setting(ha_find(*name), settings[i]), "%s owns %s", *name,
                          settings[i]);
}
END_TEST

START_TEST(patroni_owns_what_it_writes_at_a_demotion)
{
    static const char *const settings[] = {"recovery_target",          "recovery_target_lsn",
                                           "recovery_target_name",     "recovery_target_time",
                                           "recovery_target_timeline", "recovery_target_xid",
                                           "primary_conninfo",         "primary_slot_name"};

    for (size_t i = 0; i < countof(settings); i++) {
        ck_assert_msg(ha_owns_setting(ha_find("patroni"), settings[i]), "%s", settings[i]);
        ck_assert_msg(!ha_owns_setting(ha_find("observe"), settings[i]), "%s", settings[i]);
    }
}
END_TEST

START_TEST(a_driver_without_permissions_changes_nothing)
{
    sim.on_send = note_changes;
    for (const char *const *name = ha_names(); *name != NULL; name++) {
        if (ha_find(*name)->ordeal_may != 0)
            continue;
        model_healthy();
        begin(*name);
        crash_server("n1");
        attend_for(5000);
        ck_assert_int_eq(scene.driver->recover(&scene, deadline_in_ms(3000), &err), STATUS_TIMEOUT);
        assert_contains(err.message, "no node is primary");
        assert_contains(err.hint, scene.driver->whose);
        ck_assert_str_eq(buffer_text(&scene_calls), "");
        end_scene();
    }
}
END_TEST

/* ---- Patroni ---- */

static void pass_time(int64_t ms)
{
    sim.now_ns += ms * NS_PER_MS;
    ck_assert_int_eq(loop_turn(cluster_loop(scene.cluster), 0, &err), STATUS_OK);
}

static void answer_roles(const char *n1, const char *n2, const char *n3)
{
    ck_assert_pstr_eq(json_text(held.params, "path", NULL), "/cluster");
    answer(json_pack("{s:i, s:o}", "status", 200, "body", cluster_answer(n1, n2, n3)));
}

START_TEST(the_leader_lock_is_followed_while_writes_stall)
{
    begin("patroni");
    pass_time(1000);
    ck_assert_ptr_null(held.method);
    crash_server("n1");
    pass_time(500);
    ck_assert_pstr_eq(held.agent->name, "n2");
    answer_roles("leader", "replica", "replica");
    ck_assert_uint_eq(scene_event_count, 0);
    for (int i = 0; i < 2; i++) {
        pass_time(200);
        answer_roles("replica", "replica", "replica");
    }
    ck_assert_uint_eq(scene_event_count, 1);
    ck_assert_str_eq(told("ha.expire")->node, "n1");
    pass_time(200);
    answer_roles("replica", "replica", "leader");
    ck_assert_uint_eq(scene_event_count, 2);
    ck_assert_str_eq(told("ha.elect")->node, "n3");
    ck_assert_int_eq(json_number(told("ha.elect")->details, "resolution_ms", 0), 200);
    end_scene();
}
END_TEST

START_TEST(no_answer_is_no_expired_lock)
{
    begin("patroni");
    crash_server("n1");
    pass_time(500);
    answer(NULL);
    pass_time(200);
    ck_assert_pstr_eq(held.agent->name, "n3");
    answer(quoted_json("{'status':503,'body':{}}"));
    pass_time(200);
    ck_assert_pstr_eq(held.agent->name, "n2");
    pass_time(1000); /* one request at a time */
    scene.driver->end(&scene);
    answer_roles("replica", "leader", "replica"); /* after the end */
    pass_time(1000);
    ck_assert_ptr_null(held.method);
    ck_assert_uint_eq(scene_event_count, 0);
}
END_TEST

static void on_switched(void *argument, const struct topology_node *to, const struct error *error)
{
    ck_assert((to == NULL) != (error == NULL));
    *(const struct topology_node **) argument = to;
    err = error != NULL ? *error : (struct error){0};
}

START_TEST(a_switchover_waits_longer_than_patroni_does)
{
    const struct ha_driver *driver = ha_find("patroni");
    OWNED_JSON json_t *values = quoted_json("{'loop_wait':30}");
    const struct topology_node *to = NULL;

    scene.settings.values = values;
    driver->switchover(&scene, &scene_nodes[0], &scene_nodes[1], on_switched, &to);
    ck_assert_pstr_eq(held.method, "ha.switchover");
    ck_assert_str_eq(json_text(held.params, "leader", ""), "n1");
    ck_assert_str_eq(json_text(held.params, "candidate", ""), "n2");
    ck_assert_int_gt(json_number(held.params, "timeout_ms", 0), 60000);
    pass_time(json_number(held.params, "timeout_ms", 0));
    answer(json_pack("{s:i, s:s}", "status", 200, "body",
                     "Switched over to \"n3\" instead of \"n2\""));
    ck_assert_ptr_eq(to, &scene_nodes[2]);
    driver->switchover(&scene, &scene_nodes[2], NULL, on_switched, &to);
    ck_assert_ptr_null(json_object_get(held.params, "candidate"));
    answer(NULL);
    ck_assert_ptr_null(to);
    ck_assert_int_eq(err.code, STATUS_TIMEOUT);
}
END_TEST

/* The model's agents answer ha.request with an HTTP error. */
START_TEST(a_patroni_that_gives_no_answer_is_refused_and_not_healthy)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct ha_window window;

    sim.on_send = scene_note_call;
    scene.driver = ha_find("patroni");
    ck_assert_int_eq(ha_inspect(&scene, arena, &err), STATUS_REFUSED);
    assert_contains(err.message, "the state of Patroni on n1 is unknown");
    ck_assert(!scene.driver->predict(&scene, FAILURE_NODE, &window));
    ck_assert_int_eq(scene.driver->state(&scene, arena, &state, &err), STATUS_OK);
    ck_assert(!ha_healthy(&state, &err));
    assert_contains(err.message, "n1: could not get the cluster state from Patroni");
    buffer_done(&scene_calls);
}
END_TEST

TEST_MAIN("ha_drivers", 20, setup, NULL, every_driver_is_complete,
          no_driver_owns_what_faults_change, patroni_owns_what_it_writes_at_a_demotion,
          a_driver_without_permissions_changes_nothing,
          the_leader_lock_is_followed_while_writes_stall, no_answer_is_no_expired_lock,
          a_switchover_waits_longer_than_patroni_does,
          a_patroni_that_gives_no_answer_is_refused_and_not_healthy)
