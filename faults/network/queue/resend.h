/* SPDX-License-Identifier: MIT */
/*
 * Sends copies of TCP segments through raw sockets.
 *
 * A segment that waits in a netfilter queue is still charged to its socket, and TCP Small Queues
 * allows only two or three of those: a delay would then limit the throughput too. So the original
 * is dropped at once, which its sender does not notice, and a copy is sent when it is due. The copy
 * has the owner, mark and priority of the original, and the group QUEUE_GROUP. A container's
 * segment is no longer charged to its socket, and waits in the queue.
 */
#ifndef ORDEAL_FAULTS_QUEUE_RESEND_H
#define ORDEAL_FAULTS_QUEUE_RESEND_H

#include "faults/network/queue/netlink.h"

/* Whether this process may open such sockets. */
enum status resend_check(struct error *err);
/* The socket for a copy of this packet; -1 if it is not the host's TCP, or none can be opened. */
int resend_socket(const struct packet *packet);
/* False if the host refuses the copy, which is then lost. */
bool resend(int socket, uint32_t device, const uint8_t *data, size_t length);

#endif
