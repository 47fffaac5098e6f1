/* SPDX-License-Identifier: MIT */
/* An event of the journal as a line for the user, and how important it is. */
#ifndef ORDEAL_ORCHESTRATOR_PROGRESS_EVENT_LINE_H
#define ORDEAL_ORCHESTRATOR_PROGRESS_EVENT_LINE_H

#include <jansson.h>

#include "lib/base/buffer.h"

enum event_level {
    EVENT_HIDDEN,    /* only in the journal */
    EVENT_DETAIL,    /* shown with --verbose */
    EVENT_MILESTONE, /* a phase or a fault: also shown where there is no status line */
    EVENT_PROBLEM    /* a warning, refusal, interrupt or error: always shown */
};

/* Appends the text, without a newline. The event's hint, if any, is not part of it. */
enum event_level event_line(const json_t *event, struct buffer *line);

#endif
