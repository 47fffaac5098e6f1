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

const char *path_normalized(struct arena *arena, const char *path)
{
    char *clean = arena_alloc(arena, strlen(path) + 2);
    size_t length = 0;

    if (path[0] == '/')
        clean[length++] = '/';
    while (*(path += strspn(path, "/")) != '\0') {
        size_t name = strcspn(path, "/");

        if (name != 1 || path[0] != '.') {
            if (length > 0 && clean[length - 1] != '/')
                clean[length++] = '/';
            memcpy(clean + length, path, name);
            length += name;
        }
        path += name;
    }
    return length > 0 ? clean : ".";
}

static const char *parent_of(struct arena *arena, const char *absolute)
{
    size_t length = (size_t) (path_base(absolute) - absolute);

    return arena_strndup(arena, absolute, length > 1 ? length - 1 : 1);
}

const char *path_resolved(struct arena *arena, const char *path)
{
    OWNED_MEMORY char *real = realpath(path, NULL);

    if (real != NULL || path[0] != '/')
        return arena_strdup(arena, real != NULL ? real : path);
    path = path_normalized(arena, path);
    if (path[1] == '\0')
        return path;
    const char *parent = path_resolved(arena, parent_of(arena, path));
    if (strcmp(path_base(path), "..") == 0)
        return parent_of(arena, parent);
    return path_normalized(arena, arena_printf(arena, "%s/%s", parent, path_base(path)));
}
