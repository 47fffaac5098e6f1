/* SPDX-License-Identifier: MIT */
#include "agents/verify/row_map.h"

#include <stdlib.h>

#include "lib/base/arena.h"

enum { WORD_BITS = 64, WORDS_MAX = 16 * 1024 * 1024, CLIENTS_MAX = 65536 };

struct client {
    uint64_t id, rows; /* of each of its tokens */
    size_t words;
    uint64_t *bits; /* seq * rows + row - 1 */
};

struct row_map {
    struct arena *arena;
    size_t count, room, words;
    uint64_t rows;
    struct client *clients; /* by id */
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
        map->count > 0 ? bsearch(&wanted, map->clients, map->count, sizeof wanted, by_id) : NULL;

    if (found != NULL || map->count == CLIENTS_MAX)
        return found;
    if (map->count == map->room) {
        map->room = 2 * map->room + 16;
        map->clients = arena_grow(map->arena, map->clients, map->count, map->room, sizeof wanted);
    }
    size_t at = map->count++;
    for (; at > 0 && map->clients[at - 1].id > wanted.id; at--)
        map->clients[at] = map->clients[at - 1];
    map->clients[at] = wanted;
    return &map->clients[at];
}

static bool make_room(struct row_map *map, struct client *client, uint64_t seq)
{
    if (seq > (uint64_t) WORDS_MAX * WORD_BITS)
        return false;
    uint64_t needed = (seq + 1) * client->rows / WORD_BITS + 1;
    if (client->bits != NULL && needed <= client->words)
        return true;
    if (map->words + 2 * needed > WORDS_MAX)
        return false;
    client->bits =
        arena_grow(map->arena, client->bits, client->words, 2 * needed, sizeof *client->bits);
    client->words = 2 * needed;
    map->words += client->words; /* an arena keeps what has become too small */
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
        for (uint64_t seq = 0; seq < capacity_of(&map->clients[i]); seq++)
            rows += has_token(&map->clients[i], seq) ? map->clients[i].rows : 0;
    return rows == map->rows;
}

void row_map_each(const struct row_map *map,
                  void (*visit)(void *argument, uint64_t client, uint64_t seq), void *argument)
{
    for (size_t i = 0; i < map->count; i++)
        for (uint64_t seq = 0; seq < capacity_of(&map->clients[i]); seq++)
            if (has_token(&map->clients[i], seq))
                visit(argument, map->clients[i].id, seq);
}
