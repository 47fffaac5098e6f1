/* SPDX-License-Identifier: MIT */
/*
 * Archiving WAL needs no connection, so an archiver's settings may not say where the server is. A
 * variable overrides WAL-G's file, whose login may work only at the address in it, so that file is
 * read first. A prefix such as envdir overrides these variables by itself.
 */
#include "lib/pg/backup_environment.h"

#include <fcntl.h>
#include <regex.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "lib/os/process.h"
#include "lib/pg/backup_mark.h"

enum { TEXT_MAX = 65536, VARIABLES_MAX = 8 };
enum { LINE_PORT = 4, LINE_SOCKET, LINE_ADDRESS }; /* of postmaster.pid */

/* Another user may have put a device or a FIFO there, which must not be opened. */
static const char *text_of(struct arena *arena, const char *path, int flags)
{
    OWNED_FD int fd = path != NULL ? open(path, O_PATH | O_CLOEXEC | flags) : -1;
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0 || !S_ISREG(info.st_mode))
        return "";
    char *text = arena_alloc(arena, TEXT_MAX);
    file_read_text(arena_printf(arena, "/proc/self/fd/%d", fd), text, TEXT_MAX);
    return text;
}

static const char *line_of(struct arena *arena, const char *text, int number)
{
    for (; number > 1 && *text != '\0'; text++)
        number -= *text == '\n';
    return arena_strndup(arena, text, strcspn(text, "\n"));
}

/* What follows `start` in the last word that begins with it, or `otherwise`. */
static const char *value_in(const char *const *words, const char *start, const char *otherwise)
{
    for (; words != NULL && *words != NULL; words++)
        if (strncmp(*words, start, strlen(start)) == 0)
            otherwise = *words + strlen(start);
    return otherwise;
}

const char *archiver_config_file(const char *config, const char *const *argv,
                                 const char *const *environment)
{
    const char *variable =
        value_in(argv, "--stanza=", NULL) != NULL ? "PGBACKREST_CONFIG=" : "WALG_CONFIG_PATH=";
    /* A prefix such as env sets it in `argv`. */
    const char *file = value_in(argv, variable, value_in(environment, variable, ""));

    if (config != NULL && config[0] != '\0')
        return config;
    for (const char *const *word = argv; word != NULL && *word != NULL; word++)
        if (strcmp(*word, "--config") == 0 && word[1] != NULL)
            file = word[1];
    return value_in(argv, "--config=", file);
}

/* The container's environment and the archiver's file, as lines. */
static const char *settings_of(struct arena *arena, const char *data, pid_t container,
                               const char *given, const char *const *argv)
{
    static const char *const endings[] = {"json", "toml", "yaml", "yml", "env"};
    const struct passwd *owner = owner_account(owner_of(arena, data));
    const char *home = owner != NULL ? arena_strdup(arena, owner->pw_dir) : "", *text = "";
    const char *const *variable = container != 0 ? process_environment(arena, container) : NULL;
    const char *config = archiver_config_file(given, argv, variable);

    for (; variable != NULL && *variable != NULL; variable++) {
        if (strncmp(*variable, "HOME=", strlen("HOME=")) == 0)
            home = *variable + strlen("HOME=");
        if (strncmp(*variable, "PG", strlen("PG")) == 0)
            text = arena_printf(arena, "%s%s\n", text, *variable);
    }
    for (size_t i = 0; i < (config[0] != '\0' ? 1 : countof(endings)); i++) {
        const char *path =
            config[0] != '\0' ? config : arena_printf(arena, "%s/.walg.%s", home, endings[i]);

        text = arena_printf(arena, "%s%s\n", text,
                            text_of(arena, container_host_path(arena, container, path), 0));
    }
    return text;
}

static bool is_set(struct arena *arena, const char *settings, const char *name)
{
    const char *pattern =
        arena_printf(arena, "^[ \t]*(export +|([^# \t].*)?[{,])?[ \t\"']*%s[ \t\"']*[:=]", name);
    regex_t compiled;

    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_ICASE | REG_NEWLINE | REG_NOSUB) != 0)
        abort(); /* out of memory, as in an arena */
    bool found = regexec(&compiled, settings, 0, NULL, 0) == 0;
    regfree(&compiled);
    return found;
}

static const char *host_of(struct arena *arena, const char *lock_file)
{
    const char *socket = line_of(arena, lock_file, LINE_SOCKET);
    const char *address = line_of(arena, lock_file, LINE_ADDRESS);

    if (socket[0] == '/')
        return socket;
    return address[strspn(address, "*0.:")] == '\0' ? "localhost" : address;
}

const char *const *backup_environment(struct arena *arena, const char *data, pid_t container,
                                      const char *config, const char *const *argv)
{
    static const char *const marks[] = {BACKUP_MARK_VARIABLES};
    const char **variables = arena_array(arena, VARIABLES_MAX, sizeof *variables);
    const char *lock_file =
        text_of(arena, arena_printf(arena, "%s/postmaster.pid", data), O_NOFOLLOW);
    long port = strtol(line_of(arena, lock_file, LINE_PORT), NULL, 10);
    size_t count = countof(marks);

    memcpy(variables, marks, sizeof marks);
    if (port <= 0)
        return variables;
    const char *settings = settings_of(arena, data, container, config, argv);
    /* pgBackRest uses PGHOST if it has no pg1-socket-path, but never PGPORT. */
    if (!is_set(arena, settings, "PGHOST"))
        variables[count++] = arena_printf(arena, "PGHOST=%s", host_of(arena, lock_file));
    if (!is_set(arena, settings, "PGPORT"))
        variables[count++] = arena_printf(arena, "PGPORT=%ld", port);
    if (!is_set(arena, settings, "pg1-port"))
        variables[count] = arena_printf(arena, "PGBACKREST_PG1_PORT=%ld", port);
    return variables;
}
