/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The check members, and the return of the user's loads in the check recovery. */
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_user_load.h"
#include "tests/support/suite.h"

static void add_turn(struct run_builder *run, const char *node, const char *outcome)
{
    run_event_in_time(
        run, 9000, "member.turn",
        json_pack("{s:s, s:s, s:s}", "node", node, "outcome", outcome, "text", "why"));
}

static struct run_builder *with_turn_of_n2(const char *outcome)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    add_turn(run, "n1", "worked");
    add_turn(run, "n2", outcome);
    add_turn(run, "n1", "not-promoted");
    return run;
}

/* a member fails as the primary */
START_TEST(the_worst_turn_decides)
{
    expect_verdict(with_turn_of_n2("worked"), "members", NULL, VERDICT_PASS, "n1, n2 worked");
    expect_verdict(with_turn_of_n2("not-promoted"), "members", NULL, VERDICT_PASS, "n1 worked");
    expect_verdict(with_turn_of_n2("undecided"), "members", NULL, VERDICT_INCONCLUSIVE, "n2");
    expect_verdict(with_turn_of_n2("failed"), "members", NULL, VERDICT_FAIL,
                   "with n2 as the primary, why");
    expect_verdict(run_standard(&(struct run_plan){0}), "members", NULL, VERDICT_INCONCLUSIVE,
                   "no member was tried");
}
END_TEST

START_TEST(an_error_of_the_audit_fails_without_a_promotion)
{
    struct run_builder *run = with_turn_of_n2("not-promoted");

    run_event_in_time(run, 100, "member.unfit",
                      json_pack("{s:s, s:s, s:b, s:s, s:s}", "node", "n2", "finding",
                                "member-unsafe", "unsafe", true, "text", "it sorts", "fix", ""));
    expect_verdict(run, "members", NULL, VERDICT_FAIL, "n2: it sorts");
}
END_TEST

static struct run_builder *with_load(const char *failure, const char *problem)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_add_user_load(run, (struct run_user_traffic){.rate = 100, .problem = problem});
    run_event_in_time(run, 11900, "user-load.back",
                      json_pack("{s:s, s:s?}", "node", "n2", "failure", failure));
    return run;
}

START_TEST(the_application_must_come_back)
{
    expect_verdict(with_load(NULL, NULL), "recovery", NULL, VERDICT_PASS, NULL);
    expect_verdict(with_load("it is refused", NULL), "recovery", NULL, VERDICT_FAIL,
                   "with n2 as the primary, it is refused");
    expect_verdict(with_load("load shop is silent", "its agent died"), "recovery", NULL,
                   VERDICT_PASS, NULL);
    expect_verdict(with_load("load other is refused", "its agent died"), "recovery", NULL,
                   VERDICT_FAIL, "load other is refused");
}
END_TEST

TEST_MAIN("members", 60, NULL, NULL, the_worst_turn_decides,
          an_error_of_the_audit_fails_without_a_promotion, the_application_must_come_back)
