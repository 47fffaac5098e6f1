/* SPDX-License-Identifier: MIT */
/* Makes room in a file of samples by leaving out most of those that are far from any step. */
#ifndef ORDEAL_AGENTS_SAMPLER_THIN_H
#define ORDEAL_AGENTS_SAMPLER_THIN_H

#include <stdint.h>

/*
 * Replaces the file by one of at most `most_bytes`, and returns a descriptor that appends to it; or
 * -1, and the file is as it was. `now_ms` is of the wall clock.
 */
int thin_samples(const char *path, int64_t most_bytes, int64_t now_ms, int64_t *ret_size);

#endif
