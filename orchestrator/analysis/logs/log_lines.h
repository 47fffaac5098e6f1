/* SPDX-License-Identifier: MIT */
/*
 * The lines of logs/ on the clock of the run, as many as a report can hold. Of a log that is too
 * long, errors and rare messages are kept first, and then the lines nearest to a fault.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_LOG_LINES_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_LOG_LINES_H

#include "orchestrator/analysis/analysis.h"

enum {
    LOG_LINE_BYTES = 600,     /* a longer line is cut, and ends in "..." */
    LOGS_BYTES = 1200 * 1000, /* of all lines, once they are escaped for a report */
    LOGS_FILES = 200
};

struct log_line {
    struct opt_int since_start_ms; /* a line without a timestamp has that of its neighbor */
    const char *text;              /* without its timestamp; valid UTF-8 */
    bool severe;                   /* an error, or worse */
    bool repeated; /* in a burst of lines that differ only in numbers, or in a dump */
};

struct log_file {
    const char *path;          /* within the run directory */
    const char *node, *source; /* node: NULL if it is not of one node; "postgresql" ... */
    size_t total;              /* of its lines, without empty ones and the agent's heading */
    size_t count;
    struct log_line *items; /* those that were kept, in order */
};

struct logs {
    size_t count;
    struct log_file *items; /* by path */
    size_t unread;          /* files that are beyond LOGS_FILES, or could not be read */
};

/* Of one source, or with NULL of all. */
struct logs logs_read(const struct analysis *analysis, const char *source);

#endif
