/* SPDX-License-Identifier: MIT */
#include "lib/os/own_process.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

void own_signals_reset(void)
{
    sigset_t none;

    for (int number = 1; number < NSIG; number++)
        if (number != SIGKILL && number != SIGSTOP)
            signal(number, SIG_DFL);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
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
