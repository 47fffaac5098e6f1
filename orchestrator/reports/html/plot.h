/* SPDX-License-Identifier: MIT */
/* Small plots as SVG, which need no script. They stand in a <div class="plots">. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_HTML_PLOT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_HTML_PLOT_H

#include "orchestrator/reports/html/page.h"
#include "orchestrator/result/plots.h"

/* A linear scale with ticks at round numbers. */
struct axis {
    double from, to, step;
    int ticks;    /* the number of steps */
    int decimals; /* that the ticks need */
};

struct axis axis_over(double low, double high);
double axis_tick(const struct axis *axis, int index);
/* 0 at its start, and 1 at its end. */
double axis_fraction(const struct axis *axis, double value);

/* The <svg> and the legend of one quantity against another. `label` gives each label its text. */
void plot_draw(struct buffer *out, const struct plot *plot, const char *(*label)(const char *name));

struct distribution {
    const char *unit;
    size_t count;
    const double *sorted;
    double window_from, window_to; /* a predicted window; none if they are equal */
};

/* The <svg> of a histogram above a mark for each value. */
void plot_distribution(struct buffer *out, const struct distribution *values);

#endif
