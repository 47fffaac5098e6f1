/* SPDX-License-Identifier: MIT */
#include "lib/data/room.h"

#include <stdio.h>
#include <stdlib.h>

#include "lib/base/owned.h"

void *room_for(struct room *room, struct arena *arena, size_t count, size_t size)
{
    if (room->memory == NULL) {
        room->memory = (void **) arena_alloc(arena, sizeof *room->memory);
        arena_adopt(arena, (void *) room->memory, owned_free);
    }
    if (count <= room->capacity)
        return *room->memory;
    room->capacity = count + count / 2 + 64;
    void *grown = reallocarray(*room->memory, room->capacity, size);
    if (grown == NULL) {
        fprintf(stderr, "out of memory: could not allocate %zu items of %zu bytes\n",
                room->capacity, size);
        abort();
    }
    *room->memory = grown;
    return grown;
}
