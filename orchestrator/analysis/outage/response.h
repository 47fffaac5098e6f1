/* SPDX-License-Identifier: MIT */
/* What the cluster did about the faults: it failed over, restarted the primary, or neither. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_RESPONSE_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_RESPONSE_H

#include "orchestrator/analysis/outage/incidents.h"

/* NULL if the record does not show it. */
const char *response_text(const struct record *record, const struct incidents *incidents,
                          struct arena *arena);

#endif
