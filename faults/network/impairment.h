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

#include "faults/fault.h"

enum { IMPAIRMENT_SETTLE_MS = 500 }; /* for some traffic to pass */

/* The parameters that select packets; `verb` is what the fault does to them. */
#define IMPAIRMENT_SELECTION(verb)                                                                 \
    {.name = "peers",                                                                              \
     .type = PARAM_NODES,                                                                          \
     .required = true,                                                                             \
     .may_be_empty = true,                                                                         \
     .help = verb " packets that the target sends to these nodes"},                                \
        {.name = "port",                                                                           \
         .type = PARAM_INTEGER,                                                                    \
         .minimum = 1,                                                                             \
         .maximum = 65535,                                                                         \
         .help = "only TCP to and from this port, on either side"},                                \
        {.name = "dcs-hosts",                                                                      \
         .type = PARAM_BOOLEAN,                                                                    \
         .fallback = "no",                                                                         \
         .help = "also the DCS hosts that have no agent; set by peers: dcs and peers: others"},    \
    {                                                                                              \
        .name = "only", .type = PARAM_CHOICE, .choices = "all|dcs", .fallback = "all",             \
        .help = "dcs: only this node's client connections to the DCS, local ones included"         \
    }

/* Functions of a descriptor. The parameter delay, loss or rate tells the faults apart. */
enum status impairment_supported(const struct fault_context *context, const json_t *values,
                                 struct error *err);
enum status impairment_prepare(const struct fault_context *context, const json_t *values,
                               json_t **ret_record, struct error *err);
enum status impairment_inject(const struct fault_context *context, const json_t *record,
                              struct error *err);
enum status impairment_observe(const struct fault_context *context, const json_t *record,
                               struct observation *ret_observation, struct error *err);
enum status impairment_undo(const struct fault_context *context, const json_t *record,
                            struct error *err);

#endif
