/* SPDX-License-Identifier: MIT */
/*
 * Which node was the primary on which timeline, and when it accepted direct writes. Clients of an
 * endpoint address do not always know their server, so direct probes and the journal come first.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_PRIMARIES_H
#define ORDEAL_ORCHESTRATOR_CHECKS_PRIMARIES_H

#include "orchestrator/analysis/outage/outage.h"

struct timeline_owner {
    uint32_t timeline;
    const char *node;
};

struct primaries {
    const struct outage *outage;
    ROOM_LIST(struct timeline_owner) owners;
};

struct primaries primaries_find(struct analysis *analysis);
/* NULL when no evidence names it. */
const char *primaries_owner(const struct primaries *primaries, uint32_t timeline);
/*
 * The last period of direct writes on the newest timeline within [from, until], cut to that
 * interval. Its node is NULL when there is none.
 */
struct write_period primaries_writer(const struct primaries *primaries, int64_t from_ns,
                                     int64_t until_ns);

/* From the first to the last evidence that a node was the primary, on the client node's clock. */
struct primary_term {
    const char *node;
    uint32_t timeline;
    int64_t from_ns, to_ns;
};

struct primary_terms {
    size_t count;
    const struct primary_term *items; /* by from_ns; they overlap when there were two primaries */
};

/* A term ends with its timeline, or when the node is seen down or as a standby. */
struct primary_terms primary_terms(struct analysis *analysis);

#endif
