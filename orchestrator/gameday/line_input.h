/* SPDX-License-Identifier: MIT */
/* Lines from a terminal, a pipe or a file, read without ever waiting. */
#ifndef ORDEAL_ORCHESTRATOR_GAMEDAY_LINE_INPUT_H
#define ORDEAL_ORCHESTRATOR_GAMEDAY_LINE_INPUT_H

#include <stddef.h>

enum { LINE_INPUT_BYTES = 4000 }; /* a longer line is cut off */

struct line_input {
    int fd;
    bool terminal, ended;
    /* `early`: the line was begun before the last line_input_mark(). */
    void (*take)(void *argument, char *line, bool early);
    void *argument;

    char line[LINE_INPUT_BYTES + 1]; /* the one that is not complete yet */
    size_t length;
    bool early;
};

/* Passes the lines that have arrived to `take`. */
void line_input_read(struct line_input *input);
/* The same, as early ones. A line that is half typed is early, too; it is in `line` afterwards. */
void line_input_mark(struct line_input *input);

#endif
