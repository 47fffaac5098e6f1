/* SPDX-License-Identifier: MIT */
/*
 * When a primary asked for no standby: whatever its sessions call for, what it acknowledges with an
 * empty synchronous_standby_names is on its own disk only. The samplers read it once a second. The
 * setting of a server in recovery means nothing: Patroni keeps it empty until the promotion.
 *
 *     if (sync_set_was_empty(sync_set_of(analysis), "n1", done_ns)) ...
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_SYNC_SET_H
#define ORDEAL_ORCHESTRATOR_CHECKS_SYNC_SET_H

#include "orchestrator/analysis/analysis.h"

/* Consecutive samples of a primary with an empty setting. */
struct sync_set_gap {
    const char *node;
    /*
     * Client node's clock. It begins half a period before the first sample and lasts until half a
     * period before the next one that differs: a primary that crashes is not sampled to its end.
     */
    int64_t from_ns, to_ns;
    int64_t sampled_ns; /* its length: a period for each sample */
};

struct sync_set {
    struct arena *arena;
    size_t count;
    struct sync_set_gap *gaps;
    size_t sampled_count;
    const char **sampled; /* nodes whose setting was read at least once as a primary */
};

/* The first call reads every sample of PostgreSQL. An unreadable stream counts as not sampled. */
const struct sync_set *sync_set_of(struct analysis *analysis);
bool sync_set_was_empty(const struct sync_set *set, const char *node, int64_t at_ns);
/* For how long in all the node was sampled as a primary with an empty setting. */
int64_t sync_set_empty_ns(const struct sync_set *set, const char *node);
bool sync_set_was_sampled(const struct sync_set *set, const char *node);

#endif
