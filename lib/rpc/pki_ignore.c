/* SPDX-License-Identifier: MIT */
#include "lib/rpc/pki_ignore.h"

#include <string.h>

#include "lib/base/owned.h"

enum status pki_ignore_keys(const char *folder, struct error *err)
{
    static const char rule[] = "*.key*\n";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/.gitignore", folder);
    char line[256] = "\n";

    OWNED_FILE FILE *file = fopen(path, "a+e");
    while (file != NULL && fgets(line, sizeof line, file) != NULL)
        if (strcmp(line, rule) == 0)
            return STATUS_OK;
    if (file == NULL || fprintf(file, "%s%s", strchr(line, '\n') != NULL ? "" : "\n", rule) < 0 ||
        fflush(file) != 0)
        return error_system(err, "could not write %s", path);
    return STATUS_OK;
}
