/* SPDX-License-Identifier: MIT */
/*
 * What network.delay, network.loss and network.rate have in common.
 *
 * The fault's table of nftables selects outgoing packets with the rules of a partition
 * (partition.h), so the same connections are exempt. Selected packets go to the chain "selected",
 * where a backend takes them: netem.h if the node can use it, else packet_queue.h. prepare()
 * chooses, and the record says which. No object is shared between faults, so one of each kind can
 * be active on a node, and they can be undone in any order.
 */
#ifndef ORDEAL_FAULTS_IMPAIRMENT_H
#define ORDEAL_FAULTS_IMPAIRMENT_H

#include "faults/common/burden.h"
#include "faults/fault.h"
#include "faults/network/partition.h"

enum { IMPAIRMENT_SETTLE_MS = 500 }; /* for some traffic to pass */

/* Each of the three faults has some of these in its PARAM_TABLE. The others are 0. */
struct fault_params {
    int64_t delay, jitter, rate;
    double loss;
    struct texts peers;
    struct opt_int port;
    bool dcs_hosts;
    const char *only;
};

/* `name` begins the names of its devices. `routes` has the device of each peer's address. */
STRUCT(netem_plan, REQUIRED(TEXT, name, UNDO_NEEDS), REQUIRED(VALUES, routes));
STRUCT(queue_plan, REQUIRED(BITS(16), number), REQUIRED(FLAG, xt),
       REQUIRED(A(burden), burden, UNDO_NEEDS));

RECORD(EMBEDDED(partition, selection, UNDO_NEEDS), OPTIONAL(A(netem_plan), netem, UNDO_PART),
       OPTIONAL(A(queue_plan), queue, UNDO_PART), REQUIRED(NS, prepared_ns));

/* The parameters that select packets; `verb` is what the fault does to them. */
#define IMPAIRMENT_SELECTION(verb)                                                                 \
    REQUIRED(NODES, peers, .may_be_empty = true,                                                   \
             .help = verb " packets that the target sends to these nodes"),                        \
        OPTIONAL(INTEGER, port, .minimum = 1, .maximum = 65535,                                    \
                 .help = "only TCP to and from this port, on either side"),                        \
        FIELD(DEFAULT, BOOLEAN, dcs_hosts, "dcs-hosts", "no",                                      \
              .help =                                                                              \
                  "also the DCS hosts that have no agent; set by peers: dcs and peers: others"),   \
        DEFAULT(CHOICE, only, "all", .choices = "all|dcs",                                         \
                .help =                                                                            \
                    "dcs: only this node's client connections to the DCS, local ones included")

/* Functions of a descriptor. The parameter delay, loss or rate tells the faults apart. */
enum status impairment_validate(const struct fault_params *params, struct error *err);
enum status impairment_supported(const struct fault_context *context,
                                 const struct fault_params *params, struct error *err);
enum status impairment_prepare(const struct fault_context *context,
                               const struct fault_params *params, struct undo_record *record,
                               struct error *err);
enum status impairment_inject(const struct fault_context *context, const struct undo_record *record,
                              struct error *err);
enum status impairment_observe(const struct fault_context *context,
                               const struct undo_record *record,
                               struct observation *ret_observation, struct error *err);
enum status impairment_undo(const struct fault_context *context, const struct undo_record *record,
                            struct error *err);

#endif
