/* SPDX-License-Identifier: MIT */
/* An event of the journal as a line for the user, and how important it is. */
#ifndef ORDEAL_ORCHESTRATOR_PROGRESS_EVENT_LINE_H
#define ORDEAL_ORCHESTRATOR_PROGRESS_EVENT_LINE_H

#include "orchestrator/record/events.h"

enum event_level {
    EVENT_HIDDEN,    /* only in the journal */
    EVENT_DETAIL,    /* shown with --verbose */
    EVENT_MILESTONE, /* a phase, fault or long wait: also shown where there is no status line */
    EVENT_PROBLEM    /* a warning, refusal, interrupt or error: always shown */
};

/* Appends the text, without the hint or a newline. The event's `node` and `text` are not NULL. */
enum event_level event_line(const struct event *event, struct buffer *line);

#endif
