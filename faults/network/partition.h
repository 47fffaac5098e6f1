/* SPDX-License-Identifier: MIT */
/*
 * Packets between this node and others get lost, or are rejected: what network.partition and
 * node.isolate have in common.
 *
 * One table of nftables, named after the uid, with an input and an output chain in front of every
 * other (priority -450: also before connection tracking), and a named counter for each peer and
 * direction. Before anything else it accepts the control connection: TCP between the orchestrator's
 * address and the agent's port, and the SSH connections that carry one (ssh_hops.h). What is
 * dropped gives neither FIN nor RST: connections that exist fall silent. bridges.h adds the chains
 * for containers.
 *
 * The effect is measured, not assumed: each peer is called by TCP, and the counter of its rule must
 * have moved. A peer sees it better still: see partition_witness().
 */
#ifndef ORDEAL_FAULTS_PARTITION_H
#define ORDEAL_FAULTS_PARTITION_H

#include "faults/fault.h"
#include "faults/network/bridges.h"
#include "faults/network/dcs_link.h"
#include "faults/network/ssh_hops.h"

struct partition_order {
    struct texts names; /* of the peers */
    bool everybody;     /* instead: every host, known to the topology or not */
    bool dcs_hosts;     /* also the DCS hosts that have no agent */
    bool dcs_only;      /* only this node's client connections to the DCS (dcs_link.h) */
    const char *direction, *action; /* in, out, both; drop, reject */
    int port;                       /* 0: everything */
};

/* From parameters with the members peers, port, dcs_hosts and only. */
#define PARTITION_ORDER(params, its_direction, its_action)                                         \
    (&(const struct partition_order) {.names = (params)->peers,                                    \
                                      .dcs_hosts = (params)->dcs_hosts,                            \
                                      .dcs_only = choice_is((params)->only, "dcs"),                \
                                      .direction = its_direction,                                  \
                                      .action = its_action,                                        \
                                      .port = (int) (params)->port.value})

/* A node; or a `dcs_host`, which has no agent; or this node by its `local` addresses. */
STRUCT(partition_peer, REQUIRED(TEXT, name), REQUIRED(TEXT, address), OPTIONAL(FLAG, dcs_host),
       OPTIONAL(FLAG, local), OPTIONAL(BITS(16), probe_port));

STRUCT(partition, REQUIRED(TEXT, table, UNDO_NEEDS), REQUIRED(TEXT, node), NULLABLE(TEXT, address),
       REQUIRED(TEXT, control_address), REQUIRED(BITS(16), control_port),
       REQUIRED(BITS(16), database_port), REQUIRED(TEXT, direction), REQUIRED(TEXT, action),
       REQUIRED(ARRAY(partition_peer), peers, .filled = true), EMBEDDED(ssh_hops, ssh),
       OPTIONAL(BITS(16), dcs_port), REQUIRED(BITS(16), port), /* 0: everything */
       REQUIRED(FLAG, everybody),                              /* also hosts outside the topology */
       OPTIONAL(FLAG, any_dcs),         /* dcs_port is also cut on those hosts */
       OPTIONAL(TRISTATE, relayed_dcs), /* and on loopback, for a Consul agent or etcd proxy */
       OPTIONAL(FLAG, hears_vrrp),      /* see virtual_ip.h */
       OPTIONAL(TEXT, virtual_ip, UNDO_PART), /* this node holds it and must not announce it */
       OPTIONAL(A(dcs_link), dcs_link),       /* only DCS clients are cut, and `port` is dcs_port */
       OPTIONAL(A(bridges), bridges),         /* the host forwards packets */
       OPTIONAL(FLAG, bridge_table, UNDO_PART), /* see bridges_write_table() */
       OPTIONAL(BITS(16), witness_port),        /* replaces the agent's port, which is firewalled */
       OPTIONAL(TRISTATE, served_here),         /* the node listens on `port` */
       OPTIONAL(TRISTATE, served_there));       /* a peer accepted a connection on `port` */

enum status partition_validate(const struct partition_order *order, struct error *err);

enum status partition_record(const struct fault_context *context,
                             const struct partition_order *order, struct partition *partition,
                             struct error *err);
/* What has to be there before a record can be made, and whether this kernel takes its ruleset. */
enum status partition_needs(struct error *err);
enum status partition_check(const struct fault_context *context, const struct partition *partition,
                            struct error *err);
/*
 * Notes in the record what answers before the fault: a port that nobody serves can be cut, but
 * nothing is lost by it, and a port that a firewall closes cannot show the effect.
 */
enum status partition_probe_ports(const struct fault_context *context, struct partition *partition,
                                  struct error *err);

/* For faults that select outgoing packets as a partition does, but do not drop them. */
struct partition_chain {
    const char *hook, *verdict; /* "output", "goto NAME" */
    int priority;
};

/* Appends the counters, sets and chains of a record whose direction is out, inside a table. */
enum status partition_write_selection(const struct partition *partition,
                                      const struct partition_chain *chain, struct buffer *script,
                                      struct error *err);

#endif
