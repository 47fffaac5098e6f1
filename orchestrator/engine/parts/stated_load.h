/* SPDX-License-Identifier: MIT */
/* The state of the stated load, which steps/wait_for.c reads too. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STATED_LOAD_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STATED_LOAD_H

#include "orchestrator/engine/parts/backlog.h"
#include "orchestrator/engine/parts/parts.h"

struct stated_sample {
    const struct stated_sample *older;
    int64_t at_ns;
    struct backlog_totals totals;
    struct load_mark programs[]; /* the stated ones */
};

struct stated_load {
    struct injection *generator;    /* NULL: Ordeal adds no WAL */
    int64_t table_bytes;            /* of the generator */
    bool keeps_table;               /* for the next run */
    struct stated_sample *samples;  /* newest first; NULL while the load ramps up */
    int64_t disturbed_ns;           /* when writes last stalled, or the primary started */
    const struct step_run *judged;  /* the last step before which it was */
    const struct step_run *awaited; /* the last step that has met a healthy cluster */
    struct backlog backlog;
    struct backlog_poll *polls; /* one for each node */
    loop_handle timer;
    const char *primary;      /* the node that `backlog` is from, or NULL */
    int64_t standby_delay_ms; /* the largest max_standby_streaming_delay; INT64_MAX: no limit */
    const char *guard;        /* why the guard has stopped the load, or NULL */
    int64_t guard_ns;
    struct opt_int queue_max; /* of wal_queue_max() */
    bool measured; /* false: the run does not measure its WAL, and only guards that limit */
    bool missed, ended;
};

struct stated_load *stated_load_of(const struct engine *engine);

/* ---- stated_load_rate.c ---- */

enum { LOAD_RAMP_MS = 2000 };
void stated_load_sample(struct engine *engine); /* with each reply of the primary */
/* Journals whether the load is reached now. */
void stated_load_evaluate(struct engine *engine);

/* ---- stated_load_return.c ---- */

/* Has the stated load regained that share of its rate since then? All zero without such a load. */
struct event_load_return stated_load_return(struct arena *arena, const struct engine *engine,
                                            int64_t since_ns, double share);

#endif
