/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* When `ha: manual` replaces a member's data, and how long it waits. */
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

START_TEST(a_member_that_is_stuck_after_a_rewind_is_rebuilt)
{
    struct error err = {0};

    crash_server("n1");
    attend_for(3000);
    model[0].stuck = true;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_ge(called("n1 postgres.rewind n2"), 0);
    ck_assert_int_gt(called("n1 postgres.rebuild n2"), called("n1 postgres.rewind n2"));
    ck_assert_str_eq(json_text(told("warning")->details, "text", ""),
                     "Ordeal rebuilt n1 from a base backup");
}
END_TEST

START_TEST(a_standby_that_hangs_at_each_start_is_rebuilt_in_the_end)
{
    struct error err = {0};

    crash_server("n3");
    model[2].stuck = true;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_ge(called("n3 postgres.rewind n1"), 0);
    ck_assert_int_gt(called("n3 postgres.rebuild n1"), called("n3 postgres.rewind n1"));
}
END_TEST

START_TEST(a_long_crash_recovery_is_waited_for)
{
    struct error err = {0};

    model[2].replay_until_ns = sim.now_ns + 50 * NS_PER_SECOND;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(called("n3 postgres.fence"), -1);
}
END_TEST

START_TEST(a_long_checkpoint_at_the_end_of_recovery_is_waited_for)
{
    struct error err = {0};

    model[2].replay_until_ns = sim.now_ns + 50 * NS_PER_SECOND;
    model[2].checkpoint_ns = 45 * NS_PER_SECOND;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(called("n3 postgres.fence"), -1);
}
END_TEST

static bool is_killed_while_syncing(bool stuck)
{
    struct error err = {0};

    model[2].sync_until_ns = model[2].replay_until_ns = sim.now_ns + 50 * NS_PER_SECOND;
    model[2].stuck = stuck;
    ck_assert_msg(recover(120000, &err) == STATUS_OK, "%s", err.message);
    return called("n3 postgres.fence") >= 0;
}

START_TEST(a_long_sync_is_waited_for)
{
    ck_assert(!is_killed_while_syncing(false));
}
END_TEST

START_TEST(a_slow_archive_is_waited_for)
{
    struct error err = {0};

    model[2].sync_until_ns = model[2].replay_until_ns = sim.now_ns + 25 * NS_PER_SECOND;
    model[2].stuck = true; /* no measure moves */
    model[2].restoring_ms = 2000;
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(called("n3 postgres.fence"), -1);
}
END_TEST

START_TEST(a_sync_that_hangs_is_killed)
{
    ck_assert(is_killed_while_syncing(true));
}
END_TEST

static void hold_rewind_for_12_s(enum status status)
{
    crash_server("n1");
    attend_for(3000);
    SIM_RULE(.node = "n1", .method = "postgres.rewind", .status = status,
             .until_ns = sim.now_ns + 12 * NS_PER_SECOND);
}

START_TEST(wal_that_cannot_be_saved_causes_no_rebuild)
{
    struct error err = {0};

    hold_rewind_for_12_s(STATUS_EXISTS);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_eq(called("n1 postgres.rebuild n2"), -1);
}
END_TEST

START_TEST(a_long_rewind_harms_no_other_member)
{
    struct error err = {0};

    crash_server("n1");
    attend_for(3000);
    model[0].copy_ms = 600000;
    model[2].replay_until_ns = sim.now_ns + 900 * NS_PER_SECOND;
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&scene, HA_STALL_MS);
    ck_assert_msg(recover(60000, &err) == STATUS_OK, "%s", err.message);
    ck_assert(!model[0].ruined);
    ck_assert_int_eq(called("n3 postgres.fence"), -1);
    ck_assert_uint_eq(times_told("warning"), 0);
}
END_TEST

START_TEST(a_copy_may_take_an_hour)
{
    struct error err = {0};

    crash_server("n3");
    model[2].erased = true;
    model[2].copy_ms = 3600000;
    ck_assert_msg(recover(3660000, &err) == STATUS_OK, "%s", err.message);
    ck_assert(!model[2].ruined);
}
END_TEST

TEST_MAIN("ha rebuild", 30, setup, end_scene, a_member_that_is_stuck_after_a_rewind_is_rebuilt,
          a_standby_that_hangs_at_each_start_is_rebuilt_in_the_end,
          a_long_crash_recovery_is_waited_for,
          a_long_checkpoint_at_the_end_of_recovery_is_waited_for, a_long_sync_is_waited_for,
          a_sync_that_hangs_is_killed, a_slow_archive_is_waited_for,
          a_long_rewind_harms_no_other_member, wal_that_cannot_be_saved_causes_no_rebuild,
          a_copy_may_take_an_hour)
