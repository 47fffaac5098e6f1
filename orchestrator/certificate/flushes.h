/* SPDX-License-Identifier: MIT */
/* The part `flushes`: what a power loss of all database nodes has shown. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_FLUSHES_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_FLUSHES_H

#include "orchestrator/result/result.h"

/* The name of a step with `only-if: data-kept` that cut the power of them all, or NULL. */
const char *flushes_step(const struct result *result);
/* NULL without such a step. */
const char *flushes_note(struct arena *arena, const struct result *result);

#endif
