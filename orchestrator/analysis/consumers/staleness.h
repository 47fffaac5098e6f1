/* SPDX-License-Identifier: MIT */
/*
 * What the readers saw. A read is as stale as the oldest commit that it misses, from the
 * acknowledgment of that commit to the moment at which the query was sent.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_CONSUMERS_STALENESS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_CONSUMERS_STALENESS_H

#include "orchestrator/analysis/consumers/commits.h"
#include "orchestrator/analysis/periods.h"

/* A node while it was a standby, or the read endpoint. */
struct read_source {
    const char *name;
    uint64_t reads;
    int64_t last_ns;                /* of its last answer */
    ROOM_LIST(struct period) stale; /* in each, it lacked a commit acknowledged at the beginning */
    ROOM_LIST(struct period) down;  /* likewise, because it did not answer */
    int64_t worst_ns;
    const char *worst_node; /* that gave that answer; NULL: unknown */
    double *chart;
};

/* From a reader's first unanswered read to its last, before it had READ_STEADY answers in a row. */
struct read_outage {
    struct period unanswered;
    int64_t before_ns, after_ns; /* the answers on both sides; after_ns 0: there was none */
    bool open;                   /* the reader ended first */
};

struct staleness {
    ROOM_LIST(struct read_source) standbys;
    struct read_source endpoint;           /* without a name if there is none */
    ROOM_LIST(struct read_outage) outages; /* of each reader of the endpoint; they may overlap */
    struct reasons problems;               /* why reads are missing */
    struct reasons backward;               /* within one connection */
    int64_t backward_ns;                   /* when the first of those reads ended; 0: none */
    uint64_t backward_on_reconnect;
    uint64_t exposed; /* reads that saw a commit which the final primary lacks */
};

struct staleness staleness_of(struct analysis *analysis, const struct event_readers_start *start);
/* When a source was stale beyond the limit, and more than `spare` were stale or down that long. */
struct periods staleness_over(struct arena *arena, const struct read_source *sources, size_t count,
                              size_t spare, int64_t limit_ns);
/* The least limit for which that is never. */
int64_t staleness_worst_ns(const struct read_source *sources, size_t count, size_t spare);

#endif
