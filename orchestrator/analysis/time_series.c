/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/time_series.h"

#include <math.h>

#include "lib/base/clock.h"

enum { MOST_INTERVALS = 400, SHORTEST_MS = 250 };

struct time_grid time_grid_over(struct arena *arena, int64_t from_ns, int64_t to_ns)
{
    struct time_grid grid = {
        .arena = arena, .from_ns = from_ns, .step_ns = SHORTEST_MS * NS_PER_MS};

    if (to_ns <= from_ns)
        return grid;
    while ((to_ns - from_ns) / grid.step_ns > MOST_INTERVALS)
        grid.step_ns *= 2;
    grid.count = (size_t) ((to_ns - from_ns) / grid.step_ns);
    return grid;
}

double *time_grid_add(struct time_grid *grid, const char *name, const char *node, const char *unit)
{
    struct time_series **end = &grid->first;
    double *values = arena_array(grid->arena, grid->count, sizeof *values);

    for (size_t i = 0; i < grid->count; i++)
        values[i] = NAN;
    while (*end != NULL)
        end = &(*end)->next;
    *end = arena_alloc(grid->arena, sizeof **end);
    **end = (struct time_series){.name = name, .unit = unit, .node = node, .values = values};
    return values;
}

size_t time_grid_index(const struct time_grid *grid, int64_t at_ns)
{
    if (at_ns < grid->from_ns || (at_ns - grid->from_ns) / grid->step_ns >= (int64_t) grid->count)
        return grid->count;
    return (size_t) ((at_ns - grid->from_ns) / grid->step_ns);
}
