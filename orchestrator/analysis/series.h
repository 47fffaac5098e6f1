/* SPDX-License-Identifier: MIT */
/* A growing list of instants or durations (ns), and its quantiles. */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_SERIES_H
#define ORDEAL_ORCHESTRATOR_CHECKS_SERIES_H

#include <stddef.h>
#include <stdint.h>

#include "lib/data/room.h"

struct series {
    struct arena *arena;
    struct room room;
    size_t count;
    int64_t *values;
};

void series_add(struct series *series, int64_t value);
/* Takes linear time when the series consists of a few runs that are almost in order. */
void series_sort(struct series *series);
/* The same for items of any kind that begin with an int64_t. Equal ones keep their order. */
void series_sort_items(void *items, size_t count, size_t size);
/* The value that would have this index after sorting, in linear time. Reorders the series. */
int64_t series_select(struct series *series, size_t index);
/* What series_quantile() would return after sorting, in linear time. Reorders the series. */
int64_t series_select_quantile(struct series *series, unsigned percent);
/* Of a sorted series, nearest rank; `percent` from 0 to 100; 0 when it is empty. */
int64_t series_quantile(const struct series *series, unsigned percent);
/* Of sorted items that begin with a time: the median distance between two different times. */
int64_t series_median_spacing(const void *items, size_t count, size_t size);
/* Index of the first value of a sorted series that is not below `value`. */
size_t series_find(const struct series *series, int64_t value);
/*
 * The same over items of any kind that are sorted by an int64_t of theirs: `first` is that member
 * of the first item, `stride` the size of an item. Not read when `count` is 0.
 */
size_t series_lower_bound(const void *first, size_t count, size_t stride, int64_t value);

#endif
