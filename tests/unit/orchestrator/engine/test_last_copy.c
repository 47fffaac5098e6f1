/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* One member keeps its data until the restore is complete. The simulation fails a run without one.
 */
#include "tests/support/sim/sim_run.h"

#define ERASE(target) "{ fault: node.erase, target: " target " }"
#define ERASE_ALL ERASE("{ role: database, mode: all }")
#define METHOD_OF(steps) "method: [" steps "]\nchecks: { recovery: {}, archive: {} }\n"

START_TEST(the_kept_member_is_erased_after_the_check)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    ASSERT_PASSES();
    ASSERT_SENT(1, "archive.backup", "{'params':{'full':true}}");
    ck_assert_int_gt(sim_ms(sim_sent("postgres.keep", "{'node':'n2'}"),
                            sim_sent("fault.inject", "{'node':'n1'}")),
                     0);
    ck_assert_int_gt(sim_ms(sim_sent("postgres.relation-files", "{'node':'n1'}"),
                            sim_sent("fault.inject", "{'node':'n2'}")),
                     0);
    ASSERT_SENT(2, "postgres.rebuild", NULL);
}
END_TEST

START_TEST(any_doubt_about_the_restore_leaves_the_member_alone)
{
    static const struct sim_rule doubts[] = {
        {.method = "postgres.restore", .status = STATUS_FAILED, .error = "the cause"},
        {.method = "postgres.restore", .reply = "{'unchecked':['the cause']}"},
        {.method = "postgres.start", .status = STATUS_FAILED, .error = "the cause"},
        {.method = "postgres.relation-files", .status = STATUS_FAILED, .error = "the cause"},
        {.method = "postgres.relation-files", .reply = "{'problems':['the cause']}"},
        {.method = "postgres.relation-files", .reply = "{'unchecked':['the cause']}"}};

    for (size_t i = 0; i < 2 * (sizeof doubts / sizeof doubts[0]); i++) {
        sim_prepare(WITH_ARCHIVE, i % 2 == 0 ? METHOD_OF(ERASE_ALL)
                                             : METHOD_OF(ERASE_ALL ", { pause: until-healthy }"));
        sim_rule(&doubts[i / 2]);
        ASSERT_RUN(EXIT_NOT_RECOVERED, "the cause");
        ASSERT_SAYS("`ordeal recover run --start-from n2");
        ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
        ASSERT_SENT(0, "postgres.start", "{'node':'n2'}");
        ASSERT_SENT(0, "postgres.rewind", NULL);
        ASSERT_SENT(0, "postgres.rebuild", NULL);
        ASSERT_SENT(1, "postgres.fence", "{'node':'n1'}");
    }
}
END_TEST

START_TEST(a_restore_that_ends_at_a_wal_gap_is_not_complete)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.state", .node = "n1", .phase = "recovery",
             .reply = "{'history':[{'timeline':1, 'lsn':'0/10'}]}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "it ended at 0/10, although later WAL had been archived");
}
END_TEST

START_TEST(nothing_is_erased_unless_every_member_can_take_part)
{
    static const struct {
        struct sim_rule rule;
        const char *reason;
    } cases[] = {
        {{.method = "postgres.keep", .status = STATUS_FAILED, .error = "it hangs"}, "it hangs"},
        {{.method = "postgres.keep", .lose = true}, "postgres.keep"},
        {{.method = "fault.supported",
          .node = "n3",
          .reply = "{'supported':false, 'reason':'holds an archive'}"},
         "holds an archive"},
        {{.method = "archive.trial", .reply = "{'unchecked':['no list of files']}"},
         "no list of files"},
        {{.method = "postgres.state", .node = "n3", .reply = "{'kept_timeline':null}"},
         "ordeal deploy"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
        sim_rule(&cases[i].rule);
        ASSERT_RUN(EXIT_INCONCLUSIVE, cases[i].reason);
        ASSERT_SENT(0, "fault.inject", NULL);
    }
}
END_TEST

START_TEST(the_primary_is_kept_if_the_standbys_lag)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.state", .phase = "method", .node = "n1", .reply = "{'lsn':'1/0'}");
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n1 holds the last copy");
    ASSERT_SENT(1, "postgres.restore", "{'node':'n2'}");
}
END_TEST

START_TEST(an_old_agent_still_erases_one_member)
{
    sim_prepare("", "method: [" ERASE("n3") "]\n");
    SIM_RULE(.method = "postgres.state", .reply = "{'kept_timeline':null}");
    ASSERT_RUN(EXIT_PASS, "does not look for an archive");
}
END_TEST

START_TEST(the_member_returns_if_the_primary_was_not_erased)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "fault.inject", .node = "n1", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_INCONCLUSIVE, "was not injected");
    ASSERT_EVENTS(1, "recovered", NULL);
    ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
    ASSERT_SENT(0, "postgres.fence", NULL);
}
END_TEST

START_TEST(a_later_step_does_not_erase_the_member)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL ", " ERASE("n2")));
    SIM_RULE(.method = "postgres.restore", .status = STATUS_FAILED);
    ASSERT_RUN(EXIT_NOT_RECOVERED, "n2 holds the last copy");
}
END_TEST

START_TEST(an_interrupted_run_restores_but_erases_no_more)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE_ALL));
    SIM_RULE(.method = "postgres.restore", .then = sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "interrupted");
    ASSERT_SENT(1, "postgres.relation-files", NULL);
    ASSERT_SENT(0, "fault.inject", "{'node':'n2'}");
}
END_TEST

TEST_MAIN("last copy", 120, NULL, sim_remove, the_primary_is_kept_if_the_standbys_lag,
          the_kept_member_is_erased_after_the_check,
          any_doubt_about_the_restore_leaves_the_member_alone,
          a_restore_that_ends_at_a_wal_gap_is_not_complete,
          nothing_is_erased_unless_every_member_can_take_part, an_old_agent_still_erases_one_member,
          the_member_returns_if_the_primary_was_not_erased, a_later_step_does_not_erase_the_member,
          an_interrupted_run_restores_but_erases_no_more)
