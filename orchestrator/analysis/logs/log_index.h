/* SPDX-License-Identifier: MIT */
/* Where the lines of one log are, when they were written, and how common they are. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_LOG_INDEX_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_LOGS_LOG_INDEX_H

#include <stdio.h>

#include "lib/data/log_time.h"
#include "lib/data/room.h"
#include "orchestrator/analysis/logs/log_lines.h"

struct log_entry {
    int64_t rank; /* for the caller; series_sort_items() sorts by it */
    int64_t offset;
    size_t length, cost; /* cost: the most bytes that a report needs for it */
    struct log_time time;
    struct log_line line; /* without its text */
    bool first;           /* of the lines that differ from it only in numbers */
};

struct log_index {
    size_t total;                        /* of lines; those of a huge file are not all listed */
    ROOM_LIST(struct log_entry) entries; /* in order */
};

/* `start_ms` is the start of the run on the wall clock of the log's node. */
struct log_index log_index_of(struct arena *arena, FILE *file, int64_t start_ms,
                              int64_t duration_ms);

#endif
