/* SPDX-License-Identifier: MIT */
#include "lib/os/entries.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/owned.h"

enum { BLOCK_BYTES = 512, CHUNK_BYTES = 65536 };

int entry_open_directory(int directory, const char *name)
{
    return openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static int is_entry(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

const char *const *entry_names(struct arena *arena, int directory, const char *name)
{
    struct dirent **entries = NULL;
    int count = scandirat(directory, name, &entries, is_entry, alphasort);

    if (count < 0)
        return NULL;
    const char **names = arena_array(arena, (size_t) count + 1, sizeof *names);
    for (int i = 0; i < count; i++) {
        names[i] = arena_strdup(arena, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
    return names;
}

int64_t entry_bytes(int directory, const char *name)
{
    struct stat info;

    if (fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) != 0)
        return 0;
    int64_t bytes = (int64_t) info.st_blocks * BLOCK_BYTES;
    if (!S_ISDIR(info.st_mode))
        return bytes;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = entry_open_directory(directory, name);
    for (const char *const *inner = entry_names(arena, fd, "."); inner != NULL && *inner != NULL;
         inner++)
        bytes += entry_bytes(fd, *inner);
    return bytes;
}

bool entry_remove(int directory, const char *name, void (*removed)(void *argument), void *argument)
{
    if (unlinkat(directory, name, 0) == 0) {
        if (removed != NULL)
            removed(argument);
        return true;
    }
    if (errno != EISDIR)
        return errno == ENOENT;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = entry_open_directory(directory, name);
    const char *const *inner = fd >= 0 ? entry_names(arena, fd, ".") : NULL;
    while (inner != NULL && *inner != NULL && entry_remove(fd, *inner, removed, argument))
        inner++;
    return inner != NULL && *inner == NULL && unlinkat(directory, name, AT_REMOVEDIR) == 0;
}

static bool have_same_bytes(int one, int other)
{
    char first[CHUNK_BYTES], second[CHUNK_BYTES];
    ssize_t length;

    do {
        length = read(one, first, sizeof first);
        if (length < 0 || read(other, second, sizeof second) != length ||
            memcmp(first, second, (size_t) length) != 0)
            return false;
    } while (length > 0);
    return true;
}

static int open_regular(int directory, const char *name)
{
    struct stat info;

    if (fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) != 0 || !S_ISREG(info.st_mode))
        return -1;
    return openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
}

bool entry_is_same(int directory, const char *name, int other_directory, const char *other_name)
{
    char text[PATH_MAX], other_text[PATH_MAX];
    ssize_t length = readlinkat(directory, name, text, sizeof text);

    if (length >= 0)
        return readlinkat(other_directory, other_name, other_text, sizeof other_text) == length &&
               memcmp(text, other_text, (size_t) length) == 0;
    OWNED_FD int one = open_regular(directory, name);
    OWNED_FD int other = open_regular(other_directory, other_name);
    return one >= 0 && other >= 0 && have_same_bytes(one, other);
}

const char *entry_displaced_name(struct arena *arena, const char *name, const char *id)
{
    int room = NAME_MAX - (int) strlen(DISPLACED_INFIX) - (int) strlen(id);

    return arena_printf(arena, "%.*s" DISPLACED_INFIX "%s", room, name, id);
}
