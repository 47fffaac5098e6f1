/* SPDX-License-Identifier: MIT */
/*
 * A promotion begins a timeline. A standby that streams on its former timeline again was therefore
 * not promoted, unless it was also rewound or rebuilt. That is ruled out if no member was seen on
 * another timeline, and the standby's log shows that it connected again, but no promotion. A server
 * that starts without standby.signal is a primary on its old timeline, so nothing may show it as
 * one.
 */
#include "orchestrator/analysis/writers/stayed_standby.h"

#include <string.h>

#include "orchestrator/analysis/logs/log_lines.h"
#include "orchestrator/analysis/samples/samples.h"

/* From the first to the last time that it was seen streaming; empty after a sign of a promotion. */
static struct period streaming_span(const struct record *record, const char *node)
{
    struct period span = {INT64_MAX, INT64_MIN};
    int64_t timeline = 0, at_ns, error_ns;

    RECORD_EACH (record, member, member) {
        if (timeline == 0)
            timeline = member->timeline;
        /* The control file of a server that is down may still have an earlier timeline. */
        if (member->timeline > timeline ||
            (member->role == MEMBER_PRIMARY && strcmp(member->node, node) == 0))
            return (struct period){0};
        if (!member->streaming || strcmp(member->node, node) != 0 ||
            record_client_ns(record, NULL, member->head.t, &at_ns, &error_ns, NULL) != STATUS_OK)
            continue;
        if (span.from_ns == INT64_MAX)
            span.from_ns = at_ns + error_ns;
        span.until_ns = at_ns - error_ns;
    }
    return span;
}

static bool has_line(const struct logs *logs, const char *node, const char *text)
{
    EACH (file, *logs)
        EACH (line, *file)
            if (file->node != NULL && strcmp(file->node, node) == 0 &&
                strstr(line->text, text) != NULL)
                return true;
    return false;
}

static bool was_sampled_as_primary(struct analysis *analysis, const char *node, struct period span)
{
    const struct sample_range range = {span.from_ns, span.until_ns, 0};
    struct sample_cursor at = samples_in(samples_stream(analysis, node, "kernel"), range);

    while (samples_next(&at))
        if (at.kernel->pg != NULL && sample_class_runs(at.kernel->pg->walwriter))
            return true;
    for (at = samples_in(samples_stream(analysis, node, "postgres"), range); samples_next(&at);)
        if (!at.postgres->views.server.recovery)
            return true;
    return false;
}

void stayed_standby(struct analysis *analysis, const char *node, struct periods *periods)
{
    const struct period span = streaming_span(analysis->record, node);

    if (span.from_ns >= span.until_ns || was_sampled_as_primary(analysis, node, span))
        return;
    const struct logs logs = logs_read(analysis, NULL);
    if (has_line(&logs, node, "started streaming WAL") &&
        !has_line(&logs, node, "selected new timeline") && !has_line(&logs, node, "pg_rewind: ") &&
        !has_line(&logs, node, "ready to accept connections"))
        periods_add(periods, span.from_ns, span.until_ns);
}
