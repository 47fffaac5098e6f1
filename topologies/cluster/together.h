/* SPDX-License-Identifier: MIT */
/*
 * Several nodes get a fault at one instant, each by its own clock, however long each of them takes
 * to prepare and record it: two commands need that, `run` and `inject`.
 */
#ifndef ORDEAL_TOPOLOGIES_CLUSTER_TOGETHER_H
#define ORDEAL_TOPOLOGIES_CLUSTER_TOGETHER_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "topologies/cluster/cluster.h"

/* The instant for so many nodes, on our boot clock; 0: one alone need not wait. */
int64_t together_ns(size_t count);
/* Put it into the parameters of fault.inject for `agent`. 0, or a clock nobody knows: at once. */
void together_begin(const struct cluster *cluster, const char *agent, int64_t at_ns,
                    json_t *params);

#endif
