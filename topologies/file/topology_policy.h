/* SPDX-License-Identifier: MIT */
/* What the runs of a topology need in the list `allow` of each node's policy. */
#ifndef ORDEAL_TOPOLOGIES_FILE_TOPOLOGY_POLICY_H
#define ORDEAL_TOPOLOGIES_FILE_TOPOLOGY_POLICY_H

#include "topologies/topology.h"

/* The client that runs a load whose `node` is `name`, or NULL. Without a name, it is the first. */
const struct topology_node *topology_load_node(const struct topology *topology, const char *name);
/* The entries that `allowed` lacks; all of them if it is no list. They belong to the arena. */
const json_t *topology_unlisted(struct arena *arena, const struct topology *topology,
                                const struct topology_node *node, const json_t *allowed);
/* Those, and the entries without which a run only warns that it could not list the archive. */
const json_t *topology_unlisted_listings(struct arena *arena, const struct topology *topology,
                                         const struct topology_node *node, const json_t *allowed);

#endif
