/* SPDX-License-Identifier: MIT */
/* The texts in PostgreSQL's log that are known to hold no data of an application. */
#ifndef ORDEAL_LIB_PG_LOG_MESSAGES_H
#define ORDEAL_LIB_PG_LOG_MESSAGES_H

#include <stddef.h>

enum log_text {
    LOG_TEXT_MESSAGE, /* or a detail, hint or context */
    LOG_TEXT_FATAL,   /* with exit_on_error, every error is one */
    LOG_TEXT_SERVER,  /* what no session can write, such as the message of a PANIC */
    LOG_TEXT_SQL
};

/* How many bytes at the start of that line may be shown. Its quotes may be escaped. */
size_t log_message_shown(enum log_text kind, const char *text);
/* Whether a line without a label is of a known program, such as an archiver or the loader. */
bool log_line_is_of_program(const char *line);
/* Whether it begins with one of these patterns, which log_messages.c explains. NULL ends them. */
bool log_line_begins(const char *line, const char *const *patterns);

#endif
