/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The runbook of `ha: manual` on layouts other than a star with a slot for each standby. */
#include "lib/base/owned.h"
#include "tests/support/sim/ha_scene.h"

#define HOUR "3600000"

static void recover(void)
{
    struct error err = {0};
    enum status status = scene.driver->recover(&scene, sim.now_ns + 60 * NS_PER_SECOND, &err);

    ck_assert_msg(status == STATUS_OK, "%s", err.message);
}

static void kill_primary(void)
{
    attend_for(3000);
    crash_server("n1");
    attend_for(3000);
}

static bool has_slot(const char *node, const char *name)
{
    const char *const *slots = model_at(node)->slots;

    for (size_t i = 0; i < 4 && slots[i] != NULL; i++)
        if (strcmp(slots[i], name) == 0)
            return true;
    return false;
}

static void assert_never_copied(const char *node)
{
    char call[64];

    snprintf(call, sizeof call, "%s postgres.rewind", node);
    ck_assert_int_eq(called(call), -1);
    snprintf(call, sizeof call, "%s postgres.rebuild", node);
    ck_assert_int_eq(called(call), -1);
}

/* n2 is delayed and outside the quorum. Its name would win a tie. */
static void delay_n2(void)
{
    model_at("n2")->delay = HOUR;
    model_at("n1")->sync_set = "ANY 1 (n3)";
    model_at("n3")->sync_set = "ANY 1 (n1)";
}

static void cascade(const char *node, const char *upstream)
{
    model_at(node)->cascades = true;
    model_at(node)->source = upstream;
    model_at("n1")->slots[0] = upstream;
    model_at("n1")->slots[1] = NULL;
    model_at(upstream)->slots[0] = node;
}

static enum status check_failover(struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    ck_assert_int_eq(ha_ask(&scene, arena, &state, NULL), STATUS_OK);
    return scene.driver->check_failover(&scene, &state, err);
}

START_TEST(a_delayed_standby_is_neither_promoted_nor_copied)
{
    delay_n2();
    begin("manual");
    kill_primary();
    ck_assert_str_eq(told("ha.promote")->node, "n3");
    recover();
    ck_assert_int_ge(called("n1 postgres.rewind"), 0);
    assert_never_copied("n2");
    ck_assert_str_eq(model_at("n2")->source, "n3");
    ck_assert_uint_eq(model_at("n2")->timeline, 1);
    ck_assert(has_slot("n3", "n2"));
}
END_TEST

START_TEST(a_delayed_standby_that_does_not_start_keeps_its_data)
{
    struct error err = {0};

    delay_n2();
    begin("manual");
    crash_server("n2");
    SIM_RULE(.node = "n2", .method = "postgres.start", .status = STATUS_FAILED);
    ck_assert_int_eq(scene.driver->recover(&scene, sim.now_ns + 60 * NS_PER_SECOND, &err),
                     STATUS_TIMEOUT);
    assert_never_copied("n2");
}
END_TEST

START_TEST(the_chosen_standby_first_gets_what_a_delayed_one_has_more)
{
    model_at("n2")->delay = HOUR;
    model_at("n3")->cascades = true;
    begin("manual");
    attend_for(3000);
    crash_server("n1");
    model_at("n2")->lsn += 100;
    attend_for(3000);
    ck_assert_str_eq(told("ha.promote")->node, "n3");
    ck_assert_uint_eq(model_at("n3")->lsn, model_at("n2")->lsn);
}
END_TEST

START_TEST(a_commit_that_only_a_delayed_standby_may_have_is_not_given_up)
{
    model_at("n2")->delay = HOUR;
    begin("manual");
    attend_for(3000);
    crash_server("n1");
    model_at("n2")->lsn += 100; /* and n3 cannot stream from a standby */
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_ptr_nonnull(strstr(told("ha.refuse")->text, "2 needed"));
}
END_TEST

START_TEST(a_short_delay_is_ordinary_lag)
{
    model_at("n2")->delay = "250";
    begin("manual");
    kill_primary();
    ck_assert_str_eq(told("ha.promote")->node, "n2");
}
END_TEST

