/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_secrets.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"

enum { PASSWORD_FIELD = 4 };

/* Of "host:port:database:user:password", which it overwrites. */
static const char *password_of(char *line)
{
    char *to = line;
    int field = 0;

    for (const char *at = line; *at != '\0'; at++) {
        if (*at == ':') {
            field++;
            continue;
        }
        at += at[0] == '\\' && at[1] != '\0';
        if (field == PASSWORD_FIELD)
            *to++ = *at;
    }
    *to = '\0';
    return line;
}

void pg_secrets_learn_passfile(const char *path)
{
    struct stat info;
    OWNED_FILE FILE *file =
        stat(path, &info) == 0 && S_ISREG(info.st_mode) ? fopen(path, "re") : NULL;
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;

    while (file != NULL && getline(&line, &size, file) > 0)
        if (line[0] != '#')
            redact_learn(password_of(line));
}

void pg_secrets_learn_own(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *passfile = getenv("PGPASSFILE"), *home = getenv("HOME");

    redact_learn_environment((const char *const *) environ);
    if (passfile != NULL)
        pg_secrets_learn_passfile(passfile);
    if (home != NULL)
        pg_secrets_learn_passfile(arena_printf(arena, "%s/.pgpass", home));
}
