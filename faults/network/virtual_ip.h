/* SPDX-License-Identifier: MIT */
/*
 * Keeps a node that is cut off from all others from claiming the endpoint's virtual IP. Rules that
 * match a peer's address stop neither ARP nor VRRP's multicast, so the node would attract the
 * clients' packets and drop them, which no lost link does.
 *
 * keepalived announces the address through a packet socket, which nftables cannot filter before
 * Linux 5.16. It is therefore given no reason to: a backup still hears the holder, and the holder
 * hears no successor.
 */
#ifndef ORDEAL_FAULTS_VIRTUAL_IP_H
#define ORDEAL_FAULTS_VIRTUAL_IP_H

#include "faults/context.h"
#include "lib/base/buffer.h"

#define VIRTUAL_IP_VRRP "meta l4proto 112"

/* The endpoint's address if this node holds it as a second address, else NULL. */
const char *virtual_ip_held(const struct fault_context *context);
/* The tables that silence the holder, and their removal. Nothing if `address` is NULL. */
void virtual_ip_write(const char *table, const char *address, struct buffer *script);
void virtual_ip_write_removal(const char *table, const char *address, struct buffer *script);

#endif
