/* SPDX-License-Identifier: MIT */
/* Recorded values as a summary shows them. */
#ifndef ORDEAL_ORCHESTRATOR_BASE_WORDS_H
#define ORDEAL_ORCHESTRATOR_BASE_WORDS_H

#include "lib/base/arena.h"

/*
 * Rewrites the JSON objects and lists within `text`: {"a":1,"b":["x","y"]} becomes "a 1, b (x, y)".
 * JSON that was recorded only in part ends in "..." after its last whole member.
 */
const char *words_without_json(struct arena *arena, const char *text);
/* At most `bytes` of the text, cut as by utf8_format(). */
const char *words_within(struct arena *arena, const char *text, size_t bytes);
/* "more than 52 s": an outage that only Ordeal's undo ended has no length of its own. */
const char *words_more_than(struct arena *arena, double ms);
/* The same, followed by ", did not recover by itself". */
const char *words_until_undo(struct arena *arena, double ms);

#endif
