/* SPDX-License-Identifier: MIT */
/*
 * One fault without a scenario, on one node or on several at one instant: what `ordeal inject` does
 * once it knows what and where.
 *
 *     all are asked -> all begin -> held -> looked at once more -> all are undone
 *
 * Nothing is begun when one of the nodes cannot or may not. Effects go to stdout as they are seen.
 */
#ifndef ORDEAL_ORCHESTRATOR_SINGLE_FAULT_H
#define ORDEAL_ORCHESTRATOR_SINGLE_FAULT_H

#include "faults/fault.h"
#include "orchestrator/scenario/target.h"
#include "topologies/cluster/cluster.h"

struct single_fault {
    struct boots *boots; /* set by single_fault_carry_out() */
    struct arena *arena; /* outlives the cluster */
    struct cluster *cluster;
    const struct topology *topology;
    const struct fault *fault;
    const json_t *params; /* without the node that loses its power */
    struct target_nodes nodes;
    int64_t hold_ms; /* 0: it happens at an instant */

    /* filled */
    struct single_node *on; /* as many as nodes */
    size_t waiting;         /* answers that are still to come */
    bool begun;             /* something was sent that may have to be undone */
    bool unclean;           /* something could not be undone, or was not seen to be */
};

/* Undone when it returns, also after an error or cluster_abort(). */
MUST_CHECK enum status single_fault_carry_out(struct single_fault *single, struct error *err);
/* Every node was seen to feel it, and to the end. */
bool single_fault_bit(const struct single_fault *single);

#endif
