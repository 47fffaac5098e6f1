/* SPDX-License-Identifier: MIT */
/* The record and the callbacks of a fault that consists of a partition; see partition.h. */
#ifndef ORDEAL_FAULTS_PARTITION_FAULT_H
#define ORDEAL_FAULTS_PARTITION_FAULT_H

#include "faults/network/partition.h"

RECORD(EMBEDDED(partition, partition, UNDO_NEEDS));

enum status partition_inject(const struct fault_context *context, const struct undo_record *record,
                             struct error *err);
enum status partition_observe(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err);
enum status partition_undo(const struct fault_context *context, const struct undo_record *record,
                           struct error *err);
enum status partition_witness(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err);

#endif
