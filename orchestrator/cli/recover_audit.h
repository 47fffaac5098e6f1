/* SPDX-License-Identifier: MIT */
/*
 * The audit of `ordeal recover`: for a run whose orchestrator died, and after what a run left was
 * removed by hand. Compares with what the agents kept from before that run; where nobody kept
 * anything, only what can be nobody else's is residue.
 */
#ifndef ORDEAL_ORCHESTRATOR_RECOVER_AUDIT_H
#define ORDEAL_ORCHESTRATOR_RECOVER_AUDIT_H

#include "orchestrator/record/record.h"
#include "topologies/topology.h"

/*
 * No run may be in progress. Prints what is left with the commands that remove it, and forgets the
 * state from before where a node is clean, or, with `accept`, everywhere. `finished`: a run whose
 * tables are dropped first, or NULL. A node that cannot be compared is not clean.
 */
bool recover_audit(struct arena *arena, const struct topology *topology,
                   const struct event_run_start *finished, bool accept);

#endif
