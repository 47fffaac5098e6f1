/* SPDX-License-Identifier: MIT */
/* WAL that a primary had written, and that its synchronous standbys were seen not to have. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_UNFLUSHED_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_SAMPLES_UNFLUSHED_H

#include "orchestrator/analysis/analysis.h"

struct unflushed;

/* Reads all samples of the node's server. Those of agents up to 1.1 show nothing. */
const struct unflushed *unflushed_of(struct analysis *analysis, const char *node);
/* Did the quorum still lack the WAL at `lsn` when that server had written up to `later_lsn`? */
bool unflushed_at(const struct unflushed *unflushed, uint64_t server, uint64_t lsn,
                  uint64_t later_lsn);

#endif
