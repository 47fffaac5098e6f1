/* SPDX-License-Identifier: MIT */
#include "topologies/node_mark.h"

#include <string.h>

const char *node_mark_expand(struct arena *arena, const char *text, const char *node)
{
    const char *done = "";

    for (const char *at; (at = strstr(text, NODE_MARK)) != NULL; text = at + strlen(NODE_MARK))
        done = arena_printf(arena, "%s%.*s%s", done, (int) (at - text), text, node);
    return arena_printf(arena, "%s%s", done, text);
}

const struct topology *topology_on(struct arena *arena, const struct topology *topology,
                                   const char *node)
{
    struct topology *copy = arena_alloc(arena, sizeof *copy);

    *copy = *topology;
    if (topology->database.data != NULL)
        copy->database.data = node_mark_expand(arena, topology->database.data, node);
    return copy;
}
