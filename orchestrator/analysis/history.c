/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/history.h"

struct history history_find(const struct record *record)
{
    const struct event_timeline *event = RECORD_LAST(record, timeline);

    if (event == NULL)
        return (struct history){0};
    return (struct history){.known = event->timeline > 0,
                            .node = event->node,
                            .timeline = (uint32_t) event->timeline,
                            .count = event->history.count,
                            .items = event->history.items};
}

bool history_end(const struct history *history, uint32_t timeline, uint64_t *ret_lsn)
{
    EACH (ancestor, *history) {
        if (ancestor->timeline != timeline)
            continue;
        *ret_lsn = ancestor->lsn;
        return true;
    }
    return false;
}
