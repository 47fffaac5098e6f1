/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/series.h"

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

struct sorter {
    const char *items; /* the values are indexes of these; NULL: they are the keys themselves */
    size_t size;
    int64_t *scratch; /* for half of the values */
};

static int64_t key_of(const struct sorter *sorter, int64_t value)
{
    if (sorter->items == NULL)
        return value;
    return *(const int64_t *) (sorter->items + (size_t) value * sorter->size);
}

/* Merges [0, middle) and [middle, count). Only the part in which they overlap is touched. */
static void merge(const struct sorter *sorter, int64_t *values, size_t middle, size_t count)
{
    int64_t least = key_of(sorter, values[middle]), most = key_of(sorter, values[middle - 1]);
    size_t left = middle, right = 0;

    if (most <= least)
        return;
    for (; middle + right < count && key_of(sorter, values[middle + right]) < most; right++)
        sorter->scratch[right] = values[middle + right];
    while (right > 0) {
        int64_t *to = &values[left + right - 1];
        if (left > 0 &&
            key_of(sorter, values[left - 1]) > key_of(sorter, sorter->scratch[right - 1]))
            *to = values[--left];
        else
            *to = sorter->scratch[--right];
    }
}

static void sort(const void *items, size_t size, int64_t *values, size_t count)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct sorter sorter = {items, size, arena_array(arena, count / 2 + 1, sizeof *values)};

    for (size_t width = 1; width < count; width *= 2)
        for (size_t at = 0; at + width < count; at += 2 * width)
            merge(&sorter, values + at, width, count - at < 2 * width ? count - at : 2 * width);
}

void series_sort(struct series *series)
{
    sort(NULL, 0, series->values, series->count);
}

/* Sorts their indexes, and then moves each item once, so that the array is never copied. */
void series_sort_items(void *items, size_t count, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t *order = arena_array(arena, count, sizeof *order);
    char *bytes = items, *held = arena_alloc(arena, size);

    for (size_t i = 0; i < count; i++)
        order[i] = (int64_t) i;
    sort(items, size, order, count);
    for (size_t first = 0; first < count; first++) {
        if ((size_t) order[first] == first)
            continue;
        memcpy(held, bytes + first * size, size);
        for (size_t to = first, from = count; from != first; to = from) {
            from = (size_t) order[to];
            order[to] = (int64_t) to;
            memcpy(bytes + to * size, from == first ? held : bytes + from * size, size);
        }
    }
}

/* --- quantiles -------------------------------------------------------------------------------- */

/* Returns an index in [low, high): no value up to it is greater than any value after it. */
static size_t partition(int64_t *values, size_t low, size_t high, int64_t pivot)
{
    for (;; low++, high--) {
        while (values[low] < pivot)
            low++;
        while (values[high] > pivot)
            high--;
        if (low >= high)
            return high;
        int64_t value = values[low];
        values[low] = values[high];
        values[high] = value;
    }
}

/* Pivots are pseudo-random, so that no pattern in the values makes this slow. */
int64_t series_select(struct series *series, size_t index)
{
    size_t low = 0, high = series->count - 1;

    for (uint64_t state = 1; low < high;) {
        state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        int64_t pivot = series->values[low + (state >> 24) % (high - low)];
        size_t split = partition(series->values, low, high, pivot);
        if (index <= split)
            high = split;
        else
            low = split + 1;
    }
    return series->values[index];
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
    const struct sorter keys = {items, size, NULL};

    for (int64_t i = 1; i < (int64_t) count; i++)
        if (key_of(&keys, i) > key_of(&keys, i - 1))
            series_add(&spacings, key_of(&keys, i) - key_of(&keys, i - 1));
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
