/* SPDX-License-Identifier: MIT */
/* Looking up the nodes of a topology, and the names that topology files and lab files share. */
#include "topologies/topology.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/data/yaml_schema.h"
#include "topologies/topology_names.h"

const struct topology_node *topology_node(const struct topology *topology, const char *name)
{
    for (size_t i = 0; i < topology->node_count; i++)
        if (strcmp(topology->nodes[i].name, name) == 0)
            return &topology->nodes[i];
    return NULL;
}

bool topology_has_volume(const struct topology_node *node, const char *name)
{
    for (size_t i = 0; i < node->volume_count; i++)
        if (strcmp(node->volumes[i].name, name) == 0)
            return true;
    return false;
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

size_t topology_dcs_hosts(const struct topology *topology)
{
    size_t count = 0;

    while (topology->ha.dcs != NULL && topology->ha.dcs[count] != NULL)
        count++;
    return count;
}

size_t topology_dcs_members(const struct topology *topology)
{
    size_t count = topology_dcs_hosts(topology);

    for (size_t i = 0; i < topology->node_count; i++)
        count += (topology->nodes[i].roles & ROLE_DCS) != 0;
    return count;
}

bool topology_spans_zones(const struct topology *topology)
{
    const char *first = NULL;

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        if ((node->roles & ROLE_DATABASE) == 0 || node->zone[0] == '\0')
            continue;
        if (first != NULL && strcmp(first, node->zone) != 0)
            return true;
        first = node->zone;
    }
    return false;
}

bool topology_has_power(const struct topology *topology)
{
    return topology_first(topology, ROLE_POWER) != NULL && topology->power.on != NULL;
}

static const struct {
    const char *name;
    enum topology_role role;
} roles[] = {
    {"database", ROLE_DATABASE}, {"client", ROLE_CLIENT},   {"power", ROLE_POWER},
    {"dcs", ROLE_DCS},           {"archive", ROLE_ARCHIVE}, {"proxy", ROLE_PROXY},
};

enum { ROLE_COUNT = countof(roles) };

json_t *topology_role_names(unsigned mask)
{
    json_t *list = json_array();

    for (size_t i = 0; i < ROLE_COUNT; i++)
        if ((mask & (unsigned) roles[i].role) != 0)
            json_array_append_new(list, json_string(roles[i].name));
    return list;
}

json_t *topology_roles_schema(void)
{
    return yaml_schema_one_or_list(yaml_schema_of_words(topology_role_names(~0U)));
}

unsigned topology_read_role(struct yaml_errors *errors, const struct yaml_node *at,
                            const char *name)
{
    const char *names[ROLE_COUNT + 1] = {NULL};

    for (size_t i = 0; i < ROLE_COUNT; i++) {
        if (strcasecmp(roles[i].name, name) == 0)
            return roles[i].role;
        names[i] = roles[i].name;
    }
    yaml_complain_unknown(errors, at, "role", name, names);
    return 0;
}

bool topology_name_is_valid(const char *name, size_t longest)
{
    size_t length =
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-");

    return length > 0 && length <= longest && name[length] == '\0' && name[0] != '-' &&
           name[0] != '.';
}
