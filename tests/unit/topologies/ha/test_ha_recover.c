/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* How `ha: manual` brings the members back, against a model of three nodes. */
#include "lib/base/owned.h"
#include "tests/support/sim/ha_scene.h"

static void setup(void)
{
    setup_scene();
    begin("manual");
}

static enum status recover(int64_t ms, struct error *err)
{
    return scene.driver->recover(&scene, sim.now_ns + ms * NS_PER_MS, err);
}

static void assert_healthy(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct error why = {0};

    ck_assert_int_eq(ha_ask(&scene, arena, &state, NULL), STATUS_OK);
    ck_assert_msg(ha_healthy(&state, &why), "%s", why.message);
}

START_TEST(the_old_primary_comes_back_by_rewind)
{
    struct error err = {0};

    crash_server("n1");
    attend_for(3000);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    assert_order("n1 postgres.rewind n2", "n1 postgres.start");
    ck_assert_str_eq(told("ha.rejoin")->node, "n1");
    ck_assert_str_eq(json_text(told("ha.rejoin")->details, "how", ""), "rewind");
    ck_assert_ptr_null(model[0].slots[0]);
    ck_assert_ptr_nonnull(model[1].slots[1]);
    assert_healthy();
}
END_TEST

START_TEST(it_comes_back_by_base_backup_when_the_rewind_fails)
{
    struct error err = {0};

    crash_server("n1");
    attend_for(3000);
    SIM_RULE(.node = "n1", .method = "postgres.rewind", .status = STATUS_FAILED);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    assert_order("n1 postgres.rewind n2", "n1 postgres.rebuild n2");
    ck_assert_str_eq(json_text(told("ha.rejoin")->details, "how", ""), "rebuild");
    assert_healthy();
}
END_TEST

START_TEST(a_node_that_is_off_is_powered_on)
{
    struct error err = {0};

    set_silent("n1", true);
    crash_server("n1");
    attend_for(3000);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    assert_order("p1 power on", "n1 postgres.rewind n2");
    assert_healthy();
}
END_TEST

START_TEST(lost_standbys_are_started)
{
    struct error err = {0};

    crash_server("n2");
    crash_server("n3");
    attend_for(3000);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_ge(called("n2 postgres.start"), 0);
    ck_assert_int_ge(called("n3 postgres.start"), 0);
    ck_assert_int_eq(called("postgres.rewind"), -1);
    ck_assert_str_eq(json_text(told("ha.rejoin")->details, "how", ""), "start");
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    assert_healthy();
}
END_TEST

START_TEST(orphans_are_killed_before_a_start)
{
    struct error err = {0};

    crash_server("n2");
    model[1].orphans = 3;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    assert_order("n2 postgres.fence", "n2 postgres.start");
    assert_healthy();
}
END_TEST

START_TEST(after_a_refusal_the_old_primary_is_started_again)
{
    struct error err = {0};

    crash_server("n1");
    crash_server("n3");
    attend_for(3000);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_ge(called("n1 postgres.start"), 0);
    ck_assert_int_eq(called("postgres.promote"), -1);
    ck_assert_int_eq(called("postgres.rewind"), -1);
    ck_assert_str_eq(sim.route, "n1");
    assert_healthy();
}
END_TEST

START_TEST(an_erased_primary_is_replaced_once_the_standbys_are_back)
{
    struct error err = {0};

    crash_server("n1");
    model[0].erased = true;
    crash_server("n3");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_str_eq(told("ha.promote")->node, "n2");
    assert_order("n3 postgres.start", "n2 postgres.promote");
    assert_order("n2 postgres.promote", "n1 postgres.rebuild n2");
    ck_assert_str_eq(sim.route, "n2");
    assert_healthy();
}
END_TEST

static void erase_a_standby(void)
{
    scene_topology.ha.from_archive = true;
    scene_topology.archive.tool = "wal-g";
    scene_topology.archive.program = scene_topology.archive.config = "/x";
    scene_topology.database.data = "/data";
    crash_server("n3");
    model[2].erased = true;
}

START_TEST(a_standby_is_built_from_the_archive)
{
    struct error err = {0};

    erase_a_standby();
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_str_eq(told("ha.restore")->node, "n3");
    ck_assert_uint_eq(times_told("ha.restore"), 1);
    assert_order("n3 postgres.rebuild n1", "n3 postgres.start");
    assert_healthy();
}
END_TEST

/* Its second try spares nobody. */
START_TEST(a_standby_that_the_archive_cannot_build_is_copied)
{
    struct error err = {0};

    erase_a_standby();
    SIM_RULE(.node = "n3", .method = "postgres.rebuild", .status = STATUS_FAILED,
             .until_ns = sim.now_ns + 200 * NS_PER_MS);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_uint_eq(times_told("ha.restore"), 1);
    assert_healthy();
}
END_TEST

static void erase_all(void)
{
    for (int i = 0; i < 3; i++) {
        crash_server(model[i].name);
        model[i].erased = true;
    }
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 0);
}

START_TEST(a_cluster_without_data_comes_back_from_its_archive)
{
    struct error err = {0};

    scene_topology.archive.tool = "wal-g";
    scene_topology.archive.program = scene_topology.archive.config = "/x";
    scene_topology.database.data = "/data";
    erase_all();
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    assert_order("n1 postgres.restore", "n1 postgres.start");
    assert_order("n1 postgres.start", "n2 postgres.rebuild n1");
    ck_assert(json_flag(told("ha.promote")->details, "allow_loss", false));
    ck_assert_str_eq(sim.route, "n1");
    assert_healthy();
}
END_TEST

