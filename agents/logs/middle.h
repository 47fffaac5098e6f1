/* SPDX-License-Identifier: MIT */
/* Selects lines from the middle of a log that is too large to keep. */
#ifndef ORDEAL_AGENTS_LOGS_MIDDLE_H
#define ORDEAL_AGENTS_LOGS_MIDDLE_H

#include <stdint.h>

#include "lib/base/buffer.h"

enum { MIDDLE_BYTES = 8 * 1024 * 1024, MIDDLE_KINDS = 1 << 16 };

struct log_middle {
    struct buffer text;
    size_t section;             /* how many step times it has passed */
    size_t section_start;       /* in `text` */
    bool keeping;               /* the current message */
    uint8_t seen[MIDDLE_KINDS]; /* messages of this section, by their hash */
};

/* Takes a complete line, and returns whether it was added to the text. */
bool log_middle_take(struct log_middle *middle, const char *line, size_t length);

#endif
