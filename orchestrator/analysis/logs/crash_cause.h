/* SPDX-License-Identifier: MIT */
/* Which fault a crash belongs to. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_CRASH_CAUSE_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_CRASH_CAUSE_H

#include "orchestrator/analysis/logs/crashes.h"

/* The last one that began before it, other than on another database node; or NULL. */
const struct injected *crash_cause(const struct analysis *analysis, const struct crash *crash);

#endif
