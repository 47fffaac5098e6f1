/* SPDX-License-Identifier: MIT */
/* The timelines of the final primary. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_HISTORY_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_HISTORY_H

#include "orchestrator/record/record.h"

struct history {
    bool known;
    const char *node;
    uint32_t timeline; /* its own, which has no end */
    size_t count;
    const struct run_timeline_end *items; /* its ancestors */
};

struct history history_find(const struct record *record);
/* End of an ancestor; false for the final timeline itself and for those that it does not have. */
bool history_end(const struct history *history, uint32_t timeline, uint64_t *ret_lsn);

#endif
