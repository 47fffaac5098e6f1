/* SPDX-License-Identifier: MIT */
#include "lib/base/path.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"

bool path_is_within(const char *path, const char *folder)
{
    size_t length = strlen(folder);

    while (length > 0 && folder[length - 1] == '/')
        length--;
    return strncmp(path, folder, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

const char *path_base(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

const char *path_resolved(struct arena *arena, const char *path)
{
    OWNED_MEMORY char *real = realpath(path, NULL);

    return arena_strdup(arena, real != NULL ? real : path);
}
