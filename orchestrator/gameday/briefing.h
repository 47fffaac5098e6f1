/* SPDX-License-Identifier: MIT */
/* What the operator reads about a step before deciding on it. */
#ifndef ORDEAL_ORCHESTRATOR_GAMEDAY_BRIEFING_H
#define ORDEAL_ORCHESTRATOR_GAMEDAY_BRIEFING_H

#include "orchestrator/gameday/groups.h"

struct briefing {
    struct arena *arena;
    const struct scenario *scenario;
    const struct plan_span *spans;
    const struct step_group *group;
    size_t index;
    const struct ha *ha;
    const struct ha_state *state;
    const struct target_nodes *nodes; /* empty: no node matches now */
    uint64_t seed;
};

/* Several lines, without the last newline. */
const char *briefing_text(const struct briefing *briefing);
/* "process.kill on n1. Expected: a failover; writes stop and return" */
const char *briefing_line(const struct briefing *briefing);

#endif
