/* SPDX-License-Identifier: MIT */
/* What a fault measures, as reports and comparisons show it. Lists end with a zeroed item. */
#ifndef ORDEAL_FAULTS_METRIC_H
#define ORDEAL_FAULTS_METRIC_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/arena.h"

constexpr double METRIC_MIB = 1.0 / (1 << 20); /* the scale from bytes to MiB */

struct fault_metric {
    const char *key;   /* in the numbers of its observation; "a.b" is member b of object a */
    const char *label; /* "member reads" */
    const char *unit;  /* "1/s", "MiB", "ms"; "" for a count */
    double scale;      /* the observed number times this is the value in that unit */
    /* Its name in `ordeal compare-servers`, or NULL. The summary of a run shows these metrics. */
    const char *compared_as;
    int decimals;
    bool zero_is_unknown;
    bool higher_is_better;
    bool unlisted; /* mostly the fault's own doing, so no table of a run shows it */
};

/* What a stress did to the server. Its numbers may come from an agent of any release. */
struct fault_outcome {
    struct arena *arena;
    const json_t *params, *numbers; /* of the observation that counts */
    bool active;                    /* its effect */
    int version;                    /* PostgreSQL's major version */
    bool cpu_saturated;             /* the primary's, for most of the stress */
    int64_t login_ms;               /* of one login before the stress; 0: unknown */
    /* Result: one sentence without its period, or NULL. The report adds a crash or an outage. */
    const char *text;
    const char *warning; /* result: what to change, only if the numbers point to it; or NULL */
    struct { /* result, of a storm of plain logins through the endpoint at a fixed rate */
        double offered; /* a second; 0: it is no such storm */
        bool missed, by_client;
        const char *advice; /* as `warning` */
    } logins;
};

/* Reports also list the object `errors` of the numbers, which has a count for each error. */
struct fault_metrics {
    const char *const *params; /* the parameters that tell its steps apart; ends with NULL */
    const struct fault_metric *totals;
    const char *series; /* key of an array of objects, each with a `phase`; or NULL */
    const struct fault_metric *columns;               /* of the series */
    void (*summarize)(struct fault_outcome *outcome); /* optional and pure */
};

enum { PLOT_LINES = 4 };

/* One quantity against another, for the HTML report. */
struct fault_plot {
    const char *title;
    /*
     * false: `x` and `y` are keys of the columns of the fault's metrics. true: they name time
     * series of the run (docs/reports.md), of the node under the fault, or else of the primary.
     */
    bool sampled;
    const char *x, *y[PLOT_LINES]; /* all of `y` have one unit */
};

/* What a fault's last observation says about one level of a ramp. */
struct fault_level {
    double value; /* of the parameter */
    bool active;  /* the effect */
    const json_t *params, *numbers;
    const json_t *first;    /* the numbers of the first level */
    const char *gave_way;   /* result: what on the server did, or NULL */
    const char *limited_by; /* result: what else kept the fault from this level, or NULL */
};

/* A parameter that a scenario's `ramp` can change from level to level. */
struct fault_ramp {
    const char *param, *label, *unit;
    const char *kind;    /* the value that the parameter `kind` must have, or NULL */
    const char *latency; /* the label of `p99_us` in its numbers, or NULL */
    bool leaves_memory;  /* the parameter falls, and the level is the rest of the memory in MiB */
    void (*evaluate)(struct fault_level *level);
};

#endif
