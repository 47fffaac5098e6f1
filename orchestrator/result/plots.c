/* SPDX-License-Identifier: MIT */
#include "orchestrator/result/plots.h"

#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/result/result.h"

enum { BEFORE_FAULT_MS = 2000 }; /* of the samples, to show where they started from */

static void add_point(struct arena *arena, struct plot_line *line, double x, double y)
{
    if (isfinite(x) && isfinite(y))
        ROOM_APPEND(line->points, arena, ((struct plot_point){x, y}));
}

static void add_line(struct plot *plot, struct plot_line line, const char *unit)
{
    if (line.points.count == 0)
        return;
    plot->items[plot->count++] = line;
    plot->y_unit = unit;
}

/* --- from what the fault measured ------------------------------------------------------------- */

static const struct fault_metric *column_of(const struct fault_metrics *metrics, const char *key)
{
    const struct fault_metric *column = metrics->columns;

    while (strcmp(column->key, key) != 0)
        column++;
    return column;
}

static double cell_of(const struct fault_metric *column, struct values row)
{
    struct opt_real cell = result_metric(column, row);

    return cell.known ? cell.value : (double) NAN;
}

static void fill_measured(struct arena *arena, const struct fault_metrics *metrics,
                          struct plot *plot)
{
    const struct fault_metric *x = column_of(metrics, plot->declared->x);
    struct values rows = values_in(plot->fault->effect->numbers, metrics->series);

    plot->x_label = x->label;
    plot->x_unit = x->unit;
    for (size_t i = 0; i < PLOT_LINES && plot->declared->y[i] != NULL; i++) {
        const struct fault_metric *y = column_of(metrics, plot->declared->y[i]);
        struct plot_line line = {.label = y->label};

        for (size_t row = 0; row < values_count(rows); row++)
            add_point(arena, &line, cell_of(x, values_at(rows, row)),
                      cell_of(y, values_at(rows, row)));
        add_line(plot, line, y->unit);
    }
}

/* --- from the samples ------------------------------------------------------------------------- */

/* A fault on a client node stresses the primary. */
static const char *stressed_node(const struct result *result, const struct injected *fault)
{
    const char *node = NULL;

    if (result_node_is_database(result, fault->node))
        return fault->node;
    EACH (term, result->primaries)
        if (term->from_ns <= fault->f1_ns)
            node = term->node;
    return node;
}

static const struct time_series *series_of(const struct time_grid *grid, const char *name,
                                           const char *node)
{
    const struct time_series *series = time_grid_find(grid, name, node);

    return series != NULL ? series : time_grid_find(grid, name, NULL);
}

static bool is_during(const struct time_grid *grid, size_t index, const struct injected *fault)
{
    int64_t at_ns = grid->from_ns + (int64_t) index * grid->step_ns;

    return fault->placed && at_ns + grid->step_ns > fault->f0_ns - BEFORE_FAULT_MS * NS_PER_MS &&
           (fault->undone_ns == 0 || at_ns < fault->undone_ns);
}

static void fill_sampled(const struct result *result, struct plot *plot)
{
    const struct time_grid *grid = &result->series;

    plot->node = stressed_node(result, plot->fault);
    const struct time_series *x = series_of(grid, plot->declared->x, plot->node);
    if (x == NULL)
        return;
    plot->x_label = x->name;
    plot->x_unit = x->unit;
    for (size_t i = 0; i < PLOT_LINES && plot->declared->y[i] != NULL; i++) {
        const struct time_series *y = series_of(grid, plot->declared->y[i], plot->node);
        struct plot_line line = {.label = plot->declared->y[i]};

        for (size_t j = 0; y != NULL && j < grid->count; j++)
            if (is_during(grid, j, plot->fault))
                add_point(result->arena, &line, x->values[j], y->values[j]);
        add_line(plot, line, y == NULL ? NULL : y->unit);
    }
}

/* --- of a ramp -------------------------------------------------------------------------------- */

struct plot plot_of_limit(struct arena *arena, const struct server_limit *limit)
{
    static const struct fault_plot declared = {.title = "Latency"};
    struct plot plot = {.declared = &declared, .x_label = limit->label, .x_unit = limit->unit};
    struct plot_line commits = {.label = "commit p99"}, own = {.label = limit->latency};

    EACH (level, *limit) {
        if (level->p99_us.known)
            add_point(arena, &commits, level->level, (double) level->p99_us.value / 1000);
        if (own.label != NULL && level->fault_p99_us.value > 0)
            add_point(arena, &own, level->level, (double) level->fault_p99_us.value / 1000);
    }
    add_line(&plot, commits, "ms");
    add_line(&plot, own, "ms");
    plot.gave_way = limit->gave_way.value;
    return plot;
}

/* --- all of them ------------------------------------------------------------------------------ */

static bool x_varies(const struct plot *plot)
{
    for (size_t i = 0; i < plot->count; i++)
        EACH (point, plot->items[i].points)
            if (point->x != plot->items[0].points.items[0].x)
                return true;
    return false;
}

struct plots plots_of(const struct result *result)
{
    ROOM_LIST(struct plot) plots = {0};

    EACH (injected, result->faults) {
        const struct fault *fault = fault_find(injected->fault);

        if (step_is_ramp(result->analysis->record, injected->step))
            continue;
        for (const struct fault_plot *declared = fault == NULL ? NULL : fault->plots;
             declared != NULL && declared->title != NULL; declared++) {
            struct plot plot = {.declared = declared, .fault = injected};

            if (declared->sampled)
                fill_sampled(result, &plot);
            else
                fill_measured(result->arena, fault->metrics, &plot);
            if (x_varies(&plot))
                ROOM_APPEND(plots, result->arena, plot);
        }
    }
    return (struct plots){plots.count, plots.items};
}
