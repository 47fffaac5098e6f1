/* SPDX-License-Identifier: MIT */
/*
 * The figures of a run by which servers are compared (docs/tuning.md): how
 * its workload was served before the method and in its pauses, what its outages cost, and what
 * stresses of connections measured.
 */
#ifndef ORDEAL_ORCHESTRATOR_MEASURES_H
#define ORDEAL_ORCHESTRATOR_MEASURES_H

#include <stddef.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "orchestrator/result/result.h"

struct measure {
    const char *name; /* "commit-p99", or of a step "storm.connections" */
    const char *unit;
    bool more_is_better;
    double value; /* above 0, unless it has a step */
    double step;  /* of one that can be zero: the smallest difference that matters; else 0 */
};

struct measures {
    size_t count;
    struct measure *items; /* each name once */
};

/* Allocated in `arena`. What was not measured, or was zero without a step, is left out. */
struct measures measures_of(struct arena *arena, const struct result *result);
const struct measure *measures_find(const struct measures *measures, const char *name);

#endif
