/* SPDX-License-Identifier: MIT */
/* The parts of process.kill with which another fault ends a server. */
#ifndef ORDEAL_FAULTS_PROCESS_KILL_H
#define ORDEAL_FAULTS_PROCESS_KILL_H

#include "faults/common/process_set.h"

STRUCT(kill_record, EMBEDDED(process_record, target), REQUIRED(TEXT, signal));

enum status kill_prepare(const struct fault_context *context, const struct process_choice *choice,
                         const char *signal, struct kill_record *record, struct error *err);
enum status kill_inject(const struct fault_context *context, const struct kill_record *record,
                        struct error *err);
enum status kill_observe(const struct kill_record *record, struct observation *ret_observation,
                         struct error *err);

#endif
