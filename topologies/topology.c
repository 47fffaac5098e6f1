/* SPDX-License-Identifier: MIT */
/* Looking up the nodes of a topology. topologies/file reads one. */
#include "topologies/topology.h"

#include <string.h>

const struct topology_node *topology_node(const struct topology *topology, const char *name)
{
    for (size_t i = 0; i < topology->node_count; i++)
        if (strcmp(topology->nodes[i].name, name) == 0)
            return &topology->nodes[i];
    return NULL;
}

const struct topology_node *topology_first(const struct topology *topology, enum topology_role role)
{
    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & (unsigned) role) != 0)
            return &topology->nodes[i];
    return NULL;
}

const struct topology_node *topology_member(const struct topology *topology, const char *name)
{
    for (size_t i = 0; i < topology->node_count; i++)
        if (strcasecmp(topology->nodes[i].application_name, name) == 0)
            return &topology->nodes[i];
    return NULL;
}

bool topology_has_power(const struct topology *topology)
{
    return topology_first(topology, ROLE_POWER) != NULL && topology->power.on != NULL;
}
