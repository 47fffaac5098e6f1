/* SPDX-License-Identifier: MIT */
/* Traffic from the caller to a node of net_lab.h, measured where it arrives. */
#ifndef ORDEAL_TESTS_SUPPORT_NET_TRAFFIC_H
#define ORDEAL_TESTS_SUPPORT_NET_TRAFFIC_H

#include <stdint.h>

#include "tests/support/faults/net_lab.h"

struct net_flow {
    int sender, receiver;
};

/* Faults look for ordeal-queue beside the running program: links it there. */
void net_link_queue_program(void);

/* `type` is SOCK_STREAM or SOCK_DGRAM; `address` is one of that node's (NULL: the caller's). */
struct net_flow net_flow_open(const struct net_node *to, int type, const char *address, int port);
void net_flow_close(const struct net_flow *flow);

enum { NET_SAMPLES_MAX = 256 };
/* One-way times of `count` small messages, one after the other, in rising order. */
void net_flow_times(const struct net_flow *flow, int count, double *ret_ms);
double net_flow_median_ms(const struct net_flow *flow, int count);
/* TCP: seconds until that many bytes have arrived. */
double net_flow_transfer(const struct net_flow *flow, int64_t bytes);
/* TCP: the share of the data segments sent so far that has not arrived, in percent. */
double net_flow_segments_lost(const struct net_flow *flow);
/* UDP: sends `count` numbered datagrams, which must arrive in order. Returns the percentage lost.
 */
double net_flow_datagrams_lost(const struct net_flow *flow, int count);

#endif
