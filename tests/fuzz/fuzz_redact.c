/* SPDX-License-Identifier: MIT */
/* Input: a program's output, in parts. The parts change nothing, and no known secret remains. */
/* Reaches: quoted login uri_query key_line rest_of_message stands_alone */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "tests/fuzz/harness.h"

static void try_holding(size_t held_bytes, struct fuzz_bytes input)
{
    static const char *const known[] = {"hunter2", NULL};
    OWNED_REDACT_STREAM struct redact_stream split = redact_stream(held_bytes, known);
    OWNED_REDACT_STREAM struct redact_stream whole = redact_stream(held_bytes, known);
    OWNED_BUFFER struct buffer text = BUFFER(input.size);

    for (struct fuzz_bytes part; fuzz_next_part(&input, &part);) {
        redact_stream_add(&split, (const char *) part.data, part.size);
        buffer_append(&text, part.data, part.size);
    }
    redact_stream_add(&whole, buffer_text(&text), text.length);
    redact_stream_flush(&split);
    redact_stream_flush(&whole);
    const char *result = buffer_text(&whole.ready);
    assert(strcmp(result, buffer_text(&split.ready)) == 0);
    assert(strlen(result) == whole.ready.length && strstr(result, known[0]) == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_holding(size, (struct fuzz_bytes){data, size});
    try_holding(40, (struct fuzz_bytes){data, size});
    return 0;
}
