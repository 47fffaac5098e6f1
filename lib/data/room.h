/* SPDX-License-Identifier: MIT */
/*
 * Memory for an array that may become large. Unlike with LIST_ADD(), growing leaves no
 * old copy behind. It is freed with the arena.
 *
 *     ROOM_LIST(struct gap) gaps = {0};
 *     ROOM_APPEND(gaps, arena, gap);
 */
#ifndef ORDEAL_LIB_DATA_ROOM_H
#define ORDEAL_LIB_DATA_ROOM_H

#include "lib/base/arena.h"

struct room {
    size_t capacity;
    void **memory; /* in the arena, which frees what it points to */
};

/* The array, with room for `count` items or more. It may have moved; new items are not zeroed. */
void *room_for(struct room *room, struct arena *arena, size_t count, size_t size);

/* A list for EACH(); ROOM_APPEND() adds an item to it. */
#define ROOM_LIST(type)                                                                            \
    struct {                                                                                       \
        struct room room;                                                                          \
        size_t count;                                                                              \
        typeof(type) *items;                                                                       \
    }
#define ROOM_APPEND(list, arena, item)                                                             \
    ((list).items = room_for(&(list).room, arena, (list).count + 1, sizeof *(list).items),         \
     (list).items[(list).count++] = (item))

#endif
