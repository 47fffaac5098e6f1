/* SPDX-License-Identifier: MIT */
/*
 * The SSH connections that carry control connections, which a partition exempts. A hop is TCP from
 * one client address to one server address and port, from any source port, so that a new login
 * works too. Other SSH traffic is cut: an HA manager may use it for fencing.
 */
#ifndef ORDEAL_FAULTS_SSH_HOPS_H
#define ORDEAL_FAULTS_SSH_HOPS_H

#include "faults/context.h"
#include "faults/tables.h"
#include "lib/base/buffer.h"

STRUCT(ssh_hop, REQUIRED(TEXT, client), REQUIRED(TEXT, server), REQUIRED(BITS(16), port));
STRUCT(ssh_hops, OPTIONAL(ARRAY(ssh_hop), hops));

/*
 * Finds the last hop to each node and, where this node is a jump host, the hops that lead to it.
 * Where the orchestrator runs on this node, its direct connections to the other agents are hops
 * too.
 */
enum status ssh_hops_record(const struct fault_context *context, struct ssh_hops *ssh,
                            struct error *err);

enum status ssh_hops_check(const struct ssh_hops *ssh, struct error *err);
bool ssh_hops_include(const struct ssh_hops *ssh, const char *client, const char *server, int port);
/* The rules of one chain, input or output. */
void ssh_hops_write(const struct ssh_hops *ssh, struct buffer *script);

#endif
