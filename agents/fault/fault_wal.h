/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_AGENTS_FAULT_FAULT_WAL_H
#define ORDEAL_AGENTS_FAULT_FAULT_WAL_H

#include "faults/context.h"

/* The `save_wal` of a fault's context. */
enum status fault_wal_save(const struct fault_context *context, const struct fault_old_wal *wal,
                           struct error *err);

#endif
