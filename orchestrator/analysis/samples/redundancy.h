/* SPDX-License-Identifier: MIT */
/* How long the cluster lacked a member whose volume was erased. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_REDUNDANCY_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_REDUNDANCY_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/interval.h"

struct redundancy {
    const char *node;     /* NULL: no member was erased, or it did not return */
    struct interval ns;   /* from the erase until a WAL sender streamed to it, having caught up */
    int64_t copied_bytes; /* by how much its volume filled until its server ran; 0: unknown */
    int64_t copy_ns;      /* the time in which it filled */
    bool has_spare, lacks_spare; /* for one more failure meanwhile; neither: unknown */
};

/* Of the slowest one. A run that has erased all members has none. */
struct redundancy redundancy_find(struct analysis *analysis);
/* The size, the rate and the spare, as clauses. */
const char *redundancy_details(struct arena *arena, const struct redundancy *found);

#endif
