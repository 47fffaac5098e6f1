/* SPDX-License-Identifier: MIT */
/*
 * Lists in an arena: any struct with the members `count` and `items`. All zero is the empty list.
 *
 *     LIST_OF(struct gap) gaps = {0};
 *     LIST_ADD(arena, gaps, .from = from, .to = to);
 *     *LIST_ADD(arena, gaps) = gap;
 */
#ifndef ORDEAL_LIB_DATA_LIST_H
#define ORDEAL_LIB_DATA_LIST_H

#include <stdint.h>

#include "lib/base/arena.h"

#define LIST_OF(type)                                                                              \
    struct {                                                                                       \
        size_t count;                                                                              \
        typeof(type) *items;                                                                       \
    }

/* `item` is a pointer. */
#define EACH(item, list)                                                                           \
    for (typeof((list).items[0]) *item = (list).items;                                             \
         item != NULL && item < (list).items + (list).count; item++)

#define LIST_ITEM(list) typeof_unqual(*(list).items)

/* Appends an item with these initializers, and gives its address; see arena_append(). */
#define LIST_ADD(arena, list, ...)                                                                 \
    ({                                                                                             \
        (list).items = arena_append(arena, (list).items, (list).count, sizeof(LIST_ITEM(list)),    \
                                    &(LIST_ITEM(list)) {__VA_ARGS__});                             \
        (LIST_ITEM(list) *) (uintptr_t) &(list).items[(list).count++];                             \
    })

#endif
