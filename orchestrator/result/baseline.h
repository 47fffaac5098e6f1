/* SPDX-License-Identifier: MIT */
/* A run or a profile beside an earlier one. compare/baseline.c makes it. */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_BASELINE_H
#define ORDEAL_ORCHESTRATOR_RESULT_BASELINE_H

#include "orchestrator/checks/check.h"

enum check_change {
    CHANGE_NONE,
    CHANGE_NEWLY_FAILS, /* also if the baseline did not evaluate it */
    CHANGE_STILL_FAILS,
    CHANGE_NOT_DECIDED, /* it passed or failed in the baseline, and now does neither */
    CHANGE_LIMIT_FELL,  /* it passes, but a level that held in the baseline gives way */
    CHANGE_FIXED
};

/* Of several runs of one scenario: the first with the worst verdict of this check. */
struct check_outcome {
    bool evaluated;
    enum verdict verdict;
    struct opt_real value, limit;
    const char *text;
};

struct compared_check {
    const char *scenario, *check, *unit; /* unit may be NULL */
    struct check_outcome before, now;
    enum check_change change;
};

enum figure_change {
    FIGURE_UNKNOWN, /* one side has no value, or only a lower bound */
    FIGURE_WITHIN_ERROR,
    FIGURE_WITHIN_SPREAD,
    FIGURE_WITHIN_MARGIN, /* by which equal clusters differ */
    FIGURE_UNCLEAR,       /* outside these, but the runs are too few to rule out chance */
    FIGURE_BETTER,
    FIGURE_WORSE
};

/* One figure over the runs of one side that have it. */
struct figure_sample {
    size_t runs;
    double mean, min, max;
    double variance; /* 0 for one run */
    double error;    /* the mean of the stated errors; 0: none is stated */
    bool at_least;   /* in some run it is a lower bound */
};

struct compared_figure {
    const char *scenario, *name, *unit; /* the unit of a count is "" */
    struct figure_sample before, now;
    enum figure_change change;
    struct opt_real reach; /* half the confidence interval of now.mean - before.mean */
    bool minor;            /* of the undisturbed workload, which every scenario has */
    struct {
        size_t count;
        struct compared_figure *items;
    } phases;                            /* of an outage; they have no `change` */
    const struct compared_figure *moved; /* the phase that explains most of a change, or NULL */
};

struct baseline {
    const char *folder;
    bool several; /* scenarios */
    size_t newly_failing, fallen;
    size_t count;
    struct compared_check *items; /* in the order of the runs */
    struct {
        size_t count;
        const struct compared_figure *const *items;
    } figures;
    struct texts settings;     /* "work_mem: 4MB -> 8MB (n1, n2)" */
    struct texts not_compared; /* sentences about settings that are not known */
    struct texts warnings;     /* why the figures may not be comparable */
};

#endif
