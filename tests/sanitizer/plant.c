/* SPDX-License-Identifier: MIT */
/* plant overflow|freed|arena|leak|nothing    does that, for a sanitizer to find */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/arena.h"

enum { BLOCKS = 8 }; /* the address of one may stay behind in a register */

static char *volatile block;
static volatile int number = INT_MAX;
static void (*volatile release)(void *) = free; /* no compiler or analyzer sees through it */

/* The second array would follow the first if they shared a block. */
static void overrun_arena_array(void)
{
    struct arena *arena = arena_new();
    int *array = arena_array(arena, BLOCKS, sizeof *array);

    block = arena_array(arena, BLOCKS, sizeof *array);
    array[BLOCKS] = number;
    arena_free(arena);
}

int main(int argc, char **argv)
{
    const char *defect = argc == 2 ? argv[1] : "";

    for (int i = 0; i < BLOCKS; i++) {
        block = calloc(1, 1);
        if (block == NULL)
            return 1;
        if (strcmp(defect, "leak") != 0)
            release(block);
    }
    if (strcmp(defect, "freed") == 0)
        number = block[0] != 0;
    if (strcmp(defect, "arena") == 0)
        overrun_arena_array();
    if (strcmp(defect, "overflow") == 0)
        number += argc;
    return 0;
}
