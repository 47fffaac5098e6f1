/* SPDX-License-Identifier: MIT */
/* When the journal confirms that a node's server was dead, frozen or fenced. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_SILENCED_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_SILENCED_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/periods.h"

struct periods silenced_periods(const struct analysis *analysis, const char *node);

#endif
