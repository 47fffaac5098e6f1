/* SPDX-License-Identifier: MIT */
/*
 * What a scenario can ask about the cluster: steady state before and after, stop conditions during.
 */
#ifndef ORDEAL_ORCHESTRATOR_PROBE_H
#define ORDEAL_ORCHESTRATOR_PROBE_H

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/data/param.h"
#include "orchestrator/scenario/scenario_limits.h"
#include "topologies/ha/ha.h"

/* What a probe looks at. */
struct probe_view {
    const struct ha_state *state; /* NULL: not asked */
    const char *durability;       /* that the topology promises */
    int64_t stalled_ms;           /* from which silence on writes count as stopped */
    int64_t silent_ms;            /* since the last acknowledged write; -1: none is known */
    /* Of all client nodes; -1: one has not told of late, or has nothing to tell of. */
    double rate; /* acknowledged writes per second */
    int64_t p99_us;
    double redo_percent, replay_percent; /* of the worst case; only for `wait-for` */
};

enum probe_backlog { BACKLOG_REDO = 1, BACKLOG_REPLAY = 2 };
enum { REPLAY_DELAY_MAX_MS = 60000 }; /* unless the topology states load.replay-delay */

struct probe {
    const char *name, *summary;
    const char *unit;      /* of the value; "" for yes or no */
    enum param_type bound; /* of at-least and at-most; PARAM_BOOLEAN: takes none */
    bool needs_state;      /* cannot be a stop condition, which looks every 200 ms */
    unsigned backlog;      /* enum probe_backlog, or 0 */
    double least;          /* at-least when none is given; 0 with `most` 0: one is needed */
    double (*value)(const struct probe_view *view); /* NAN: not known */
};

/* One use of a probe. */
struct probe_use {
    const struct probe *probe;
    bool has_least, has_most;
    double least, most;
    int64_t false_for_ms; /* stop condition: so long */
    struct limit_use false_for;
};

const struct probe *probe_find(const char *name);
const struct probe *const *probe_list(void); /* ends with NULL */
/* Is it as it should be? What is not known is not. `ret_value` gets what was seen, or NAN. */
bool probe_holds(const struct probe_use *use, const struct probe_view *view, double *ret_value);
/* STATUS_FAILED: what was seen, and what it should be. */
enum status probe_complain(const struct probe_use *use, double value, struct error *err);

#endif
