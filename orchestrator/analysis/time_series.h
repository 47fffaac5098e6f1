/* SPDX-License-Identifier: MIT */
/* Figures over time, for charts. All series of a run have the same intervals. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_TIME_SERIES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_TIME_SERIES_H

#include <stdint.h>

#include "lib/base/arena.h"

struct time_series {
    const char *name, *unit;
    const char *node; /* NULL: of the whole cluster */
    double *values;   /* one for each interval; NAN where nothing is known */
    struct time_series *next;
};

struct time_grid {
    struct arena *arena;
    int64_t from_ns, step_ns; /* client node's clock */
    size_t count;             /* of intervals */
    struct time_series *first;
};

/* However long the run was, the grid has at most a few hundred intervals. */
struct time_grid time_grid_over(struct arena *arena, int64_t from_ns, int64_t to_ns);
/* Appends a series of unknown values, and returns them. */
double *time_grid_add(struct time_grid *grid, const char *name, const char *node, const char *unit);
/* The interval of a timestamp; `count` when it is outside the grid. */
size_t time_grid_index(const struct time_grid *grid, int64_t at_ns);

#endif
