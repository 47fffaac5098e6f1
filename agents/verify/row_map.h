/* SPDX-License-Identifier: MIT */
/*
 * Which rows of ordeal.journal were seen, in whatever order they came: one bit a row. It holds what
 * a sound journal has and nothing else, and says so when it meets anything else.
 */
#ifndef ORDEAL_AGENTS_ROW_MAP_H
#define ORDEAL_AGENTS_ROW_MAP_H

#include <stdint.h>

#include "agents/verify/postgres_present.h"

struct row_map;

struct row_map *row_map_new(void);
void row_map_free(struct row_map *map); /* NULL is allowed */
/*
 * The row's number must be 1 to its `rows`. False: it was there already, other tokens of its client
 * have another number of rows, or the map would be larger than 128 MiB.
 */
bool row_map_add(struct row_map *map, const struct journal_row *row);
/* Has each token all of its rows? */
bool row_map_is_whole(const struct row_map *map);
/* Every token that has, by client and sequence. */
void row_map_each(const struct row_map *map,
                  void (*visit)(void *argument, uint64_t client, uint64_t seq), void *argument);

#endif
