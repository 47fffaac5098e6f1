/* SPDX-License-Identifier: MIT */
/* From the facts about a cluster to the text of its topology. A pure function; see
 * docs/topologies.md. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_DESCRIBE_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_DESCRIBE_H

#include "orchestrator/discovery/facts.h"

struct description {
    const char *text;     /* YAML with comments */
    struct texts guesses; /* "KEY: REASON", one for each "# guess:" in the text */
};

/* The cluster has a primary and a client, and its members have the same paths and port. */
struct description describe_cluster(struct arena *arena, const struct found_cluster *cluster);

#endif
