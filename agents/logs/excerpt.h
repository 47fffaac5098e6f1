/* SPDX-License-Identifier: MIT */
/* The text of one log, capped in size: its start, its end and some lines between them. */
#ifndef ORDEAL_AGENTS_LOGS_EXCERPT_H
#define ORDEAL_AGENTS_LOGS_EXCERPT_H

#include <stdint.h>

#include "agents/logs/middle.h"
#include "lib/base/buffer.h"
#include "lib/pg/log_filter.h"

enum { EXCERPT_PART_BYTES = 2 * 1024 * 1024, EXCERPT_MAX_BYTES = 2 * MIDDLE_BYTES };

struct excerpt {
    struct buffer head, tail;
    struct log_middle middle;
    int64_t read_bytes;
    int64_t cut_bytes;         /* of the middle */
    struct buffer pending;     /* lines that are not complete yet */
    bool mid_line;             /* the tail begins within a line */
    int64_t probes;            /* rejected probes whose lines were left out */
    struct log_filter *filter; /* NULL: everything is kept */
};

#define EXCERPT                                                                                    \
    {.head = BUFFER(EXCERPT_MAX_BYTES),                                                            \
     .tail = BUFFER(EXCERPT_MAX_BYTES),                                                            \
     .pending = BUFFER(EXCERPT_MAX_BYTES),                                                         \
     .middle.text = BUFFER(EXCERPT_MAX_BYTES)}
#define OWNED_EXCERPT __attribute__((cleanup(excerpt_done)))

/* `length` is at most EXCERPT_PART_BYTES. */
void excerpt_add(struct excerpt *excerpt, const char *bytes, size_t length);
/* A line of Ordeal's own, marked as such. */
void excerpt_note(struct excerpt *excerpt, const char *format, ...) PRINTF_LIKE(2, 3);
/* Appends complete lines only, with a note in place of what was cut. */
void excerpt_finish(struct excerpt *excerpt, struct buffer *text);
void excerpt_done(struct excerpt *excerpt);

#endif
