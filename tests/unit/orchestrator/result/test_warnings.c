/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What counts although no check of the scenario says so, and what makes a pass weaker. */
#include <check.h>

#include "lib/base/owned.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

/* `warning` is the only one; NULL: there is none. */
static void expect(struct run_builder *run, enum run_verdict verdict, const char *warning)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct result *result = run_result(arena, run);

    ck_assert_int_eq(result->verdict, verdict);
    ck_assert_uint_eq(result->warnings.count, warning != NULL);
    if (warning != NULL) {
        ck_assert_str_eq(result->warnings.items[0], warning);
        expect_words(run_report(result, &report_summary), warning);
    }
    run_free(run);
}

static struct run_builder *standard(void)
{
    return run_standard(&(struct run_plan){0});
}

START_TEST(none)
{
    expect(standard(), RUN_PASS, NULL);
}
END_TEST

START_TEST(a_warning_of_the_preflight)
{
    struct run_builder *run = standard();

    for (int i = 0; i < 2; i++) /* told once, however often it was found */
        run_event_in_time(run, 100, "preflight",
                          json_pack("{s:s, s:s, s:s, s:s}", "level", "warn", "finding", "setting",
                                    "node", "n2", "text", "full_page_writes is off"));
    expect(run, RUN_PASS, "n2: full_page_writes is off");
}
END_TEST

START_TEST(one_warning_for_several_nodes)
{
    struct run_builder *run = standard();

    for (int i = 1; i <= 3; i++)
        run_event_in_time(run, 100, "preflight",
                          json_pack("{s:s, s:s, s:o, s:s}", "level", "warn", "finding", "setting",
                                    "node", json_sprintf("n%d", i), "text",
                                    "full_page_writes is off"));
    expect(run, RUN_PASS, "n1, n2, n3: full_page_writes is off");
}
END_TEST

START_TEST(a_primary_that_nobody_fenced)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.fence"), "fenced", json_false());
    json_object_set_new(run_find(run, "ha.fence"), "text", json_string("fence: none"));
    expect(run, RUN_PASS, "the former primary n1 was not fenced: fence: none");
}
END_TEST

START_TEST(fenced_at_the_second_try)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.fence"), "fenced", json_false());
    run_event_in_time(run, 7000, "ha.fence", json_pack("{s:s, s:b}", "node", "n1", "fenced", 1));
    expect(run, RUN_PASS, NULL);
}
END_TEST

START_TEST(a_promotion_that_might_lose_commits)
{
    struct run_builder *run = standard();

    json_object_set_new(run_find(run, "ha.promote"), "allow_loss", json_true());
    expect(run, RUN_PASS, "n2 was promoted although acknowledged commits might be lost");
}
END_TEST

/* What the scenario calls healthy is asked for by that, whatever else it names. */
START_TEST(a_declared_steady_state_counts)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "durability")});

    json_object_set_new(run_scenario(run), "steady-state", json_pack("[{s:s}]", "probe", "x"));
    json_object_set_new(run_find_where(run, "steady-state", "when", "after"), "ok", json_false());
    expect(run, RUN_FAIL, NULL);
}
END_TEST

static struct run_builder *reduced(bool stopped)
{
    struct run_builder *run = standard();

    run_event_in_time(run, 7000, "load.reduced",
                      json_pack("{s:b, s:s}", "stopped", stopped, "text", "n1 is too slow"));
    return run;
}

START_TEST(a_load_that_was_reduced_or_stopped)
{
    expect(reduced(false), RUN_PASS, "n1 is too slow");
    expect(reduced(true), RUN_INCONCLUSIVE, "n1 is too slow");
}
END_TEST

START_TEST(only_a_recovery_that_came_after_the_stop_is_excused)
{
    for (int stopped = 0; stopped < 2; stopped++) {
        struct run_builder *run = reduced(stopped);

        json_object_set_new(run_find(run, "recovered"), "ms", json_integer(500000));
        expect(run, stopped ? RUN_INCONCLUSIVE : RUN_FAIL, "n1 is too slow");
    }
    struct run_builder *run = reduced(true);
    run_event_in_time(run, 8000, "unit.started",
                      json_pack("{s:s, s:s, s:s}", "node", "n1", "unit", "patroni.service", "text",
                                "set Restart=on-failure"));
    expect(run, RUN_FAIL, "n1 is too slow");
    run = reduced(true);
    run_event_in_time(run, 8000, "recovery.timeout",
                      json_pack("{s:i, s:[], s:s, s:s}", "ms", 1000, "missing", "text",
                                "n2 is down", "whose", ""));
    expect(run, RUN_FAIL, "n1 is too slow");
}
END_TEST

TEST_MAIN("warnings", 30, NULL, NULL, none, a_load_that_was_reduced_or_stopped,
          only_a_recovery_that_came_after_the_stop_is_excused, a_warning_of_the_preflight,
          one_warning_for_several_nodes, a_primary_that_nobody_fenced, fenced_at_the_second_try,
          a_promotion_that_might_lose_commits, a_declared_steady_state_counts)
