/* SPDX-License-Identifier: MIT */
/* Waits for nodes that boot: as long as the topology's boot-time, and with progress. */
#ifndef ORDEAL_TOPOLOGIES_CLUSTER_BOOTS_H
#define ORDEAL_TOPOLOGIES_CLUSTER_BOOTS_H

#include "topologies/cluster/cluster.h"

struct boots;

/* `say` (NULL: stderr) gets a line every 15 s for each node that is still awaited. */
struct boots *boots_new(struct arena *arena, struct cluster *cluster,
                        const struct topology *topology,
                        void (*say)(void *argument, const char *line), void *argument);
/* The node was powered on, or has reset itself. */
void boots_begin(struct boots *boots, const struct topology_node *node);
/*
 * Until the agent of that node (NULL: of every node) answers. One that is silent for an unknown
 * reason is taken to have begun its boot now.
 */
enum status boots_await(struct boots *boots, const struct topology_node *node, struct error *err);
/* Whether that node (NULL: any node) has begun a boot, is not back, and still has time. */
bool boots_pending(const struct boots *boots, const struct topology_node *node);
/* The undo of a power fault ends like this while its node boots, and is to be asked for again. */
bool boots_delay_undo(const struct boots *boots, const struct topology_node *node,
                      enum status status, const struct error *error);

#endif
