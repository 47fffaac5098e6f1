/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/logs/crash_cause.h"

#include <string.h>

#include "lib/base/clock.h"

static bool is_other_member(const struct analysis *analysis, const char *name, const char *crashed)
{
    EACH (node, analysis->record->topology->nodes)
        if (strcmp(node->name, name) == 0 && !analysis->history.by_server)
            return (node->roles & 1U << NODE_DATABASE) != 0 &&
                   (node->roles & 1U << NODE_CLIENT) == 0 && strcmp(name, crashed) != 0;
    return false;
}

const struct injected *crash_cause(const struct analysis *analysis, const struct crash *crash)
{
    const struct injected *last = NULL;

    EACH (fault, analysis->faults)
        if (fault->placed && fault->f0_ns - fault->error_ns <= crash->at_ns + NS_PER_SECOND &&
            !is_other_member(analysis, fault->node, crash->node) &&
            (last == NULL || fault->f0_ns > last->f0_ns))
            last = fault;
    return last;
}
