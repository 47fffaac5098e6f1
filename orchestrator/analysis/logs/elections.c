/* SPDX-License-Identifier: MIT */
/*
 * Only the log of an election's winner counts, since a member that is cut off has no leader for as
 * long as that lasts. Up to etcd 3.4, these lines have whole seconds: each counts from the middle
 * of its second, and the time without a leader is at least half a second.
 */
#include "orchestrator/analysis/logs/elections.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/list.h"
#include "orchestrator/analysis/logs/log_lines.h"

enum { HALF_SECOND_MS = 500 };

static void search_log(struct arena *arena, const struct log_file *log, int64_t start_ns,
                       struct elections *found)
{
    static const char won[] = " became leader at term ";
    int64_t lost_ns = 0;

    EACH (line, *log) {
        bool whole = strncmp(line->text, "raft2", strlen("raft2")) == 0;
        int64_t ns =
            start_ns + (line->since_start_ms.value + (whole ? HALF_SECOND_MS : 0)) * NS_PER_MS;
        const char *term = strstr(line->text, won);

        if (strstr(line->text, " lost leader ") != NULL)
            lost_ns = ns;
        if (term == NULL || !line->since_start_ms.known)
            continue;
        const struct period period = {
            MIN(lost_ns != 0 ? lost_ns : ns, ns - HALF_SECOND_MS * NS_PER_MS), ns};
        LIST_ADD(arena, *found, log->node, strtoll(term + strlen(won), NULL, 10), period);
        periods_add(&found->without_leader, period.from_ns, period.until_ns);
        lost_ns = 0;
    }
}

struct elections elections_find(struct analysis *analysis)
{
    const struct record *record = analysis->record;
    const struct opt_int start = record_time(record, &record->start->head);
    struct elections found = {.without_leader.arena = analysis->arena};

    if (!start.known)
        return found;
    const struct logs logs = logs_read(analysis, "etcd");
    EACH (log, logs)
        search_log(analysis->arena, log, start.value, &found);
    return found;
}
