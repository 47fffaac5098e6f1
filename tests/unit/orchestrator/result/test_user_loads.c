/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* User loads in the result: their figures, series and lines, and their effect on the verdict. */
#include <math.h>
#include <string.h>

#include "tests/support/runs/run_result.h"
#include "tests/support/runs/run_user_load.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct run_builder *run;

static void setup(void)
{
    arena = arena_new();
    run = run_standard(&(struct run_plan){0});
}

static void teardown(void)
{
    arena_free(arena);
    run_free(run);
}

static void add_phase(int64_t at_ms, const char *phase)
{
    run_event_in_time(run, at_ms, "phase", json_pack("{s:s}", "phase", phase));
}

static const struct result *result_with(struct run_user_traffic traffic)
{
    run_add_user_load(run, traffic);
    return run_result(arena, run);
}

/* NAN also if there is no such series. */
static double value_at(const struct result *result, const char *name, int64_t at_ms)
{
    size_t index = time_grid_index(&result->series, run_client_ns(at_ms));

    ck_assert_uint_lt(index, result->series.count);
    for (const struct time_series *one = result->series.first; one != NULL; one = one->next)
        if (strcmp(one->name, name) == 0)
            return one->values[index];
    return (double) NAN;
}

START_TEST(an_outage_shows_in_every_report)
{
    add_phase(1000, "baseline");
    add_phase(5000, "method");
    add_phase(8000, "recovery");
    const struct result *result =
        result_with((struct run_user_traffic){.rate = 90, .from_ms = 5000, .until_ms = 7000});

    ck_assert_int_eq(result->verdict, RUN_PASS);
    ck_assert_uint_eq(result->warnings.count, 0);
    ck_assert(isnan(value_at(result, "load.shop.transactions", 400)));
    ck_assert_double_eq_tol(value_at(result, "load.shop.transactions", 1500), 90, 0.001);
    ck_assert_double_eq_tol(value_at(result, "load.shop.latency", 1500), 2, 0.001);
    ck_assert_double_eq_tol(value_at(result, "load.shop.aborts", 5500), 4, 0.001);
    ck_assert_double_eq(value_at(result, "load.shop.transactions", 6000), 0);
    ck_assert(isnan(value_at(result, "load.shop.latency", 6000)));
    expect_words(run_report(result, &report_summary),
                 "load shop: 630 transactions (70/s), 0 errors, 4 aborted clients, 1 restart");
    expect_words(run_report(result, &report_full),
                 "baseline 90/s, method 30/s, recovery 90/s mean latency 2.00 ms last error: "
                 "backend died");
}
END_TEST

START_TEST(a_load_without_a_transaction_is_no_pass)
{
    const struct result *result = result_with((struct run_user_traffic){.rate = 0});

    ck_assert_int_eq(result->verdict, RUN_INCONCLUSIVE);
    ck_assert_str_eq(result->reason, "load shop completed no transaction: backend died");
}
END_TEST

START_TEST(a_load_that_ended_early_is_no_pass)
{
    const struct result *result =
        result_with((struct run_user_traffic){.rate = 90, .problem = "its agent died"});

    ck_assert_int_eq(result->verdict, RUN_INCONCLUSIVE);
    ck_assert_str_eq(result->reason, "load shop did not run to the end: its agent died");
}
END_TEST

START_TEST(a_load_that_was_never_started_is_no_pass)
{
    run_add_user_load(run, (struct run_user_traffic){.rate = 90});
    run_drop(run, "user-load.status");
    expect_words(run_result(arena, run)->reason, "its program was never started");
    run_drop(run, "user-load.start");
    expect_words(run_result(arena, run)->reason, "no user-load.start event for load shop");
}
END_TEST

START_TEST(a_silent_command_is_unknown_and_warned_about)
{
    const struct result *result =
        result_with((struct run_user_traffic){.rate = -1, .from_ms = 5000});
    const char *summary = run_report(result, &report_summary);

    ck_assert_int_eq(result->verdict, RUN_PASS);
    ck_assert(isnan(value_at(result, "load.shop.transactions", 3000)));
    expect_words(summary, "shop: throughput unknown, errors unknown, 1 failed exit, 1 restart");
    expect_words(summary, "unknown whether it did any work");
}
END_TEST

START_TEST(failures_on_a_healthy_cluster_are_warned_about)
{
    add_phase(4000, "method");
    run_event_in_time(run, 12000, "calm.end", json_object());
    const char *report = run_report(
        result_with((struct run_user_traffic){.rate = 90, .from_ms = 2000, .until_ms = RUN_END_MS}),
        &report_full);

    expect_words(report, "load shop failed during the baseline: backend died");
    expect_words(report, "load shop reported no transaction after the recovery");
}
END_TEST

TEST_MAIN("user loads in the result", 60, setup, teardown, an_outage_shows_in_every_report,
          a_load_without_a_transaction_is_no_pass, a_load_that_ended_early_is_no_pass,
          a_load_that_was_never_started_is_no_pass, a_silent_command_is_unknown_and_warned_about,
          failures_on_a_healthy_cluster_are_warned_about)