START_TEST(the_kept_member_is_told_of_the_timeline_of_a_failed_restore)
{
    struct error err = {0};

    scene_topology.archive.tool = "wal-g";
    scene_topology.archive.program = scene_topology.archive.config = "/x";
    scene_topology.database.data = "/data";
    for (int i = 0; i < 3; i++)
        crash_server(model[i].name);
    SIM_RULE(.method = "postgres.state", .node = "n1", .reply = "{'timeline':4}");
    SIM_RULE(.method = "postgres.state", .node = "n2", .reply = "{'kept_timeline':1}");
    SIM_RULE(.method = "postgres.promote-kept", .params = "{'timeline':1, 'used':4, 'missing':74}",
             .status = STATUS_FAILED, .error = "unreadable");
    ck_assert_int_eq(scene.driver->start_from(&scene, &scene_nodes[1], NULL, true, &err),
                     STATUS_FAILED);
    ck_assert_msg(strstr(err.message, "unreadable") != NULL, "%s", err.message);
    ck_assert_int_eq(called("postgres.start"), -1);
}
END_TEST

/* Nobody is restored while one that does not answer may have everything. */
START_TEST(a_silent_member_may_have_the_data)
{
    struct error err = {0};

    scene_topology.archive.tool = "wal-g";
    scene_topology.power.on = NULL;
    erase_all();
    set_silent("n3", true);
    ck_assert_int_eq(recover(5000, &err), STATUS_TIMEOUT);
    ck_assert_int_eq(called("postgres.restore"), -1);
}
END_TEST

START_TEST(another_folder_is_not_started_as_the_primary)
{
    struct error err = {0};

    crash_server("n1");
    model[0].incarnation = "another-folder";
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    assert_order("n2 postgres.promote", "n1 postgres.start");
    assert_order("n1 postgres.rewind n2", "n1 postgres.start");
}
END_TEST

START_TEST(recovery_says_what_is_missing)
{
    struct error err = {0};

    crash_server("n3");
    SIM_RULE(.node = "n3", .method = "postgres.start", .status = STATUS_FAILED);
    SIM_RULE(.node = "n3", .method = "postgres.rewind", .status = STATUS_FAILED);
    SIM_RULE(.node = "n3", .method = "postgres.rebuild", .status = STATUS_FAILED);
    ck_assert_int_eq(recover(5000, &err), STATUS_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(err.message, "n3: PostgreSQL is down"));
    ck_assert_ptr_nonnull(strstr(err.detail, "n3: rebuild"));
}
END_TEST

START_TEST(a_primary_made_by_somebody_else_is_followed_in_recovery)
{
    struct error err = {0};

    crash_server("n1");
    model[2].standby = model[2].receiving = false;
    model[2].timeline = 2;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_str_eq(told("ha.promote")->node, "n3");
    ck_assert(json_flag(told("ha.promote")->details, "allow_loss", false));
    ck_assert_int_ge(called("n1 postgres.rewind n3"), 0);
    ck_assert_int_ge(called("n2 postgres.receiver n3"), 0);
    ck_assert_str_eq(sim.route, "n3");
    assert_healthy();
}
END_TEST

START_TEST(a_second_failover_needs_votes_under_the_new_primary)
{
    struct error err = {0};

    crash_server("n1");
    attend_for(3000);
    ck_assert_int_eq(recover(60000, &err), STATUS_OK);
    attend_for(5000);
    crash_server("n2");
    attend_for(4000);
    ck_assert_str_eq(told("ha.promote")->node, "n1");
    ck_assert_int_eq(json_number(told("ha.promote")->details, "timeline", 0), 3);
    ck_assert_str_eq(sim.route, "n1");
}
END_TEST

START_TEST(right_after_a_failover_nobody_has_a_vote_yet)
{
    crash_server("n1");
    attend_for(1200);
    ck_assert_str_eq(sim.route, "n2");
    crash_server("n2");
    attend_for(3000);
    ck_assert_uint_eq(times_told("ha.promote"), 1);
    ck_assert_ptr_nonnull(strstr(told("ha.refuse")->text, "not promoted"));
}
END_TEST

TEST_MAIN("ha recover", 30, setup, end_scene, the_old_primary_comes_back_by_rewind,
          it_comes_back_by_base_backup_when_the_rewind_fails, a_node_that_is_off_is_powered_on,
          lost_standbys_are_started, orphans_are_killed_before_a_start,
          after_a_refusal_the_old_primary_is_started_again,
          an_erased_primary_is_replaced_once_the_standbys_are_back,
          a_standby_is_built_from_the_archive, a_standby_that_the_archive_cannot_build_is_copied,
          a_cluster_without_data_comes_back_from_its_archive, a_silent_member_may_have_the_data,
          the_kept_member_is_told_of_the_timeline_of_a_failed_restore,
          another_folder_is_not_started_as_the_primary, recovery_says_what_is_missing,
          a_primary_made_by_somebody_else_is_followed_in_recovery,
          a_second_failover_needs_votes_under_the_new_primary,
          right_after_a_failover_nobody_has_a_vote_yet)
