/* SPDX-License-Identifier: MIT */
/* What the terminal behind a file descriptor can show. */
#ifndef ORDEAL_ORCHESTRATOR_BASE_TERMINAL_H
#define ORDEAL_ORCHESTRATOR_BASE_TERMINAL_H

#include <stdio.h>

/* It is a terminal, and TERM is set to something other than "dumb". */
bool terminal_can_redraw(int fd);
/* As terminal_can_redraw(), and NO_COLOR is unset or empty. */
bool terminal_has_color(int fd);
/* In columns; `fallback` when it is no terminal or does not report a size. */
size_t terminal_width(int fd, size_t fallback);
/* One line of valid UTF-8: spaces replace control characters, also U+0080 to U+009F. */
char *terminal_plain(char *text);
/* From now on, stdout and stderr do the same to all that is printed, except newlines and tabs. */
void terminal_filter_output(void);
/* The stream behind the filter, for fileno() and for escape sequences around plain text. */
FILE *terminal_unfiltered(FILE *stream);

#endif
