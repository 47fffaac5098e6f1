/* SPDX-License-Identifier: MIT */
/* Which names a topology accepts. */
#ifndef ORDEAL_TOPOLOGIES_TOPOLOGY_NAMES_H
#define ORDEAL_TOPOLOGIES_TOPOLOGY_NAMES_H

#include <stddef.h>

/* 1 to `longest` characters, and not beginning like an option or a hidden file. */
#define TOPOLOGY_NAME_RULE "letters, digits, _, . and -, and not begin with . or -"
bool topology_name_is_valid(const char *name, size_t longest);
/* A host name that `address` accepts; false for an IP address. */
bool topology_is_host_name(const char *name);

#endif
