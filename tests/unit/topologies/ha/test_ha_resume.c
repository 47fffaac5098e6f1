/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * The process that follows the runbook of `ha: manual` dies at every single call of a failover and
 * of the recovery after it. Another one, which knows what the run's journal tells, brings the
 * cluster back as the first one would have: one primary that holds every acknowledged commit,
 * everybody streams, the endpoint is open.
 */
#include "lib/base/owned.h"
#include "tests/support/sim/ha_scene.h"

enum { RECOVERY_MS = 60000, MOMENTS_MIN = 15, MOMENTS_MAX = 500 };

static const uint64_t acknowledged_lsn = 0x7000000;

struct accident {
    const char *name;
    void (*happens)(void);
};

static void primary_dies(void)
{
    crash_server("n1");
}

static void primary_freezes(void)
{
    model_at("n1")->accepting = false;
    model_at("n1")->frozen = true;
}

/* Its own crash recovery would not help: another one must be promoted. */
static void primary_loses_its_data(void)
{
    crash_server("n1");
    model_at("n1")->erased = true;
    model_at("n1")->lsn = 0;
}

static void standby_loses_its_data(void)
{
    crash_server("n3");
    model_at("n3")->erased = true;
}

static struct death {
    int calls_left; /* requests that are sent at the same time are one call */
    bool last_arrives;
    int64_t called_ns;
} death;

static bool count_down(const struct sim_message *request)
{
    if (sim.now_ns != death.called_ns && death.calls_left-- == 0) {
        sim.dead = true;
        scene_abort();
    }
    death.called_ns = sim.now_ns;
    return (!sim.dead || death.last_arrives) && scene_note_call(request);
}

/* True when the process lived to the end. */
static bool fail_over_and_recover(void)
{
    int64_t until_ns = sim.now_ns + 5000 * NS_PER_MS;
    struct error err = {0};

    while (sim.now_ns < until_ns && !sim.dead) {
        if (scene.driver->attend(&scene, &err) != STATUS_OK)
            ck_assert_msg(sim.dead, "%s", err.message);
        sim.now_ns += 50 * NS_PER_MS;
        model_flow();
    }
    if (!sim.dead &&
        scene.driver->recover(&scene, sim.now_ns + RECOVERY_MS * NS_PER_MS, &err) != STATUS_OK)
        ck_assert_msg(sim.dead, "%s", err.message);
    return !sim.dead;
}

static void expect_back(const char *what)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct error why = {0};

    ck_assert_int_eq(ha_ask(&scene, arena, &state, NULL), STATUS_OK);
    ck_assert_msg(ha_healthy(&state, &why), "%s: %s\n%s", what, why.message,
                  buffer_text(&scene_calls));
    ck_assert_msg(sim.route != NULL && strcmp(sim.route, state.primary->name) == 0,
                  "%s: the endpoint is not open on %s", what, state.primary->name);
    ck_assert_msg(model_at(state.primary->name)->lsn >= acknowledged_lsn,
                  "%s: %s lacks acknowledged commits", what, state.primary->name);
    for (size_t i = 0; i < 3; i++)
        ck_assert_msg(!model[i].ruined, "%s: half a copy was started on %s", what, model[i].name);
    for (size_t i = 0; i < scene_event_count; i++)
        ck_assert_msg(strstr(scene_events[i].text, "promoted outside Ordeal") == NULL,
                      "%s: its own promotion is taken for another's", what);
}

/* Another process, with nothing but the last event ha.memory. */
static void end_it_elsewhere(const char *what)
{
    struct error err = {0};

    scene.driver->end(&scene);
    sim_pass(2 * SIM_WAY_MS);
    sim.dead = false;
    scene_connect();
    model_flow();
    ck_assert_msg(scene.driver->resume(&scene, scene_memory, &err) == STATUS_OK, "%s: %s", what,
                  err.message);
    enum status status = scene.driver->recover(&scene, sim.now_ns + RECOVERY_MS * NS_PER_MS, &err);
    ck_assert_msg(status == STATUS_OK, "%s: %s %s\n%s", what, err.message, err.detail,
                  buffer_text(&scene_calls));
    expect_back(what);
}

/* False when it did not die any more: it had fewer calls to make. */
static bool die_at(const struct accident *accident, int moment, bool last_arrives)
{
    char what[160];

    snprintf(what, sizeof what, "the primary %s, death at call %d, which %s", accident->name,
             moment, last_arrives ? "arrives" : "does not arrive");
    setup_scene();
    begin("manual");
    attend_for(1500);
    model_at("n1")->lsn = acknowledged_lsn;
    model_flow();
    attend_for(1500);
    buffer_done(&scene_calls);
    accident->happens();
    death = (struct death){.calls_left = moment, .last_arrives = last_arrives};
    sim.on_send = count_down;
    bool lived = fail_over_and_recover();
    sim.on_send = scene_note_call;
    if (lived)
        expect_back(what);
    else
        end_it_elsewhere(what);
    end_scene();
    return !lived;
}

