/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/turns.h"

#include <string.h>

const struct event_member_turn *turn_of(const struct record *record, const char *node)
{
    const struct event_member_turn *worst = NULL;

    RECORD_EACH (record, member_turn, turn)
        if (strcmp(turn->node, node) == 0 && (worst == NULL || turn->outcome > worst->outcome))
            worst = turn;
    return worst;
}

const char *turn_on_timeline(const struct record *record, int64_t timeline)
{
    RECORD_EACH (record, member, member)
        if (member->role == MEMBER_PRIMARY && member->timeline == timeline)
            return member->node;
    return NULL;
}
