/* SPDX-License-Identifier: MIT */
/* Dates with a time of day, as other programs print them. */
#ifndef ORDEAL_LIB_TIMESTAMP_H
#define ORDEAL_LIB_TIMESTAMP_H

#include <stdint.h>

#include "lib/base/arena.h"

/*
 * Reads "2026-12-23T04:36:13.05+01:00", "2026-12-23T03:36:13Z" or "2026-12-23 04:36:13 +0100" as
 * seconds since 1970. Without an offset it is UTC. Further text is ignored.
 */
bool timestamp_parse(const char *text, int64_t *ret_s);
/* "2026-12-23T03:36:13Z" */
const char *timestamp_text(struct arena *arena, int64_t seconds);

#endif
