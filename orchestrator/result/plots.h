/* SPDX-License-Identifier: MIT */
/* The plots that the descriptors of a run's faults declare, with their points. */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_PLOTS_H
#define ORDEAL_ORCHESTRATOR_RESULT_PLOTS_H

#include "faults/metric.h"
#include "lib/data/room.h"
#include "orchestrator/analysis/injections.h"
#include "orchestrator/checks/limit.h"

struct result;

struct plot_point {
    double x, y;
};

struct plot_line {
    const char *label;
    ROOM_LIST(struct plot_point) points; /* in order of time; at least one */
};

struct plot {
    const struct fault_plot *declared;
    const struct injected *fault;
    const char *node; /* whose samples it shows, or NULL */
    const char *x_label, *x_unit, *y_unit;
    double gave_way; /* the x at which the server did; 0: none */
    size_t count;
    struct plot_line items[PLOT_LINES];
};

struct plots {
    size_t count;
    struct plot *items; /* those in which x varies */
};

/* From the result's faults, primaries and series. The labels of sampled plots are series' names. */
struct plots plots_of(const struct result *result);
/* It belongs to no single fault, and may have no line. */
struct plot plot_of_limit(struct arena *arena, const struct server_limit *limit);

#endif
