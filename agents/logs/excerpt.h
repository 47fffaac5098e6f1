/* SPDX-License-Identifier: MIT */
/* The text of one log, capped in size: its start and its end are kept. */
#ifndef ORDEAL_AGENTS_LOGS_EXCERPT_H
#define ORDEAL_AGENTS_LOGS_EXCERPT_H

#include <stdint.h>

#include "lib/base/buffer.h"

enum { EXCERPT_PART_BYTES = 2 * 1024 * 1024, EXCERPT_MAX_BYTES = 4 * EXCERPT_PART_BYTES };

struct excerpt {
    struct buffer head, tail;
    int64_t cut_bytes;     /* between the two */
    struct buffer pending; /* lines that are not complete yet */
    bool mid_line;         /* after a skip: the rest of the line is dropped */
    int64_t probes;        /* rejected probes whose lines were left out */
};

#define EXCERPT                                                                                    \
    {                                                                                              \
        .head = BUFFER(EXCERPT_MAX_BYTES), .tail = BUFFER(EXCERPT_MAX_BYTES),                      \
        .pending = BUFFER(EXCERPT_MAX_BYTES)                                                       \
    }
#define OWNED_EXCERPT __attribute__((cleanup(excerpt_done)))

/* `length` is at most EXCERPT_PART_BYTES. */
void excerpt_add(struct excerpt *excerpt, const char *bytes, size_t length);
/* A line of Ordeal's own, marked as such. */
void excerpt_note(struct excerpt *excerpt, const char *format, ...) PRINTF_LIKE(2, 3);
/* Bytes that are not even read; the lines that they cut are dropped. */
void excerpt_skip(struct excerpt *excerpt, int64_t length);
/* Appends complete lines only, with a note in place of what was cut. */
void excerpt_finish(struct excerpt *excerpt, struct buffer *text);
void excerpt_done(struct excerpt *excerpt);

#endif
