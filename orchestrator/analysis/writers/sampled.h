/* SPDX-License-Identifier: MIT */
/*
 * When a node's own samples prove that it acknowledged no write. Both functions read only the
 * samples around the `wanted` times, and add what they find to `periods`.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_SAMPLED_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_SAMPLED_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/periods.h"

/* Its processes were those of a server in recovery, or of none that runs. */
void sampled_without_primary(struct analysis *analysis, const char *node,
                             const struct periods *wanted, struct periods *periods);
/* It was a primary that needed a synchronous standby, had none, and wrote no WAL. */
void sampled_without_standbys(struct analysis *analysis, const char *node,
                              const struct periods *wanted, struct periods *periods);

#endif
