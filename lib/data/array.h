/* SPDX-License-Identifier: MIT */
/* Arrays that grow in an arena. They start as NULL and 0; their capacity is a power of two. */
#ifndef ORDEAL_LIB_DATA_ARRAY_H
#define ORDEAL_LIB_DATA_ARRAY_H

#include "lib/base/arena.h"

/* `items` or a copy of it, with room for one more. */
static inline void *array_extend(struct arena *arena, void *items, size_t count, size_t size)
{
    if ((count & (count - 1)) != 0)
        return items;
    return arena_grow(arena, items, count, count == 0 ? 1 : count * 2, size);
}

/* Evaluates `items` and `count` more than once. */
#define ARRAY_APPEND(arena, items, count, item)                                                    \
    do {                                                                                           \
        (items) = array_extend(arena, items, count, sizeof *(items));                              \
        (items)[(count)++] = (item);                                                               \
    } while (0)

#endif
