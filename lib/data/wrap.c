/* SPDX-License-Identifier: MIT */
#include "lib/data/wrap.h"

#include <string.h>

void wrap_text(struct buffer *text, const char *words, size_t indent, size_t width)
{
    const char *newline = strrchr(buffer_text(text), '\n');
    size_t column = newline != NULL ? strlen(newline + 1) : text->length;

    while (*words != '\0') {
        size_t spaces = strspn(words, " "), length = strcspn(words + spaces, " \n");

        if (spaces > 0 && length > 0 && column + spaces + length > width) {
            buffer_puts(text, "\n");
            words += spaces;
            column = spaces = 0;
        }
        if (length > 0 && column == 0) {
            buffer_printf(text, "%*s", (int) indent, "");
            column = indent;
        }
        buffer_append(text, words, spaces + length);
        column += spaces + length;
        words += spaces + length;
        if (*words == '\n') {
            buffer_append(text, words++, 1);
            column = 0;
        }
    }
    buffer_puts(text, "\n");
}
