/* SPDX-License-Identifier: MIT */
/*
 * A node whose power is taken away: what node.crash and node.power-loss have in common. They differ
 * in the word that the power driver is given, and so in what is left on the node's disks.
 *
 * Such a fault runs on the power agent, since nothing on the node survives to keep a lease: when
 * the lease lapses, the guardian of the power agent boots the node again. Any answer of the node's
 * kernel, also a refusal, says that it lives; silence on all ports says that it is gone.
 */
#ifndef ORDEAL_FAULTS_POWER_OFF_H
#define ORDEAL_FAULTS_POWER_OFF_H

#include "faults/fault.h"

/* Part of the error of an undo after which the node has not booted yet. */
#define POWER_OFF_SILENT "is powered on but does not answer"

PARAMS(OPTIONAL(STRING, node, .help = "node to power off; filled in from the step's target"));

/* `agent_port` is that of SSH if the agent is reached through it. `database_port` may be 0. */
RECORD(REQUIRED(TEXT, node, .filled = true, UNDO_NEEDS), REQUIRED(TEXT, address),
       REQUIRED(TEXT, word), REQUIRED(BITS(16), agent_port), REQUIRED(BITS(16), database_port));

/* Functions of a descriptor; prepare() is the fault's own and adds its word: "off" or "cut". */
enum status power_off_supported(const struct fault_context *context,
                                const struct fault_params *params, struct error *err);
/* The same, when the driver must know the word "cut". */
enum status power_cut_supported(const struct fault_context *context,
                                const struct fault_params *params, struct error *err);
enum status power_off_prepare(const struct fault_context *context,
                              const struct fault_params *params, const char *word,
                              struct undo_record *record, struct error *err);
enum status power_off_inject(const struct fault_context *context, const struct undo_record *record,
                             struct error *err);
enum status power_off_observe(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err);
enum status power_off_undo(const struct fault_context *context, const struct undo_record *record,
                           struct error *err);
enum status power_off_witness(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err);

#endif
