/* SPDX-License-Identifier: MIT */
/* The role of a member or a node, as users read it. */
#ifndef ORDEAL_TOPOLOGIES_HA_ROLE_TEXT_H
#define ORDEAL_TOPOLOGIES_HA_ROLE_TEXT_H

#include "topologies/ha/ha.h"

/* "down", "cannot fork", "primary", "delayed standby", "sync standby" or "standby" */
const char *role_text_of_member(const struct ha_member *member);
/* Its postmaster refuses logins because it is shutting down. */
bool role_is_stopping(const struct ha_member *member);
/* The most important of its roles in the topology: "database", "client" ... */
const char *role_text_of_node(const struct topology_node *node);

#endif