static void die_everywhere(const struct accident *accident)
{
    for (int arrives = 0; arrives < 2; arrives++) {
        int moment = 0;

        while (moment < MOMENTS_MAX && die_at(accident, moment, arrives == 1))
            moment++;
        ck_assert_int_gt(moment, MOMENTS_MIN);
        ck_assert_int_lt(moment, MOMENTS_MAX);
    }
}

START_TEST(a_dead_primary)
{
    die_everywhere(&(struct accident){"dies", primary_dies});
}
END_TEST

START_TEST(a_frozen_primary)
{
    die_everywhere(&(struct accident){"freezes", primary_freezes});
}
END_TEST

START_TEST(a_primary_without_its_data)
{
    die_everywhere(&(struct accident){"loses its data", primary_loses_its_data});
}
END_TEST

START_TEST(a_standby_without_its_data)
{
    die_everywhere(&(struct accident){"is well and n3 is erased", standby_loses_its_data});
}
END_TEST

/* The vote of a member that was built anew since is none, also for who only read of it. */
START_TEST(what_was_rebuilt_since_has_no_vote)
{
    struct error err = {0};

    setup_scene();
    begin("manual");
    attend_for(1500);
    crash_server("n1");
    model_at("n1")->erased = true;
    model_at("n3")->incarnation = "another";
    scene.driver->end(&scene);
    ck_assert_int_eq(scene.driver->resume(&scene, scene_memory, &err), STATUS_OK);
    ck_assert_int_eq(scene.driver->recover(&scene, sim.now_ns + 5000 * NS_PER_MS, &err),
                     STATUS_TIMEOUT);
    ck_assert_ptr_nonnull(
        strstr(told("ha.refuse")->text, "1 of 'ANY 1 (n2, n3)' available, 2 needed"));
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    end_scene();
}
END_TEST

static enum status resume(struct error *err)
{
    scene.driver->end(&scene);
    return scene.driver->resume(&scene, scene_memory, err);
}

/* A promotion was asked for and never came; an operator has started the old primary since. */
START_TEST(who_serves_now_is_not_replaced)
{
    struct error err = {0};

    setup_scene();
    begin("manual");
    attend_for(1500);
    SIM_RULE(.node = "n2", .method = "postgres.promote", .status = STATUS_TIMEOUT);
    crash_server("n1");
    attend_for(3000);
    ck_assert_str_eq(json_text(scene_memory, "stage", ""), "promoting");
    sim.rules[0].method = NULL;
    model_at("n1")->running = model_at("n1")->accepting = true;
    buffer_done(&scene_calls);
    ck_assert_int_eq(resume(&err), STATUS_OK);
    ck_assert_int_eq(scene.driver->recover(&scene, sim.now_ns + 5000 * NS_PER_MS, &err), STATUS_OK);
    ck_assert_int_eq(called("postgres.promote"), -1);
    ck_assert_int_eq(called("postgres.fence"), -1);
    ck_assert_str_eq(sim.route, "n1");
    end_scene();
}
END_TEST

/* The new primary is down, and somebody has started the old one: both may hold what clients wrote.
 */
START_TEST(a_replaced_primary_that_serves_alone_is_left_to_a_person)
{
    struct error err = {0};

    setup_scene();
    begin("manual");
    attend_for(1500);
    crash_server("n1");
    attend_for(3000);
    crash_server("n2");
    model_at("n1")->running = model_at("n1")->accepting = true;
    ck_assert_int_eq(resume(&err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "n1 is the only primary, on timeline 1"));
}
END_TEST

START_TEST(a_journal_of_other_nodes_is_refused)
{
    OWNED_JSON json_t *told_elsewhere =
        json_pack("{s:s, s:i, s:s, s:[], s:n, s:{}, s:[], s:s}", "primary", "db7", "timeline", 1,
                  "incarnation", "", "sync_sets", "weak", "votes", "deposed", "stage", "calm");
    struct error err = {0};

    setup_scene();
    scene.driver = ha_find("manual");
    ck_assert_int_eq(scene.driver->resume(&scene, told_elsewhere, &err), STATUS_INVALID);
    ck_assert_ptr_nonnull(strstr(err.message, "not a database node"));
    ck_assert_ptr_null(ha_find("observe")->resume);
}
END_TEST

/* Without `deposed`, a replaced primary would be started again. */
START_TEST(an_incomplete_memory_is_refused)
{
    struct error err = {0};

    setup_scene();
    begin("manual");
    scene.driver->end(&scene);
    ck_assert_int_eq(json_object_del(scene_memory, "deposed"), 0);
    ck_assert_int_eq(scene.driver->resume(&scene, scene_memory, &err), STATUS_INVALID);
    ck_assert_str_eq(err.message, "the event ha.memory: \"deposed\" is missing");
    end_scene();
}
END_TEST

TEST_MAIN("ha manual, resumed", 60, NULL, NULL, a_dead_primary, a_frozen_primary,
          a_primary_without_its_data, a_standby_without_its_data,
          what_was_rebuilt_since_has_no_vote, who_serves_now_is_not_replaced,
          a_replaced_primary_that_serves_alone_is_left_to_a_person,
          a_journal_of_other_nodes_is_refused, an_incomplete_memory_is_refused)
