/* SPDX-License-Identifier: MIT */
#include "topologies/redfish_file.h"

#include <stddef.h>
#include <string.h>

static const char schema_name[] = "ordeal/redfish-1";

struct file {
    const char *schema;
    const struct yaml_node *nodes;
};

#define KEY(key, member, ...)                                                                      \
    {.name = key, .type = YAML_TEXT, .offset = offsetof(struct redfish, member), __VA_ARGS__}

static const struct yaml_field node_fields[] = {
    KEY("name", name, .required = true, .help = "as in the topology"),
    KEY("system", system, .required = true, .help = "its URL, which /redfish/v1/Systems lists"),
    KEY("user", user, .required = true, .help = "the BMC's user"),
    KEY("password-file", password_file, .required = true, .help = "readable only by its owner"),
    KEY("ca", ca,
        .help = "a CA or the BMC's own certificate; default the system's. It is always verified"),
    {.type = YAML_END},
};

const struct yaml_field redfish_file_fields[] = {
    {.name = "schema",
     .type = YAML_TEXT,
     .required = true,
     .offset = offsetof(struct file, schema)},
    {.name = "nodes",
     .type = YAML_NODE,
     .fields = node_fields,
     .list = true,
     .required = true,
     .offset = offsetof(struct file, nodes),
     .help = "one for each host"},
    {.type = YAML_END},
};

static void read_nodes(const struct yaml_node *list, const char *node, struct redfish *redfish,
                       struct yaml_errors *errors)
{
    struct redfish *all = arena_array(errors->arena, list->count, sizeof *all);

    for (size_t i = 0; i < list->count; i++) {
        yaml_read(list->items[i], node_fields, &all[i], errors);
        if (all[i].system != NULL && strncmp(all[i].system, "https://", 8) != 0)
            yaml_complain(errors, list->items[i], "system must begin with https://");
        if (all[i].name == NULL)
            continue;
        for (size_t j = 0; j < i; j++)
            if (all[j].name != NULL && strcmp(all[j].name, all[i].name) == 0) {
                yaml_complain(errors, list->items[i], "node %s is already defined on line %d",
                              all[i].name, list->items[j]->line);
                break;
            }
        if (strcmp(all[i].name, node) == 0)
            *redfish = all[i];
    }
}

void redfish_file_read(const struct yaml_node *root, const char *node, struct redfish *redfish,
                       struct yaml_errors *errors)
{
    struct file file = {0};

    yaml_read(root, redfish_file_fields, &file, errors);
    if (file.schema != NULL && strcmp(file.schema, schema_name) != 0)
        yaml_complain(errors, root, "unknown schema %s, expected %s", file.schema, schema_name);
    if (file.nodes != NULL && (file.nodes->kind != YAML_SEQUENCE || file.nodes->count == 0))
        yaml_complain(errors, file.nodes, "nodes must be a list of at least one node");
    else if (file.nodes != NULL)
        read_nodes(file.nodes, node, redfish, errors);
}
