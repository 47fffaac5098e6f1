/* SPDX-License-Identifier: MIT */
/*
 * How much was at stake: acknowledgements in the last second before each fault. An idle cluster
 * loses nothing, so a verdict on durability without exposure says nothing. The direct probes do not
 * count: they write whatever the load does.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_EXPOSURE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_EXPOSURE_H

#include "orchestrator/analysis/pass.h"

struct exposure {
    size_t count;
    const struct injected **faults; /* those whose time on the client's clock is known */
    uint64_t *acked; /* by fault: acknowledged at the promised level in the second before f0 */
    /*
     * The greatest of `acked`. If steps expect a failover, the greatest within each of those steps,
     * and then the least of these.
     */
    uint64_t at_stake;
    /* No workload commit for this long before the faults that need one; 0: one, or no clients. */
    int64_t silent_ns;
};

extern const struct collector exposure_collector;

struct exposure exposure_of(struct analysis *analysis);
/* [{uid, fault, node, acked_last_second, standbys}] with the gaps that the run recorded. */
json_t *exposure_json(const struct record *record, const struct exposure *exposure);

#endif
