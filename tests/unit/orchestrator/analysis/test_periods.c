/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Sets of periods, the stalls of load workers, and the decision on an interval. */
#include <check.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/interval.h"
#include "orchestrator/analysis/periods.h"
#include "tests/support/suite.h"

static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

static struct periods two(struct period one, struct period other)
{
    struct periods periods = {.arena = arena};

    periods_add(&periods, one.from_ns, one.until_ns);
    periods_add(&periods, other.from_ns, other.until_ns);
    return periods;
}

START_TEST(a_limit_inside_decides_nothing)
{
    const struct interval value = {2, 4};

    ck_assert_int_eq(interval_at_most(value, 4), LIMIT_MET);
    ck_assert_int_eq(interval_at_most(value, 2), LIMIT_UNDECIDED);
    ck_assert_int_eq(interval_at_most(value, 1.9), LIMIT_EXCEEDED);
    ck_assert_int_eq(interval_at_least(value, 2), LIMIT_MET);
    ck_assert_int_eq(interval_at_least(value, 4), LIMIT_UNDECIDED);
    ck_assert_int_eq(interval_at_least(value, 4.1), LIMIT_EXCEEDED);
    ck_assert_double_eq(interval_error(value, 2.5), 1.5);
    ck_assert_double_eq(interval_error(value, 4), 2);
}
END_TEST

START_TEST(periods_that_touch_are_joined)
{
    struct periods periods = two((struct period){30, 40}, (struct period){10, 20});

    periods_add(&periods, 25, 25);
    ck_assert_uint_eq(periods.count, 2);
    ck_assert_int_eq(periods_within_ns(&periods, 15, 32), 7);
    ck_assert_int_eq(periods_skip(&periods, 10), 20);
    ck_assert_int_eq(periods_skip(&periods, 21), 21);
    periods_add(&periods, 20, 30);
    ck_assert_uint_eq(periods.count, 1);
    ck_assert_int_eq(periods_within_ns(&periods, 0, 100), 30);
}
END_TEST

START_TEST(difference_and_intersection)
{
    struct periods one = two((struct period){10, 20}, (struct period){30, 40});
    struct periods other = two((struct period){12, 14}, (struct period){19, 35});
    struct periods rest = periods_without(&one, &other), both = periods_common(&one, &other);

    ck_assert_uint_eq(rest.count, 3);
    ck_assert_int_eq(periods_within_ns(&rest, 0, 100), 12);
    ck_assert_uint_eq(both.count, 3);
    ck_assert_int_eq(periods_within_ns(&both, 0, 100), 8);
}
END_TEST

START_TEST(late_heartbeats_are_stalls)
{
    const int64_t ms = NS_PER_MS;
    int64_t beats_ns[] = {1000 * ms, 1100 * ms, 1800 * ms, 1850 * ms,
                          2500 * ms, 2600 * ms, 2700 * ms};
    struct record_ledger file = {.roles = 1, .beats_ns = beats_ns, .beat_count = 7};
    struct record record = {.ledgers = &file, .ledger_count = 1};
    struct periods stalls = periods_of_stalls(&record, 1, arena);

    ck_assert_int_eq(periods_within_ns(&stalls, 1000 * ms, 2700 * ms), 1350 * ms);
    ck_assert_int_eq(periods_within_ns(&stalls, 900 * ms, 2800 * ms), 1550 * ms);
    ck_assert_int_eq(periods_earliest_ns(&stalls, 1050 * ms), 1050 * ms);
    ck_assert_int_eq(periods_earliest_ns(&stalls, 2550 * ms), 1100 * ms);
    ck_assert_int_eq(periods_earliest_ns(&stalls, 2650 * ms), 2650 * ms);
    ck_assert_uint_eq(periods_of_stalls(&record, 2, arena).count, 0);
}
END_TEST

TEST_MAIN("periods and intervals", 10, setup, teardown, a_limit_inside_decides_nothing,
          periods_that_touch_are_joined, difference_and_intersection, late_heartbeats_are_stalls)
