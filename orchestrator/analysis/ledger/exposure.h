/* SPDX-License-Identifier: MIT */
/*
 * How much was at stake: acknowledgements in the last second before each fault. An idle cluster
 * loses nothing, so a verdict on durability without exposure says nothing. The direct probes do not
 * count: they write whatever the load does.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_EXPOSURE_H
#define ORDEAL_ORCHESTRATOR_CHECKS_EXPOSURE_H

#include "orchestrator/analysis/analysis.h"

struct exposure {
    size_t count;
    const struct injected **faults; /* those with a place on the client's clock */
    uint64_t *acked; /* by fault: acknowledged at the promised level in the second before f0 */
    /* Of the most exposed fault; where steps expect a failover, of that of the least exposed one.
     */
    uint64_t at_stake;
    /* So long before each fault no client of the workload was acknowledged, although the run
       has one and probes were served; 0: somebody was. */
    int64_t silent_ns;
};

struct exposure exposure_measure(const struct record *record, const struct injections *faults,
                                 enum ledger_level promised, struct arena *arena);
/* [{uid, fault, node, acked_last_second, standbys}] with the gaps that the run recorded. */
json_t *exposure_json(const struct record *record, const struct exposure *exposure);

#endif
