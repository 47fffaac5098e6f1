/* SPDX-License-Identifier: MIT */
/* The faults that an exploration may draw on one cluster, and the times that it works with. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_CATALOG_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_CATALOG_H

#include "lib/schema/schema.h"
#include "orchestrator/doctor/doctor.h"
#include "orchestrator/scenario/scenario.h"

/* A variant of a fault's descriptor, on one role. */
struct choice {
    const struct fault *fault;
    const char *role; /* primary, standby or dcs */
    const char *with;
    const json_t *params; /* its peers, if it has any, are placeholders */
    unsigned impact;
    int64_t longest_ms; /* for which the nodes' policies allow it */
};

struct catalog {
    const struct ha *ha;
    struct limits limits;
    int64_t failover_ms; /* by then a failover should be over */
    int64_t reaction_ms; /* by then the HA manager has reacted to the loss of a standby */
    size_t count;
    struct choice *items;
    const char **left_out; /* the reason for each of fault_list() that has variants but no choice */
};

/* Those that work on every node of their role. `only` has patterns for their names, or is NULL. */
struct catalog *catalog_of(struct arena *arena, const struct diagnosis *diagnosis,
                           const char *const *only);
/* Drops or shortens what the nodes' policies do not allow for so long. */
void catalog_ask_policies(struct arena *arena, struct catalog *catalog, struct cluster *cluster);
bool catalog_has(const struct catalog *catalog, const struct fault *fault);
bool choice_has_peers(const struct choice *choice);
bool choice_ends_node(const struct choice *choice);

#endif
