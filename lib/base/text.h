/* SPDX-License-Identifier: MIT */
/* Comparisons of texts. */
#ifndef ORDEAL_LIB_BASE_TEXT_H
#define ORDEAL_LIB_BASE_TEXT_H

#include <string.h>

/* Two texts are equal, or both NULL. */
static inline bool text_equals(const char *one, const char *other)
{
    return one == NULL || other == NULL ? one == other : strcmp(one, other) == 0;
}

static inline bool text_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* What follows the prefix; NULL if the text is NULL or begins otherwise. */
static inline const char *text_after(const char *text, const char *prefix)
{
    return text != NULL && text_starts_with(text, prefix) ? text + strlen(prefix) : NULL;
}

/* What follows the word and a space; NULL if the text begins otherwise. */
static inline const char *text_after_word(const char *text, const char *word)
{
    return text_after(text_after(text, word), " ");
}

/* What follows the prefix; the whole text if it begins otherwise. */
static inline const char *text_without(const char *text, const char *prefix)
{
    return text_starts_with(text, prefix) ? text + strlen(prefix) : text;
}

/* False for the empty text. */
static inline bool text_consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

/* `words` ends with NULL, or is NULL. */
static inline bool text_is_one_of(const char *text, const char *const *words)
{
    for (; words != NULL && *words != NULL; words++)
        if (strcmp(*words, text) == 0)
            return true;
    return false;
}

/* For qsort() and bsearch() on an array of texts. */
static inline int text_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *) left, *(const char *const *) right);
}

#endif
