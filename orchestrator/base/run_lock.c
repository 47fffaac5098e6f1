/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/run_lock.h"

#include <fcntl.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/utsname.h>

#include "lib/base/owned.h"

/* Another user must not be able to declare a run dead. */
static bool make_private(char *path)
{
    struct stat info;

    for (char *slash = path; (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700);
    }
    mkdir(path, 0700);
    return lstat(path, &info) == 0 && S_ISDIR(info.st_mode) && info.st_uid == geteuid() &&
           (info.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

const char *run_lock_directory(struct arena *arena)
{
    const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
    char *directories[] = {
        state != NULL && state[0] == '/' ? arena_printf(arena, "%s/ordeal", state) : NULL,
        home != NULL && home[0] == '/' ? arena_printf(arena, "%s/.local/state/ordeal", home) : NULL,
        arena_printf(arena, "/tmp/ordeal-state-%u", (unsigned) geteuid())};

    for (size_t i = 0; i < countof(directories); i++)
        if (directories[i] != NULL && make_private(directories[i]))
            return directories[i];
    return NULL;
}

/* "" if there is none. Hosts may share a home directory. */
static const char *path_of(struct arena *arena, const char *run)
{
    const char *directory = run_lock_directory(arena);
    struct utsname host;

    if (directory == NULL || strchr(run, '/') != NULL || uname(&host) != 0)
        return "";
    return arena_printf(arena, "%s/%s@%s", directory, run, host.nodename);
}

int run_lock_take(const char *run)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = open(path_of(arena, run), O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd >= 0 && flock(fd, LOCK_EX) == 0)
        return take_fd(&fd);
    run_lock_remove(run);
    return -1;
}

enum run_lock_state run_lock_state(const char *run)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = open(path_of(arena, run), O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return RUN_LOCK_UNKNOWN;
    return flock(fd, LOCK_SH | LOCK_NB) == 0 ? RUN_LOCK_DEAD : RUN_LOCK_ALIVE;
}

void run_lock_remove(const char *run)
{
    OWNED_ARENA struct arena *arena = arena_new();

    unlink(path_of(arena, run));
}
