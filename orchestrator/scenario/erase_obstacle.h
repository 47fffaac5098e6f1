/* SPDX-License-Identifier: MIT */
/*
 * node.erase deletes the old data only after a commit on another primary. These functions say
 * beforehand why that commit would not come. `lost` are all members that are being erased.
 */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_ERASE_OBSTACLE_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_ERASE_OBSTACLE_H

#include "orchestrator/scenario/target.h"
#include "topologies/ha/ha.h"

/* Why no member could take the primary's place, or NULL. The driver has begun. */
const char *erase_lacks_successor(const struct ha *ha, const struct ha_state *state,
                                  const struct target_nodes *lost);
/* Would that commit wait for one of them? A member can then be erased only with room for two
 * copies. */
bool erase_stops_commits(const struct ha *ha, const struct ha_state *state,
                         const struct target_nodes *lost);

#endif
