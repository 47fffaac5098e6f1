/* SPDX-License-Identifier: MIT */
#include "orchestrator/gameday/groups.h"

static bool refers_to(const struct step *step, size_t index)
{
    return (step->timing == STEP_AT_STEP || step->timing == STEP_AFTER) && step->reference == index;
}

/* Would a wait between these two change what is tested, or keep a node powered off? */
static bool are_tied(const struct scenario *scenario, const struct plan_span *spans, size_t earlier,
                     size_t later)
{
    const struct step *before = &scenario->steps[earlier], *after = &scenario->steps[later];
    bool from_start = after->timing == STEP_AT_START ||
                      (after->timing == STEP_AFTER && scenario->steps[after->reference].of_trial);

    return spans[later].start_ms < spans[earlier].end_ms || refers_to(before, later) ||
           (after->timing == STEP_AT_STEP && refers_to(after, earlier)) ||
           (from_start && spans[later].start_ms == spans[earlier].start_ms) ||
           after->kind == STEP_POWER;
}

bool group_asks(const struct scenario *scenario, size_t index)
{
    return index == 0 || scenario->steps[index].kind != STEP_PAUSE;
}

static bool may_wait_before(const struct scenario *scenario, const struct plan_span *spans,
                            size_t index)
{
    for (size_t earlier = 0; earlier < index; earlier++)
        for (size_t later = index; later < scenario->step_count; later++)
            if (are_tied(scenario, spans, earlier, later))
                return false;
    return group_asks(scenario, index);
}

struct step_group group_from(const struct scenario *scenario, const struct plan_span *spans,
                             size_t first)
{
    struct step_group group = {.first = first, .end = first, .start_ms = INT64_MAX};
    int64_t earlier_end_ms = 0;

    while (group.end < scenario->step_count &&
           (group.end == first || !may_wait_before(scenario, spans, group.end))) {
        if (spans[group.end].start_ms < group.start_ms)
            group.start_ms = spans[group.end].start_ms;
        group.end++;
    }
    for (size_t i = 0; i < first; i++)
        if (spans[i].end_ms > earlier_end_ms)
            earlier_end_ms = spans[i].end_ms;
    group.gap_ms = first == 0 || group.end == first ? 0 : group.start_ms - earlier_end_ms;
    return group;
}

bool group_anchors(const struct scenario *scenario, const struct step_group *group, size_t index)
{
    const struct step *step = &scenario->steps[index];

    if (step->timing == STEP_IN_TURN)
        return index == group->first;
    return step->timing == STEP_AT_START || step->reference < group->first;
}
