/* SPDX-License-Identifier: MIT */
#include "lib/base/path.h"

#include <string.h>

bool path_is_within(const char *path, const char *folder)
{
    size_t length = strlen(folder);

    while (length > 0 && folder[length - 1] == '/')
        length--;
    return strncmp(path, folder, length) == 0 && (path[length] == '/' || path[length] == '\0');
}
