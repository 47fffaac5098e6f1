/* SPDX-License-Identifier: MIT */
/* A search of Patroni's environment, its files and its saved dynamic configuration for such keys.
 */
#include "faults/patroni/patroni_roles.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/common/daemons.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"

enum { TEXT_MAX = 1 << 20 };

static bool mentions_roles(const char *text, size_t length)
{
    static const char *const keys[] = {"parameters_", "pg_hba_", "pg_ident_", "pg_hosts_", NULL};
    const char *end = text + length;

    for (const char *const *key = keys; *key != NULL; key++)
        for (const char *at = text;
             (at = memmem(at, (size_t) (end - at), *key, strlen(*key))) != NULL;) {
            at += strlen(*key);
            if (strncmp(at, "primary", strlen("primary")) == 0 ||
                strncmp(at, "replica", strlen("replica")) == 0)
                return true;
        }
    return false;
}

/* Another user names the file, so root opens no device or pipe, and tells nothing of the text. */
static bool file_may_mention(char *text, const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0 || !S_ISREG(info.st_mode))
        return true;
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    ssize_t length = fd < 0 ? -1 : read(fd, text, TEXT_MAX - 1);
    if (length < 0 || length < info.st_size || length == TEXT_MAX - 1)
        return true;
    text[length] = '\0';
    return mentions_roles(text, (size_t) length);
}

/* Patroni takes a file, or the YAML files of a directory. */
static bool path_may_mention(struct arena *arena, char *text, const char *path)
{
    OWNED_DIR DIR *directory = opendir(path);

    if (directory == NULL)
        return file_may_mention(text, path);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (fnmatch("*.y?(a)ml", entry->d_name, FNM_EXTMATCH) == 0 &&
            file_may_mention(text, arena_printf(arena, "%s/%s", path, entry->d_name)))
            return true;
    return false;
}

/* Its configuration is the second argument that is no option, after the script or the module. */
static const char *configuration_path(struct arena *arena, const char *words, size_t length,
                                      pid_t pid)
{
    size_t arguments = 0;

    for (const char *word = words + strlen(words) + 1; word < words + length;
         word += strlen(word) + 1)
        if (word[0] != '-' && ++arguments == 2)
            return arena_printf(arena, "/proc/%d/%s/%s", pid, word[0] == '/' ? "root" : "cwd",
                                word);
    return NULL;
}

bool patroni_may_have_roles(const char *data_directory)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_MEMORY char *text = malloc(TEXT_MAX);
    struct daemon_processes found = {0};

    if (text == NULL ||
        daemon_find_manager(arena, "patroni", data_directory, &found, NULL) != STATUS_OK)
        return true;
    pid_t pid = found.items[0].pid;
    ssize_t length = file_read_text(arena_printf(arena, "/proc/%d/cmdline", pid), text, TEXT_MAX);
    if (length <= 0)
        return true;
    const char *path = configuration_path(arena, text, (size_t) length, pid);
    const char *saved = arena_printf(arena, "%s/patroni.dynamic.json", data_directory);
    return (path != NULL && path_may_mention(arena, text, path)) ||
           file_may_mention(text, arena_printf(arena, "/proc/%d/environ", pid)) ||
           (!file_is_absent(saved) && file_may_mention(text, saved));
}
