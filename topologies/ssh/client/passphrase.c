/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/client/passphrase.h"

#include <string.h>

#include "lib/base/owned.h"
#include "topologies/ssh/backend.h"

enum { PROMPT_PATH_MAX = 100 }; /* ssh cuts a longer path short */

const char *passphrase_find(struct arena *arena, const char *key)
{
    const char *path = getenv(SSH_PASSPHRASES_VARIABLE);
    OWNED_FILE FILE *file = path != NULL ? fopen(path, "re") : NULL;
    OWNED_MEMORY char *name = NULL;
    OWNED_MEMORY char *passphrase = NULL;
    size_t name_size = 0, passphrase_size = 0;

    while (file != NULL && getdelim(&name, &name_size, '\0', file) > 0 &&
           getdelim(&passphrase, &passphrase_size, '\0', file) > 0)
        if (name[0] == '\0' || strncmp(name, key, PROMPT_PATH_MAX) == 0)
            return arena_strdup(arena, passphrase);
    return NULL;
}

void passphrase_log(const char *key, const char *passphrase)
{
    fprintf(stderr, "%s%s\n", passphrase != NULL ? SSH_LOG_PASSPHRASE : SSH_LOG_NO_PASSPHRASE, key);
}

int passphrase_answer(struct arena *arena, const char *prompt)
{
    static const char start[] = "Enter passphrase for key '";
    const char *end = strrchr(prompt, '\'');

    if (strncmp(prompt, start, strlen(start)) != 0 || end == NULL || end < prompt + strlen(start))
        return EXIT_FAILURE;
    const char *path = prompt + strlen(start);
    const char *key = arena_strndup(arena, path, (size_t) (end - path));
    const char *passphrase = passphrase_find(arena, key);
    passphrase_log(key, passphrase);
    return passphrase != NULL && puts(passphrase) >= 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
