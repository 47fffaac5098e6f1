/* SPDX-License-Identifier: MIT */
/* Where the time of a slow recovery went. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_RECOVERY_SPLIT_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_OUTAGE_RECOVERY_SPLIT_H

#include "orchestrator/analysis/analysis.h"

/* "n1 needed 43 s of crash recovery ..." for the slowest member; NULL without samples. */
const char *recovery_split_text(struct analysis *analysis, const struct event_recovered *recovered);

#endif
