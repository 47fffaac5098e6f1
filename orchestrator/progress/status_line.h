/* SPDX-License-Identifier: MIT */
/*
 * The text of the line that a terminal shows during a run:
 *
 *     3/11 primary-kill  step kill  0:12 of about 0:25  writes unavailable for 3 s
 */
#ifndef ORDEAL_ORCHESTRATOR_PROGRESS_STATUS_LINE_H
#define ORDEAL_ORCHESTRATOR_PROGRESS_STATUS_LINE_H

#include <stdint.h>

#include "lib/base/buffer.h"

enum writes_state {
    WRITES_NO_WORKLOAD, /* before it starts and after it is told to stop */
    WRITES_UNKNOWN,     /* a client node has not reported lately */
    WRITES_AWAITED,     /* none has been acknowledged yet */
    WRITES_UNAVAILABLE,
    WRITES_AVAILABLE
};

struct writes {
    enum writes_state state;
    double rate;            /* commits a second, with WRITES_AVAILABLE */
    int64_t unavailable_ms; /* with WRITES_UNAVAILABLE */
};

struct status_line {
    const char *run;      /* "3/11 primary-kill" */
    const char *activity; /* "baseline", "step kill" */
    int64_t elapsed_ms;
    int64_t expected_ms; /* 0: unknown */
    struct writes writes;
};

/* Printable ASCII of at most `width` columns. Names are shortened before figures are. */
void status_line_write(const struct status_line *status, size_t width, struct buffer *line);

#endif
