/* SPDX-License-Identifier: MIT */
/* A healthy cluster on paper: n1 is the primary of n2 and n3, and c1 the client. */
#ifndef ORDEAL_TESTS_SUPPORT_MODEL_CLUSTER_H
#define ORDEAL_TESTS_SUPPORT_MODEL_CLUSTER_H

#include "topologies/ha/ha.h"

struct model_cluster {
    struct topology topology;
    struct topology_node nodes[9];
    struct ha_member members[3];
    struct ha_state state;
    struct ha ha;
};

/* A manager with a DCS also gets the proxy lb and the DCS members e1 to e3. */
struct model_cluster *model_cluster_new(struct arena *arena, const char *manager,
                                        const char *sync_set);

#endif
