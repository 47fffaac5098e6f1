/* SPDX-License-Identifier: MIT */
/* Throughput and errors of the scenario's `loads`, from the counters in the journal. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_USER_LOADS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_USER_LOADS_H

#include "orchestrator/analysis/time_series.h"
#include "orchestrator/record/record.h"

enum { USER_LOAD_PHASES = 3 };

struct user_load_point {
    int64_t at_ns; /* client node's clock; ascending */
    const struct event_user_load_status *status;
};

struct user_load {
    const char *name;
    const struct event_user_load_start *start;
    struct opt_int transactions, errors, aborts, restarts, failed_exits;
    struct opt_real duration_ms, rate, latency_ms; /* means; rate: transactions a second */
    struct {
        const char *name;
        struct opt_real rate;
    } phases[USER_LOAD_PHASES]; /* baseline, method and recovery */

    const char *last_error;  /* or NULL, as the next two */
    const char *early_error; /* the last one before the method */
    const char *problem;     /* why it did not run until it was stopped */
    bool idle;               /* it is known to have completed no transaction */
    bool stayed_down;        /* none after the recovery, in a run up to 1.3, which did not wait */

    size_t count;
    struct user_load_point *points;
};

struct user_loads {
    size_t count;
    struct user_load *items; /* those that were started */
};

struct user_loads user_loads_of(const struct record *record, struct arena *arena);
/* From `from_ns` to the first 10 s with 90% of the baseline's rate; unknown without such. */
struct opt_int user_load_brownout_ns(const struct user_load *load, int64_t from_ns);
/* Adds load.NAME.transactions, .errors, .aborts and .latency, as far as a load reported them. */
void user_load_series(const struct user_loads *loads, struct time_grid *grid);

#endif
