/* SPDX-License-Identifier: MIT */
/* A YAML file with comments, as it is being written, and the guesses that it contains. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_DRAFT_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_DRAFT_H

#include "lib/base/buffer.h"
#include "lib/data/texts.h"

struct draft {
    struct arena *arena;
    struct buffer text;
    int indent;
    bool commented_out;   /* keys are written as comments */
    struct texts guesses; /* "KEY: REASON" */
};

/* A value as YAML, in quotes if it needs them. */
const char *draft_quote(struct arena *arena, const char *value);
/* The text with a question mark for each byte that is not printable ASCII. */
const char *draft_printable(struct arena *arena, const char *text);

/* One line of YAML, whose values the caller has quoted. */
void draft_line(struct draft *draft, const char *format, ...) PRINTF_LIKE(2, 3);
/* "key: value"; nothing for NULL. */
void draft_text(struct draft *draft, const char *key, const char *value);
void draft_list(struct draft *draft, const char *key, const struct texts *values);
/* Starts a top-level mapping or sequence. */
void draft_section(struct draft *draft, const char *key);
/* Ends a section with an empty line, so that comments and keys are at the top level again. */
void draft_break(struct draft *draft);
void draft_comment(struct draft *draft, const char *format, ...) PRINTF_LIKE(2, 3);
/* Writes "# guess: REASON", and lists it under `key`. */
void draft_guess(struct draft *draft, const char *key, const char *format, ...) PRINTF_LIKE(3, 4);

#endif
