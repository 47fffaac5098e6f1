/* SPDX-License-Identifier: MIT */
/* The netlink messages of ordeal-queue: a netfilter queue, and the rule that feeds it. */
#ifndef ORDEAL_FAULTS_QUEUE_NETLINK_H
#define ORDEAL_FAULTS_QUEUE_NETLINK_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

struct queue {
    struct mnl_socket *socket;
    uint16_t number;
};

/* What the host's rules and qdiscs may know a packet by, apart from its content. */
struct packet_origin {
    uint32_t uid, mark, priority;
};

struct packet {
    uint32_t id, device; /* the index of the device that it was routed to */
    uint32_t arrived_by; /* the same for where it came from; 0: a socket of this host */
    struct packet_origin origin;
    size_t length;       /* of the IP packet */
    const uint8_t *data; /* NULL unless all of it was copied */
};

enum status queue_connect(struct queue *queue, struct error *err);
/* The kernel splits GSO packets, and lets packets pass that do not fit into the queue. */
enum status queue_bind(const struct queue *queue, bool copy, struct error *err);
int queue_fd(const struct queue *queue);
/* False when none is there. The data are valid until the next call. */
bool queue_receive(const struct queue *queue, struct packet *ret_packet);
void queue_accept(const struct queue *queue, uint32_t id);
void queue_drop(const struct queue *queue, uint32_t id);

/* Whether the kernel has nfnetlink_queue. Changes nothing. */
enum status queue_check(const struct queue *queue, struct error *err);
/* For a kernel without nft_queue: whether nftables can use the xtables target NFQUEUE instead. */
enum status queue_check_xt(const struct queue *queue, struct error *err);
/* Appends "NFQUEUE --queue-num N --queue-bypass" to IMPAIRMENT_CHAIN of that inet table. */
enum status queue_add_xt(const struct queue *queue, const char *table, struct error *err);

#endif
