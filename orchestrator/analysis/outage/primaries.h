/* SPDX-License-Identifier: MIT */
/*
 * Which node was the primary on which timeline, and when it accepted direct writes. Clients of an
 * endpoint address do not always know their server, so direct probes and the journal come first.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_PRIMARIES_H
#define ORDEAL_ORCHESTRATOR_CHECKS_PRIMARIES_H

#include "orchestrator/analysis/evidence.h"

/* A period in which a node acknowledged direct probes on one timeline without a long pause. */
struct direct_writes {
    const char *node;
    uint32_t timeline;
    int64_t from_ns, until_ns;
};

struct timeline_owner {
    uint32_t timeline;
    const char *node;
};

struct primaries {
    struct arena *arena;
    size_t owner_count, period_count;
    struct timeline_owner *owners;
    struct direct_writes *periods;
};

struct primaries primaries_read(const struct record *record, struct arena *arena);
/* NULL when no evidence names it. */
const char *primaries_owner(const struct primaries *primaries, uint32_t timeline);
/*
 * The last period on the newest timeline within [from, until], cut to that interval. Its node is
 * NULL when there is none.
 */
struct direct_writes primaries_writer(const struct primaries *primaries, int64_t from_ns,
                                      int64_t until_ns);

#endif
