/* SPDX-License-Identifier: MIT */
/*
 * One fault without a scenario, on one node or on several at one instant: what `ordeal inject` does
 * once it knows what and where.
 *
 *     all are asked -> all begin -> held -> observed once more -> all are undone
 *
 * Nothing is begun when one of the nodes cannot or may not. Effects go to stdout as they are seen.
 */
#ifndef ORDEAL_ORCHESTRATOR_SINGLE_FAULT_H
#define ORDEAL_ORCHESTRATOR_SINGLE_FAULT_H

#include "orchestrator/injection/injection.h"
#include "orchestrator/scenario/target.h"

struct single_fault {
    struct arena *arena; /* outlives the cluster */
    struct cluster *cluster;
    const struct topology *topology;
    const struct fault *fault;
    const json_t *params; /* without the node that loses its power */
    struct target_nodes nodes;
    int64_t hold_ms;   /* 0: it happens at an instant */
    bool holds_quorum; /* without those nodes, no commit is acknowledged */

    /* filled */
    struct injector injector;
    struct single_node *on; /* as many as nodes */
    bool begun;             /* something was sent that may have to be undone */
    bool unclean;           /* something could not be undone, or was not seen to be */
};

/* Undone when it returns, also after an error or cluster_abort(). */
enum status single_fault_carry_out(struct single_fault *single, struct error *err);
/* On every node, and until the end. */
bool single_fault_took_effect(const struct single_fault *single);

#endif
