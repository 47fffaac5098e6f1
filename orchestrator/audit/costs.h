/* SPDX-License-Identifier: MIT */
/* The space and time that a scenario's checks need for the data of a cluster. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_COSTS_H
#define ORDEAL_ORCHESTRATOR_AUDIT_COSTS_H

#include "orchestrator/audit/facts.h"

#define COSTS_SCRATCH_HINT "Free some space, or set archive.scratch to a directory with more room."

/* What a test restore leaves of the scratch space; negative if it does not fit. */
struct opt_int costs_spare_mib(const struct facts *facts);
/* "the restore needs at least 3379 MiB of scratch space on c1, which has 900 MiB free" */
const char *costs_scratch_text(const struct facts *facts);
/* NULL if none of the checks reads all data, or its size is unknown. */
const char *costs_text(const struct facts *facts, struct values checks);
/* The sum of those times. */
int64_t costs_ms(const struct facts *facts, struct values checks);
/* The space that a restore of so much data needs. */
int64_t costs_restore_mib(int64_t data_mib);

#endif
