/* SPDX-License-Identifier: MIT */
/* Figures over time, for charts. All series of a run have the same intervals. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_TIME_SERIES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_TIME_SERIES_H

#include <stdint.h>

#include "lib/base/arena.h"

enum { TIME_GRID_FINEST_MS = 250 }; /* the intervals of a short run; others are multiples */

struct time_series {
    const char *name, *unit;
    const char *node; /* NULL: of the whole cluster */
    double *values;   /* one for each interval; NAN where nothing is known */
    /* The extremes within each interval; NAN where the value says all. */
    double *lows, *highs;
    struct time_series *next;
};

struct time_grid {
    struct arena *arena;
    int64_t from_ns, step_ns; /* client node's clock */
    size_t count;             /* of intervals */
    struct time_series *first;
};

/* However long the run was, the grid has at most 2000 intervals. The last may be partial. */
struct time_grid time_grid_over(struct arena *arena, int64_t from_ns, int64_t to_ns);
/* Appends a series of unknown values. */
struct time_series *time_grid_append(struct time_grid *grid, const char *name, const char *node,
                                     const char *unit);
/* The same; returns its values. */
double *time_grid_add(struct time_grid *grid, const char *name, const char *node, const char *unit);
/* NULL when there is none. `node` NULL: of the whole cluster. */
const struct time_series *time_grid_find(const struct time_grid *grid, const char *name,
                                         const char *node);
/* Makes the extremes of an interval include a value; NAN changes nothing. */
void time_series_widen(struct time_series *series, size_t index, double value);
/*
 * The parts of an interval over which the extremes of a rate are taken: the finest interval, unless
 * the run took more than 35 hours.
 */
int64_t time_slice_ns(int64_t step_ns);
/* The interval of a timestamp; `count` when it is outside the grid. */
size_t time_grid_index(const struct time_grid *grid, int64_t at_ns);

#endif
