/* SPDX-License-Identifier: MIT */
/*
 * Input: the only ledger of a recorded run, which is then evaluated, and as a second part the
 * primary's present set. The ledger's header ends after its eighth node name. A record with an even
 * checksum gets the right one.
 */
/* Reaches: tokens_mark present_compare loss_examine */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/ledger.h"
#include "tests/fuzz/harness.h"

enum { SHORT_HEADER = offsetof(struct ledger_header, nodes[8]) };

static void write_ledger(struct arena *arena, struct fuzz_bytes input)
{
    size_t header = input.size < SHORT_HEADER ? input.size : SHORT_HEADER;
    size_t rest = input.size - header;
    char *file = arena_alloc(arena, LEDGER_HEADER_SIZE + rest);
    struct ledger_record *records = (void *) (file + LEDGER_HEADER_SIZE);

    memcpy(file, input.data, header);
    memcpy(records, input.data + header, rest);
    for (size_t i = 0; i < rest / sizeof *records; i++)
        if (records[i].crc % 2 == 0)
            records[i].crc = ledger_crc(&records[i]);
    fuzz_write(arena, "ledger/c1-worker-1.ledger", file, LEDGER_HEADER_SIZE + rest);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct fuzz_bytes input = {data, size}, ledger;

    if (!fuzz_next_part(&input, &ledger))
        return 0;
    write_ledger(arena, ledger);
    fuzz_write(arena, "ledger/present-n2.tokens", input.data, input.size);
    fuzz_evaluate_run(arena);
    return 0;
}
