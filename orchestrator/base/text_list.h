/* SPDX-License-Identifier: MIT */
/* A short list of texts in an arena. All zero is the empty list. */
#ifndef ORDEAL_ORCHESTRATOR_BASE_TEXT_LIST_H
#define ORDEAL_ORCHESTRATOR_BASE_TEXT_LIST_H

#include "lib/base/arena.h"
#include "lib/base/text.h"

struct text_list {
    size_t count;
    const char **items; /* followed by NULL, unless the list is empty */
};

void text_list_append(struct arena *arena, struct text_list *list, const char *text);
/* Appends unless the text is NULL, empty or in the list already. */
void text_list_add(struct arena *arena, struct text_list *list, const char *text);
bool text_list_has(const struct text_list *list, const char *text);
/* "" past the end. */
const char *text_list_at(const struct text_list *list, size_t index);
/* Splits at each of the separators, and keeps empty parts. */
struct text_list text_list_split(struct arena *arena, const char *text, const char *separators);
/* The same without empty parts. */
struct text_list text_list_words(struct arena *arena, const char *text, const char *separators);
const char *text_list_join(struct arena *arena, const struct text_list *list,
                           const char *separator);

#endif
