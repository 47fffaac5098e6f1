/* SPDX-License-Identifier: MIT */
#include "lib/os/own_process.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/owned.h"

void own_signals_reset(void)
{
    sigset_t none;

    for (int number = 1; number < NSIG; number++)
        if (number != SIGKILL && number != SIGSTOP)
            signal(number, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

static void close_one(long fd, enum close_time when)
{
    if (when == CLOSE_ON_EXEC)
        fcntl((int) fd, F_SETFD, FD_CLOEXEC);
    else
        close((int) fd);
}

void own_descriptors_close(unsigned first, unsigned last, enum close_time when)
{
    if (syscall(SYS_close_range, first, last, (unsigned) when) == 0)
        return;
    OWNED_DIR DIR *entries = opendir("/proc/self/fd");
    if (entries == NULL) {
        /* No /proc, or no free descriptor. This is slow, as the limit can be in the millions. */
        for (long fd = first, limit = sysconf(_SC_OPEN_MAX); fd <= last && fd < limit; fd++)
            close_one(fd, when);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        long fd = strtol(entry->d_name, NULL, 10);

        if (entry->d_name[0] != '.' && fd >= first && fd <= last && fd != dirfd(entries))
            close_one(fd, when);
    }
}

bool own_oom_score_set(int score)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    char text[16];
    int length = snprintf(text, sizeof text, "%d", score);
    bool done = fd >= 0 && write(fd, text, (size_t) length) == length;

    if (fd >= 0)
        close(fd); /* leaves errno alone as long as it succeeds */
    return done;
}

enum status own_program_beside(char *path, size_t size, const char *name, struct error *err)
{
    ssize_t length = readlink("/proc/self/exe", path, size - 1);

    if (length < 0)
        return error_system(err, "could not find the path of this executable");
    path[length] = '\0';
    char *slash = strrchr(path, '/');
    if (slash == NULL || (size_t) (slash + 1 - path) + strlen(name) >= size)
        return error_set(err, STATUS_INVALID, "the path of this executable is too long");
    memcpy(slash + 1, name, strlen(name) + 1);
    return STATUS_OK;
}
