/* SPDX-License-Identifier: MIT */
/* Input: a log. It is also logged as a statement, of which nothing may be shown. */
/* Reaches: put_csv put_json put_plain recognize */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/pg/log_filter.h"
#include "tests/fuzz/harness.h"

enum { BYTES = 64 * 1024 * 1024 };

static struct buffer filtered(const char *text, size_t length, size_t first)
{
    struct buffer output = BUFFER(BYTES);
    struct log_filter filter = {0};

    log_filter_add(&filter, text, first, &output);
    log_filter_add(&filter, text + first, length - first, &output);
    log_filter_end(&filter, &output);
    return output;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *text = (const char *) data;
    OWNED_BUFFER struct buffer whole = filtered(text, size, 0);
    OWNED_BUFFER struct buffer halves = filtered(text, size, size / 2);
    OWNED_BUFFER struct buffer log = BUFFER(BYTES);

    assert(strcmp(buffer_text(&whole), buffer_text(&halves)) == 0);
    buffer_puts(&log, "2027-01-01 10:00:00 UTC LOG:  statement: ");
    for (size_t i = 0; i < size && text[i] != '\0'; i++)
        buffer_append(&log, text[i] == '\n' ? "\n\t" : text + i, text[i] == '\n' ? 2 : 1);
    OWNED_BUFFER struct buffer shown = filtered(log.data, log.length, 0);
    assert(strcmp(shown.data, LOG_OMITTED "\n") == 0 ||
           strcmp(shown.data, "2027-01-01 10:00:00 UTC LOG:  statement: " LOG_OMITTED "\n") == 0);
    return 0;
}
