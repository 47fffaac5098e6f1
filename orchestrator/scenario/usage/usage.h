/* SPDX-License-Identifier: MIT */
/*
 * Which proxies, poolers and DCS members are in use, found by following TCP connections from the
 * endpoint or from Patroni. `connections` has each node's answer to node.connections by its name.
 */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_USAGE_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_USAGE_H

#include "orchestrator/scenario/target.h"

/* Below the positive values, which grow with the number of connections. */
enum { USAGE_NO_DAEMON = -2, USAGE_IDLE = -1, USAGE_UNKNOWN = 0 };

/* Does the target mean a proxy, a pooler or a DCS member, by its role or its process? */
bool usage_matters(const struct target *target);
/* Asks all nodes; the arena owns the result. An older agent has no entry. */
json_t *usage_ask(struct arena *arena, struct cluster *cluster, const struct topology *topology);
/* How much that daemon on the node is used. */
int64_t usage_of(const struct target *target, const struct target_scope *scope,
                 const struct topology_node *node);
/* Why a fault on these nodes reaches no user; NULL if it may. */
const char *usage_lack(const struct target *target, const struct target_scope *scope,
                       const struct target_nodes *nodes);
/* The target's process on that node. With the role dcs, etcd also stands for Consul. */
const char *usage_process(const struct target *target, const json_t *connections,
                          const struct topology_node *node);

#endif
