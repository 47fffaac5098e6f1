/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/time_series.h"

#include <math.h>
#include <string.h>

#include "lib/base/clock.h"

enum { MOST_INTERVALS = 2000, MOST_SLICES = 256 };

struct time_grid time_grid_over(struct arena *arena, int64_t from_ns, int64_t to_ns)
{
    struct time_grid grid = {
        .arena = arena, .from_ns = from_ns, .step_ns = TIME_GRID_FINEST_MS * NS_PER_MS};

    if (to_ns <= from_ns)
        return grid;
    while ((to_ns - from_ns - 1) / grid.step_ns >= MOST_INTERVALS)
        grid.step_ns *= 2;
    grid.count = (size_t) ((to_ns - from_ns - 1) / grid.step_ns) + 1;
    return grid;
}

static double *unknown_values(const struct time_grid *grid)
{
    double *values = arena_array(grid->arena, grid->count, sizeof *values);

    for (size_t i = 0; i < grid->count; i++)
        values[i] = NAN;
    return values;
}

struct time_series *time_grid_append(struct time_grid *grid, const char *name, const char *node,
                                     const char *unit)
{
    struct time_series **end = &grid->first;

    while (*end != NULL)
        end = &(*end)->next;
    *end = arena_alloc(grid->arena, sizeof **end);
    **end = (struct time_series){.name = name,
                                 .unit = unit,
                                 .node = node,
                                 .values = unknown_values(grid),
                                 .lows = unknown_values(grid),
                                 .highs = unknown_values(grid)};
    return *end;
}

double *time_grid_add(struct time_grid *grid, const char *name, const char *node, const char *unit)
{
    return time_grid_append(grid, name, node, unit)->values;
}

const struct time_series *time_grid_find(const struct time_grid *grid, const char *name,
                                         const char *node)
{
    for (const struct time_series *series = grid->first; series != NULL; series = series->next)
        if (strcmp(series->name, name) == 0 &&
            (node == NULL || series->node == NULL ? node == series->node
                                                  : strcmp(series->node, node) == 0))
            return series;
    return NULL;
}

void time_series_widen(struct time_series *series, size_t index, double value)
{
    series->lows[index] = fmin(series->lows[index], value);
    series->highs[index] = fmax(series->highs[index], value);
}

int64_t time_slice_ns(int64_t step_ns)
{
    int64_t finest_ns = TIME_GRID_FINEST_MS * NS_PER_MS;

    return step_ns / MOST_SLICES > finest_ns ? step_ns / MOST_SLICES : finest_ns;
}

size_t time_grid_index(const struct time_grid *grid, int64_t at_ns)
{
    if (at_ns < grid->from_ns || (at_ns - grid->from_ns) / grid->step_ns >= (int64_t) grid->count)
        return grid->count;
    return (size_t) ((at_ns - grid->from_ns) / grid->step_ns);
}
