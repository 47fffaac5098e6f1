/* SPDX-License-Identifier: MIT */
/* The times at which clients observed something, for each node. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OBSERVATIONS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OBSERVATIONS_H

#include "orchestrator/analysis/series.h"
#include "orchestrator/analysis/walk.h"

/* As the node of an observation: it holds for all nodes. In a query: that of any node will do. */
enum { OUTAGE_ANY_NODE = WALK_NODES_MAX };

struct observations {
    struct series by_node[OUTAGE_ANY_NODE + 1];
};

void observations_add(struct observations *observations, struct arena *arena, int64_t at_ns,
                      uint16_t node);
/* Must be called before any query. */
void observations_sort(struct observations *observations);
/* The first one after `at_ns`; INT64_MAX when there is none. */
int64_t observations_first(const struct observations *observations, int64_t at_ns, uint16_t node);
/* The last one in (from_ns, at_ns]; `from_ns` when there is none. */
int64_t observations_last(const struct observations *observations, int64_t at_ns, uint16_t node,
                          int64_t from_ns);

#endif
