/* SPDX-License-Identifier: MIT */
/* What the fuzz targets share; see README.md. */
#ifndef ORDEAL_TESTS_FUZZ_HARNESS_H
#define ORDEAL_TESTS_FUZZ_HARNESS_H

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/arena.h"

/* Each target defines it; libFuzzer calls it for each input. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
/* libFuzzer calls the first, of mutator.c, if a target is linked with it, and defines the second.
 */
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t room, unsigned seed);
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t room);

struct fuzz_bytes {
    const uint8_t *data;
    size_t size;
};

/* Takes the input up to the next two bytes 0xFF 0xFE, or all of it. False when nothing is left. */
bool fuzz_next_part(struct fuzz_bytes *input, struct fuzz_bytes *ret_part);
/* Of a file in the directory that tests/fuzz/seeds prepared for this target. */
const char *fuzz_path(struct arena *arena, const char *name);
/* Replaces such a file, and returns its path. */
const char *fuzz_write(struct arena *arena, const char *name, const void *data, size_t size);
/* Evaluates the run in that directory and renders every report, as `ordeal report` does. */
void fuzz_evaluate_run(struct arena *arena);

#endif
