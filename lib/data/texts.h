/* SPDX-License-Identifier: MIT */
/* A list of texts. EACH() and LIST_ADD() apply to it. */
#ifndef ORDEAL_LIB_DATA_TEXTS_H
#define ORDEAL_LIB_DATA_TEXTS_H

#include "lib/base/text.h"
#include "lib/data/list.h"

struct texts {
    size_t count;
    const char *const *items; /* ends with NULL, like an argv; may be NULL if there are none */
};

/* `argv` ends with NULL, or is NULL. It is not copied. */
struct texts texts_of_argv(const char *const *argv);
/* Splits at each of the separators, and keeps empty parts. */
struct texts texts_split(struct arena *arena, const char *text, const char *separators);
/* The same without empty parts. */
struct texts texts_words(struct arena *arena, const char *text, const char *separators);
/* Appends the text unless it is NULL, empty or in the list already. */
void texts_include(struct arena *arena, struct texts *texts, const char *text);
bool texts_has(struct texts texts, const char *text);
/* Returns "" past the end. */
const char *texts_at(struct texts texts, size_t index);
const char *texts_join(struct arena *arena, struct texts texts, const char *separator);

#endif
