/* SPDX-License-Identifier: MIT */
/*
 * Sorting finds the runs that are in order already, and merges neighbors of similar length where
 * they overlap. So ordered input costs one scan, and any input O(n log n). A quantile needs no
 * sorting: quickselect finds it in linear time.
 */
#include "orchestrator/analysis/series.h"

#include <assert.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"

void series_add(struct series *series, int64_t value)
{
    if (series->count >= series->room.capacity)
        series->values =
            room_for(&series->room, series->arena, series->count + 1, sizeof *series->values);
    series->values[series->count++] = value;
}

/* --- sorting ---------------------------------------------------------------------------------- */

static int64_t key_of(const void *items, size_t index, size_t size)
{
    return *(const int64_t *) ((const char *) items + index * size);
}

/* Merges [0, middle) and [middle, count). Only the part in which they overlap is touched. */
static void merge(char *items, size_t middle, size_t count, size_t size, char *scratch)
{
    int64_t most = key_of(items, middle - 1, size);
    size_t left = middle, right = 0;

    while (middle + right < count && key_of(items, middle + right, size) < most)
        right++;
    if (right > 0)
        memcpy(scratch, items + middle * size, right * size);
    while (right > 0) {
        char *to = items + (left + right - 1) * size;
        if (left > 0 && key_of(items, left - 1, size) > key_of(scratch, right - 1, size))
            memcpy(to, items + --left * size, size);
        else
            memcpy(to, scratch + --right * size, size);
    }
}

void series_sort_items(void *items, size_t count, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *scratch = arena_array(arena, count + 1, size); /* untouched pages take no memory */
    size_t starts[64], depth = 0; /* of pending runs, each over twice as long as the next */

    for (size_t end = 0; end < count;) {
        size_t start = end++;

        while (end < count && key_of(items, end - 1, size) <= key_of(items, end, size))
            end++;
        while (depth > 0 && (end == count || start - starts[depth - 1] <= 2 * (end - start))) {
            size_t first = starts[--depth];

            merge((char *) items + first * size, start - first, end - first, size, scratch);
            start = first;
        }
        assert(depth < countof(starts));
        starts[depth++] = start;
    }
}

void series_sort(struct series *series)
{
    series_sort_items(series->values, series->count, sizeof *series->values);
}

/* --- quantiles -------------------------------------------------------------------------------- */

/*
 * Moves the values of [low, end) that are below the pivot, and with `or_equal` those equal to it,
 * to the front. Returns where the others begin. It swaps every time, because a branch on the
 * comparison would be mispredicted for half of the values.
 */
static size_t partition(int64_t *values, size_t low, size_t end, int64_t pivot, bool or_equal)
{
    for (size_t i = low; i < end; i++) {
        int64_t value = values[i];

        values[i] = values[low];
        values[low] = value;
        low += or_equal ? value <= pivot : value < pivot;
    }
    return low;
}

/* Pivots are pseudo-random, so that no pattern in the values makes this slow. */
int64_t series_select(struct series *series, size_t index)
{
    size_t low = 0, end = series->count;

    for (uint64_t state = 1;;) {
        size_t left = end - low;

        assert(left > 0 && low <= index && index < end);
        state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        int64_t pivot = series->values[low + (state >> 24) % left];
        size_t split = partition(series->values, low, end, pivot, false);
        if (index < split) {
            end = split;
        } else if (split > low) {
            low = split;
        } else { /* the pivot is the least value, and may occur often */
            low = partition(series->values, low, end, pivot, true);
            if (index < low)
                return pivot;
        }
    }
}

static size_t quantile_index(const struct series *series, unsigned percent)
{
    size_t rank = (series->count * percent + 99) / 100;

    return rank == 0 ? 0 : rank - 1;
}

int64_t series_quantile(const struct series *series, unsigned percent)
{
    return series->count == 0 ? 0 : series->values[quantile_index(series, percent)];
}

int64_t series_select_quantile(struct series *series, unsigned percent)
{
    return series->count == 0 ? 0 : series_select(series, quantile_index(series, percent));
}

int64_t series_median_spacing(const void *items, size_t count, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct series spacings = {.arena = arena};

    for (size_t i = 1; i < count; i++)
        if (key_of(items, i, size) > key_of(items, i - 1, size))
            series_add(&spacings, key_of(items, i, size) - key_of(items, i - 1, size));
    return series_select_quantile(&spacings, 50);
}

/* --- searching -------------------------------------------------------------------------------- */

size_t series_find(const struct series *series, int64_t value)
{
    return series_lower_bound(series->values, series->count, sizeof *series->values, value);
}

size_t series_lower_bound(const void *first, size_t count, size_t stride, int64_t value)
{
    size_t low = 0;
    size_t high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (*(const int64_t *) ((const char *) first + middle * stride) < value)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}
