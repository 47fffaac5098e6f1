/* SPDX-License-Identifier: MIT */
#include "lib/pg/slot_name.h"

#include <ctype.h>
#include <stdio.h>

enum { SLOT_NAME_MAX = 63, ESCAPE_SIZE = sizeof "u0000" };

char *slot_name_of(struct arena *arena, const char *application_name)
{
    char *slot = arena_alloc(arena, SLOT_NAME_MAX + ESCAPE_SIZE);
    size_t length = 0;

    for (const char *at = application_name; *at != '\0' && length < SLOT_NAME_MAX; at++) {
        unsigned char c = (unsigned char) *at;
        if (isalnum(c))
            slot[length++] = (char) tolower(c);
        else if (c == '_' || c == '-' || c == '.')
            slot[length++] = '_';
        else
            length += (size_t) snprintf(slot + length, ESCAPE_SIZE, "u%04u", c);
    }
    slot[SLOT_NAME_MAX] = '\0';
    return slot;
}
