/* SPDX-License-Identifier: MIT */
/* Messages for names that are not known, with the nearest known name. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_SUGGESTION_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_SUGGESTION_H

#include "lib/base/arena.h"

/* ", did you mean X?", or `otherwise` when none of the NULL-terminated `words` is near. */
const char *suggestion(struct arena *arena, const char *word, const char *const *words,
                       const char *otherwise);
/* "unknown fault proces.kill, did you mean process.kill?" */
const char *suggestion_for_fault(struct arena *arena, const char *name);

#endif
