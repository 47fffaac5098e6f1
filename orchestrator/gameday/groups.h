/* SPDX-License-Identifier: MIT */
/*
 * Where a game day may wait. Steps that overlap, or are timed from each other's start, form a
 * group: the operator decides on all of them before the first one starts, and they then run as the
 * scenario times them. So no fault with a duration is active while a question is open.
 */
#ifndef ORDEAL_ORCHESTRATOR_GAMEDAY_GROUPS_H
#define ORDEAL_ORCHESTRATOR_GAMEDAY_GROUPS_H

#include "orchestrator/scenario/plan.h"

struct step_group {
    size_t first, end; /* indexes of its first step, and of the one after its last */
    int64_t start_ms;  /* of its earliest step in the plan */
    int64_t gap_ms;    /* in the plan, since the end of the group before */
};

/* The group that begins with this step; an empty one after the last. */
struct step_group group_from(const struct scenario *scenario, const struct plan_span *spans,
                             size_t first);
/* A pause belongs to the steps before it, and gets no question of its own. */
bool group_asks(const struct scenario *scenario, size_t index);
/* Does the step's time count from the start of the method, or from a step of an earlier group? */
bool group_anchors(const struct scenario *scenario, const struct step_group *group, size_t index);

#endif
