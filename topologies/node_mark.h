/* SPDX-License-Identifier: MIT */
/* In database.data and in a fence script, "{node}" stands for the name of a node. */
#ifndef ORDEAL_TOPOLOGIES_NODE_MARK_H
#define ORDEAL_TOPOLOGIES_NODE_MARK_H

#include "topologies/topology.h"

#define NODE_MARK "{node}"

const char *node_mark_expand(struct arena *arena, const char *text, const char *node);
/* A shallow copy whose database.data is the data directory of that node. */
const struct topology *topology_on(struct arena *arena, const struct topology *topology,
                                   const char *node);

#endif
