/* SPDX-License-Identifier: MIT */
/* The parts of the reader of topology files, one source file for each large section. */
#ifndef ORDEAL_TOPOLOGIES_TOPOLOGY_READING_H
#define ORDEAL_TOPOLOGIES_TOPOLOGY_READING_H

#include <stddef.h>

#include "topologies/topology.h"

enum { NODES_MAX = 32 };

/* State of one load: the file's folder resolves relative paths of the orchestrator's host. */
struct loading {
    struct arena *arena;
    struct yaml_errors *errors;
    struct topology *topology;
    const char *folder;
};

#define MEMBER(key, kind, member, ...)                                                             \
    {.name = key, .type = kind, .offset = offsetof(struct topology, member), __VA_ARGS__}

extern const struct yaml_field topology_ha_fields[], topology_endpoint_fields[],
    topology_node_fields[], topology_connection_fields[], topology_action_fields[];

/* Each of these complains when its value is given (not NULL) and malformed. */
void topology_want_name(struct loading *loading, const struct yaml_node *at, const char *name,
                        const char *what);
void topology_want_address(struct loading *loading, const struct yaml_node *at,
                           const char *address);
/* For a command in which "{node}" is replaced. */
void topology_want_placeholders(struct loading *loading, const struct yaml_node *section,
                                const char *key, const char *const *argv);

/* Of a file with the section `connection`, before its promise. */
void topology_read_connection(struct loading *loading, const struct yaml_node *root);
void topology_read_actions(struct loading *loading, const struct yaml_node *list);
void topology_read_ha(struct loading *loading, const struct yaml_node *section);
/* After all sections were read. */
void topology_check_ha(struct loading *loading, const struct yaml_node *root);
void topology_read_nodes(struct loading *loading, const struct yaml_node *list);
/* After the sections nodes and database. */
void topology_read_endpoint(struct loading *loading, const struct yaml_node *section);

#endif
