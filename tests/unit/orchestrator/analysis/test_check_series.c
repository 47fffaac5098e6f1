/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Quantiles by nearest rank, and the place of a value in a sorted series. */
#include <check.h>

#include "orchestrator/analysis/series.h"
#include "tests/support/suite.h"

static struct series tens(struct arena *arena)
{
    struct series series = {.arena = arena};

    for (int64_t value = 100; value > 0; value -= 10)
        series_add(&series, value);
    series_sort(&series);
    return series;
}

START_TEST(quantiles)
{
    struct arena *arena = arena_new();
    struct series series = tens(arena);
    struct series empty = {.arena = arena};

    ck_assert_int_eq(series_quantile(&series, 0), 10);
    ck_assert_int_eq(series_quantile(&series, 50), 50);
    ck_assert_int_eq(series_quantile(&series, 51), 60);
    ck_assert_int_eq(series_quantile(&series, 95), 100);
    ck_assert_int_eq(series_quantile(&series, 100), 100);
    ck_assert_int_eq(series_quantile(&empty, 50), 0);
    arena_free(arena);
}
END_TEST

/* The first value that is not below: equal ones count. */
START_TEST(places)
{
    struct arena *arena = arena_new();
    struct series series = tens(arena);

    ck_assert_uint_eq(series_find(&series, 5), 0);
    ck_assert_uint_eq(series_find(&series, 30), 2);
    ck_assert_uint_eq(series_find(&series, 31), 3);
    ck_assert_uint_eq(series_find(&series, 100), 9);
    ck_assert_uint_eq(series_find(&series, 101), 10);
    arena_free(arena);
}
END_TEST

/* Shuffled, descending, or all equal. */
static int64_t value_at(int pattern, size_t index)
{
    return pattern == 0 ? (int64_t) (index * 7919 % 31) : pattern == 1 ? -(int64_t) index : 5;
}

START_TEST(sorting_is_stable_and_selecting_agrees_with_it)
{
    for (size_t round = 0; round < 3 * 70; round++) {
        struct arena *arena = arena_new();
        struct series series = {.arena = arena};
        int pattern = (int) (round % 3);
        size_t count = round / 3;
        struct {
            int64_t key;
            size_t index;
        } items[70];

        for (size_t i = 0; i < count; i++) {
            items[i].key = value_at(pattern, i);
            items[i].index = i;
            series_add(&series, items[i].key);
        }
        series_sort_items(items, count, sizeof items[0]);
        for (size_t i = 0; i < count; i++) {
            ck_assert_int_eq(items[i].key, value_at(pattern, items[i].index));
            ck_assert(i == 0 || items[i - 1].key < items[i].key ||
                      (items[i - 1].key == items[i].key && items[i - 1].index < items[i].index));
            ck_assert_int_eq(series_select(&series, i), items[i].key);
        }
        arena_free(arena);
    }
}
END_TEST

START_TEST(equal_times_are_no_spacing)
{
    static const int64_t times[] = {10, 10, 10, 10, 10, 14, 20, 29};

    ck_assert_int_eq(series_median_spacing(times, 8, sizeof times[0]), 6);
    ck_assert_int_eq(series_median_spacing(times, 1, sizeof times[0]), 0);
}
END_TEST

TEST_MAIN("check series", 20, NULL, NULL, quantiles, places,
          sorting_is_stable_and_selecting_agrees_with_it, equal_times_are_no_spacing)
