/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_STAYED_STANDBY_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_STAYED_STANDBY_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/periods.h"

/* Adds the time in which a standby did not leave recovery, even though it was restarted. */
void stayed_standby(struct analysis *analysis, const char *node, struct periods *periods);

#endif
