/* SPDX-License-Identifier: MIT */
/* Input: journal.ndjson of a recorded run, which is then evaluated. */
/* Reaches: tokens_mark record_defect result_json */
#include "lib/base/owned.h"
#include "tests/fuzz/harness.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();

    fuzz_write(arena, "journal.ndjson", data, size);
    fuzz_evaluate_run(arena);
    return 0;
}
