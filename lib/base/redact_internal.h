/* SPDX-License-Identifier: MIT */
/* What the files of the redactor share. */
#ifndef ORDEAL_LIB_REDACT_INTERNAL_H
#define ORDEAL_LIB_REDACT_INTERNAL_H

#include "lib/base/redact.h"

#define REDACT_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define REDACT_DIGITS "0123456789"

enum redact_name {
    REDACT_HARMLESS,
    REDACT_SUSPECT, /* its value may contain a secret, but the name also occurs in prose */
    REDACT_SECRET,
    REDACT_HEADER /* a secret of several words */
};

enum redact_name redact_classify(const char *name, size_t length);

/* One line or message, and the secrets that were found in it. */
struct redact_marks {
    const char *text; /* ends with its only NUL */
    size_t length;
    size_t *ends; /* for each offset up to `length`: where a secret that starts there ends, or 0 */
    bool may_go_on; /* a continuation line could change the marks */
};

static inline void redact_mark(struct redact_marks *marks, const char *start, const char *end)
{
    size_t *known_end = &marks->ends[start - marks->text];

    if (end > start && (size_t) (end - marks->text) > *known_end)
        *known_end = (size_t) (end - marks->text);
}

/* Values of secret names, optionally of suspect ones, and passwords of URLs and of `-u`. */
void redact_mark_credentials(struct redact_marks *marks, bool suspects);
/* Whatever else a keyword announces. */
void redact_mark_keywords(struct redact_marks *marks);
/* Takes and returns `key_lines` of a stream. */
int redact_mark_keys(struct redact_marks *marks, int key_lines);
void redact_mark_known(struct redact_marks *marks, const char *const *known);

#endif
