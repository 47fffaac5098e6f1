/* SPDX-License-Identifier: MIT */
#include "agents/verify/row_map.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/arena.h"
#include "lib/data/list.h"
#include "lib/data/room.h"

enum { WORD_BITS = 64, WORDS_MAX = 16 * 1024 * 1024, CLIENTS_MAX = 65536 };

struct client {
    uint64_t id, rows; /* of each of its tokens */
    struct room room;
    size_t words;
    uint64_t *bits; /* seq * rows + row - 1 */
};

struct row_map {
    struct arena *arena;
    size_t count, words;
    uint64_t rows;
    struct client *items; /* by id */
};

struct row_map *row_map_new(void)
{
    struct arena *arena = arena_new();
    struct row_map *map = arena_alloc(arena, sizeof *map);

    map->arena = arena;
    return map;
}

void row_map_free(struct row_map *map)
{
    if (map != NULL)
        arena_free(map->arena);
}

static int by_id(const void *left, const void *right)
{
    const struct client *a = left, *b = right;

    return (a->id > b->id) - (a->id < b->id);
}

/* NULL: there are more than a run has. */
static struct client *client_of(struct row_map *map, const struct journal_row *row)
{
    const struct client wanted = {.id = row->client, .rows = (uint64_t) row->rows};
    struct client *found =
        map->count > 0 ? bsearch(&wanted, map->items, map->count, sizeof wanted, by_id) : NULL;

    if (found != NULL || map->count == CLIENTS_MAX)
        return found;
    size_t at = map->count;
    LIST_ADD(map->arena, *map);
    for (; at > 0 && map->items[at - 1].id > wanted.id; at--)
        map->items[at] = map->items[at - 1];
    map->items[at] = wanted;
    return &map->items[at];
}

static bool make_room(struct row_map *map, struct client *client, uint64_t seq)
{
    if (seq > (uint64_t) WORDS_MAX * WORD_BITS)
        return false;
    uint64_t needed = (seq + 1) * client->rows / WORD_BITS + 1;
    if (client->bits != NULL && needed <= client->words)
        return true;
    uint64_t more = needed - client->words;
    if (map->words + 2 * more > WORDS_MAX)
        return false;
    client->bits = room_for(&client->room, map->arena, needed, sizeof *client->bits);
    memset(client->bits + client->words, 0, more * sizeof *client->bits);
    client->words = needed;
    map->words += 2 * more; /* a room is larger than what it holds */
    return true;
}

static bool is_set(const struct client *client, uint64_t bit)
{
    return (client->bits[bit / WORD_BITS] >> bit % WORD_BITS & 1) != 0;
}

bool row_map_add(struct row_map *map, const struct journal_row *row)
{
    struct client *client = client_of(map, row);

    if (client == NULL || client->rows != (uint64_t) row->rows || !make_room(map, client, row->seq))
        return false;
    uint64_t bit = row->seq * client->rows + (uint64_t) row->row - 1;
    if (is_set(client, bit))
        return false;
    client->bits[bit / WORD_BITS] |= UINT64_C(1) << bit % WORD_BITS;
    map->rows++;
    return true;
}

static uint64_t capacity_of(const struct client *client)
{
    return client->words * WORD_BITS / client->rows;
}

static bool has_token(const struct client *client, uint64_t seq)
{
    for (uint64_t row = 0; row < client->rows; row++)
        if (!is_set(client, seq * client->rows + row))
            return false;
    return true;
}

bool row_map_is_whole(const struct row_map *map)
{
    uint64_t rows = 0;

    for (size_t i = 0; i < map->count; i++)
        for (uint64_t seq = 0; seq < capacity_of(&map->items[i]); seq++)
            rows += has_token(&map->items[i], seq) ? map->items[i].rows : 0;
    return rows == map->rows;
}

void row_map_each(const struct row_map *map,
                  void (*visit)(void *argument, uint64_t client, uint64_t seq), void *argument)
{
    for (size_t i = 0; i < map->count; i++)
        for (uint64_t seq = 0; seq < capacity_of(&map->items[i]); seq++)
            if (has_token(&map->items[i], seq))
                visit(argument, map->items[i].id, seq);
}
