/* SPDX-License-Identifier: MIT */
/*
 * The lab's network: a bridge in a network namespace of its own, a veth pair a node.
 *
 * All functions act on the network namespace of the caller. On the switch a node's link bears the
 * node's name; in the node it is eth0. Hardware addresses follow from the IP address, so that a
 * node that boots again is found by those that remember it.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_SWITCH_H
#define ORDEAL_TOPOLOGIES_LAB_SWITCH_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"

#define SWITCH_NAME "switch"

enum status switch_create(const char *address, struct error *err);
/* A link from the switch to process `pid` (of this PID namespace), which is in the node's. */
enum status switch_connect(const char *node, const char *address, pid_t pid, struct error *err);
/* Pull the plug: what the node sends from now on goes nowhere. */
enum status switch_unplug(const char *node, struct error *err);
bool switch_has(const char *node);
/*
 * Of a node that is dead. Its network namespace can outlive it: sockets that were left without a
 * process go on sending into the void for up to 100 s (tcp_orphan_retries).
 */
enum status switch_remove(const char *node, struct error *err);
/* In the node: lo and eth0 up. */
enum status switch_node_up(const char *address, struct error *err);
/* What a device of this namespace sends, in bytes a second; 0: as fast as it can. */
enum status switch_limit(const char *device, int64_t rate, struct error *err);

#endif
