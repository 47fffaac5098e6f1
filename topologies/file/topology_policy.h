/* SPDX-License-Identifier: MIT */
/* What the runs of a topology need in the list `allow` of each node's policy. */
#ifndef ORDEAL_TOPOLOGIES_FILE_TOPOLOGY_POLICY_H
#define ORDEAL_TOPOLOGIES_FILE_TOPOLOGY_POLICY_H

#include "topologies/topology.h"

/* The entries that `allowed` lacks; all of them if it is no list. They belong to the arena. */
const json_t *topology_unlisted(struct arena *arena, const struct topology *topology,
                                const struct topology_node *node, const json_t *allowed);
/* Those, and the entries without which a run only warns that it could not list the archive. */
const json_t *topology_unlisted_listings(struct arena *arena, const struct topology *topology,
                                         const struct topology_node *node, const json_t *allowed);

#endif
