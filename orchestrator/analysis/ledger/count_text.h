/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LEDGER_COUNT_TEXT_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LEDGER_COUNT_TEXT_H

#include <inttypes.h>

#include "lib/base/arena.h"

/* "1 commit", "2 commits" */
static inline const char *count_text(struct arena *arena, uint64_t count, const char *noun)
{
    return arena_printf(arena, "%" PRIu64 " %s%s", count, noun, count == 1 ? "" : "s");
}

#endif
