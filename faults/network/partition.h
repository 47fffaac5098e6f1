/* SPDX-License-Identifier: MIT */
/*
 * Packets between this node and others get lost, or are rejected: what network.partition and
 * node.isolate have in common.
 *
 * One table of nftables, named after the uid, with an input and an output chain in front of every
 * other (priority -450: also before connection tracking), and a named counter for each peer and
 * direction. Before anything else it accepts the control connection: TCP between the orchestrator's
 * address and the agent's port, and the SSH connections that carry one (ssh_hops.h). What is
 * dropped gives neither FIN nor RST: connections that exist fall silent.
 *
 * The effect is measured, not assumed: each peer is called by TCP, and the counter of its rule must
 * have moved. A peer sees it better still: see partition_witness().
 */
#ifndef ORDEAL_FAULTS_PARTITION_H
#define ORDEAL_FAULTS_PARTITION_H

#include "faults/fault.h"

struct partition_order {
    const json_t *names; /* of the peers; NULL: none */
    bool everybody;      /* instead: every host, known to the topology or not */
    bool dcs_hosts;      /* also the DCS hosts that have no agent */
    bool dcs_only;       /* only this node's client connections to the DCS (dcs_link.h) */
    const char *direction, *action; /* in, out, both; drop, reject */
    int port;                       /* 0: everything */
};

/* From the parameters of network.partition; those that are missing have their defaults. */
struct partition_order partition_order_of(const json_t *values);
bool partition_is_dcs_only(const json_t *values);

MUST_CHECK enum status partition_record(const struct fault_context *context,
                                        const struct partition_order *order, json_t **ret_record,
                                        struct error *err);
/* What has to be there before a record can be made, and whether this kernel takes its ruleset. */
MUST_CHECK enum status partition_needs(struct error *err);
MUST_CHECK enum status partition_check(const struct fault_context *context, const json_t *record,
                                       struct error *err);
/*
 * Notes in the record what answers before the fault: a port that nobody serves can be cut, but
 * nothing is lost by it, and a port that a firewall closes cannot show the effect.
 */
MUST_CHECK enum status partition_look_who_serves(const struct fault_context *context,
                                                 json_t *record, struct error *err);

/* For faults that select outgoing packets as a partition does, but do not drop them. */
struct partition_chain {
    const char *hook, *verdict; /* "output", "goto NAME" */
    int priority;
};

/* Appends the counters, sets and chains of a record whose direction is out, inside a table. */
MUST_CHECK enum status partition_write_selection(const json_t *record,
                                                 const struct partition_chain *chain,
                                                 struct buffer *script, struct error *err);

/* Functions of a descriptor. */
enum status partition_validate(const json_t *values, struct error *err);
enum status partition_inject(const struct fault_context *context, const json_t *record,
                             struct error *err);
enum status partition_observe(const struct fault_context *context, const json_t *record,
                              struct observation *ret_observation, struct error *err);
enum status partition_undo(const struct fault_context *context, const json_t *record,
                           struct error *err);
enum status partition_witness(const struct fault_context *context, const json_t *record,
                              struct observation *ret_observation, struct error *err);

#endif
