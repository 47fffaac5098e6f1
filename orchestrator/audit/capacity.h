/* SPDX-License-Identifier: MIT */
/* What relative sizes refer to on a cluster. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_CAPACITY_H
#define ORDEAL_ORCHESTRATOR_AUDIT_CAPACITY_H

#include "orchestrator/audit/facts.h"
#include "orchestrator/scenario/scenario.h"

/* From FACT_SERVER and FACT_GREETING. The connections of the scenario's loads are not free. */
struct capacity capacity_of(const struct facts *facts, const struct scenario *scenario);

#endif
