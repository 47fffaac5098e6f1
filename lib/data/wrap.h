/* SPDX-License-Identifier: MIT */
/* Text broken into lines at spaces. */
#ifndef ORDEAL_LIB_BASE_WRAP_H
#define ORDEAL_LIB_BASE_WRAP_H

#include "lib/base/buffer.h"

/*
 * Continues the last line of `text` with `words` and ends it with a newline. Further lines start
 * at column `indent`. Newlines in `words` are kept; a word that is too long is not split.
 */
void wrap_text(struct buffer *text, const char *words, size_t indent, size_t width);

#endif