START_TEST(a_synchronous_standby_wins_a_tie)
{
    model_at("n1")->sync_set = "FIRST 1 (\"n3\")";
    begin("manual");
    kill_primary();
    ck_assert_str_eq(told("ha.promote")->node, "n3");
}
END_TEST

START_TEST(a_cascading_standby_keeps_its_upstream)
{
    cascade("n2", "n3");
    begin("manual");
    recover();
    ck_assert(has_slot("n3", "n2"));
    ck_assert(!has_slot("n1", "n2"));
    kill_primary();
    ck_assert_str_eq(told("ha.promote")->node, "n3");
    recover();
    ck_assert_str_eq(model_at("n2")->source, "n3");
    assert_never_copied("n2");
}
END_TEST

START_TEST(a_cascading_standby_waits_for_its_upstream)
{
    cascade("n2", "n3");
    begin("manual");
    crash_server("n3");
    SIM_RULE(.node = "n3", .method = "postgres.start", .status = STATUS_FAILED);
    sim.rules[1] = sim.rules[0];
    sim.rules[1].method = "postgres.stop";
    sim.rules[0].until_ns = sim.rules[1].until_ns = sim.now_ns + 30 * NS_PER_SECOND;
    recover();
    ck_assert_str_eq(model_at("n2")->source, "n3");
    ck_assert(has_slot("n3", "n2"));
    assert_never_copied("n2");
}
END_TEST

START_TEST(standbys_keep_their_slot_names)
{
    model_at("n1")->slot = "";
    model_at("n2")->slot = model_at("n1")->slots[0] = "second";
    model_at("n3")->slot = model_at("n1")->slots[1] = "third";
    begin("manual");
    kill_primary();
    recover();
    ck_assert_str_eq(model_at("n3")->slot, "third");
    ck_assert(has_slot("n2", "third"));
    ck_assert(has_slot("n2", "n1"));
    ck_assert(!has_slot("n2", "n3"));
}
END_TEST

START_TEST(a_cluster_without_slots_gets_none)
{
    for (size_t i = 0; i < 3; i++)
        model[i].slot = "";
    model_at("n1")->slots[0] = model_at("n1")->slots[1] = NULL;
    begin("manual");
    kill_primary();
    recover();
    for (size_t i = 0; i < 3; i++) {
        ck_assert_str_eq(model[i].slot, "");
        ck_assert_ptr_null(model[i].slots[0]);
    }
}
END_TEST

START_TEST(slots_of_other_programs_stay)
{
    model_at("n1")->slots[2] = model_at("n3")->slots[0] = "barman";
    begin("manual");
    model_at("n3")->slots[1] = "n2";
    kill_primary();
    recover();
    ck_assert(has_slot("n1", "barman"));
    ck_assert(has_slot("n3", "barman"));
    ck_assert(!has_slot("n3", "n2"));
}
END_TEST

START_TEST(a_synchronous_standby_outside_the_topology_is_named_before_a_failover)
{
    struct error err = {0};

    begin("manual");
    ck_assert_int_eq(check_failover(&err), STATUS_OK);
    model_at("n1")->sync_set = "ANY 1 (n2, n3, barman)";
    ck_assert_int_eq(check_failover(&err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "lists barman, which is no database node"));
}
END_TEST

TEST_MAIN("ha layout", 30, setup_scene, end_scene, a_delayed_standby_is_neither_promoted_nor_copied,
          a_delayed_standby_that_does_not_start_keeps_its_data,
          the_chosen_standby_first_gets_what_a_delayed_one_has_more,
          a_commit_that_only_a_delayed_standby_may_have_is_not_given_up,
          a_short_delay_is_ordinary_lag, a_synchronous_standby_wins_a_tie,
          a_cascading_standby_keeps_its_upstream, a_cascading_standby_waits_for_its_upstream,
          standbys_keep_their_slot_names, a_cluster_without_slots_gets_none,
          slots_of_other_programs_stay,
          a_synchronous_standby_outside_the_topology_is_named_before_a_failover)
