/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The check `members` with a member that cannot archive, in simulated runs. */
#include "tests/support/sim/sim_run.h"

#define TURN(node) "{ switchover: { to: " node " }, optional: yes, expect: { failover: any } }"
#define HEALTHY "{ pause: until-healthy }"
#define UNTRIED "{'archive_command':{'untried':'no network'}}"
#define STANDS_STILL "{'oldest':'000000010000000000000001'}"

static void prepare(void)
{
    sim_prepare(WITH_ARCHIVE,
                "method: [" HEALTHY ", " TURN("n2") ", " HEALTHY
                                                    ", " TURN("n1") ", " HEALTHY "]\n"
                                                                    "checks: { members: {} }\n");
}

static void push_all(struct sim_message *message)
{
    json_object_set(message->reply, "pushed", json_object_get(message->params, "names"));
}

START_TEST(a_sound_member_is_given_nothing_to_archive)
{
    prepare();
    ASSERT_RUN(EXIT_PASS, "n1, n2 worked as the primary");
    ASSERT_SENT(0, "archive.push", NULL);
}
END_TEST

START_TEST(a_standby_is_blamed_only_for_what_the_primary_can_archive)
{
    for (int blamed = 0; blamed <= 1; blamed++) {
        prepare();
        SIM_RULE(.method = "postgres.describe", .node = "n2", .reply = UNTRIED);
        SIM_RULE(.method = "archive.push", .status = STATUS_FAILED);
        if (blamed)
            SIM_RULE(.method = "archive.push", .node = "n1", .edit = push_all);
        ASSERT_RUN(blamed ? EXIT_FAIL : EXIT_PASS,
                   blamed ? "n2: its archive_command fails or hangs" : "n1, n2 worked");
        ASSERT_EVENTS(blamed ? 0 : 2, "switchover", NULL);
    }
}
END_TEST

START_TEST(the_first_primary_archives_what_another_has_not)
{
    for (int able = 0; able <= 1; able++) {
        prepare();
        SIM_RULE(.method = "archive.backlog", .node = "n2", .reply = STANDS_STILL);
        if (able)
            SIM_RULE(.method = "archive.push", .node = "n1", .edit = push_all);
        ASSERT_RUN(EXIT_FAIL, "with n2 as the primary, the archiver stands still");
        ASSERT_EVENTS(2, "switchover", NULL);
        ck_assert_ptr_nonnull(sim_sent("archive.push", "{'node':'n1'}"));
        ck_assert_int_eq(sim_says("may have a WAL gap from 00000002"), !able);
        ck_assert_int_eq(sim_says("has not archived 00000002.history"), !able);
    }
}
END_TEST

START_TEST(a_primary_whose_shutdown_would_hang_stays)
{
    prepare();
    SIM_RULE(.method = "archive.backlog", .node = "n2", .reply = STANDS_STILL);
    SIM_RULE(.method = "archive.push", .node = "n2", .delay_ms = 60000);
    ASSERT_RUN(EXIT_FAIL, "it would be unsafe to leave the primary");
    ASSERT_EVENTS(1, "switchover", NULL);
}
END_TEST

TEST_MAIN("each member", 60, NULL, sim_remove, a_sound_member_is_given_nothing_to_archive,
          a_standby_is_blamed_only_for_what_the_primary_can_archive,
          the_first_primary_archives_what_another_has_not,
          a_primary_whose_shutdown_would_hang_stays)
