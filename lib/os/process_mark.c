/* SPDX-License-Identifier: MIT */
#include "lib/os/process_mark.h"

#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/kernel/proc.h"
#include "lib/os/process.h"

enum { ENVIRONMENT_MAX = 256 * 1024 };

static bool is_marked(pid_t pid, const char *mark)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd =
        open(arena_printf(arena, "/proc/%d/environ", (int) pid), O_RDONLY | O_CLOEXEC);
    char *text = arena_alloc(arena, ENVIRONMENT_MAX);
    ssize_t length = 0, got = 0;

    while (fd >= 0 && length < ENVIRONMENT_MAX &&
           (got = read(fd, text + length, (size_t) (ENVIRONMENT_MAX - length))) > 0)
        length += got;
    return length > 0 && memmem(text, (size_t) length, mark, strlen(mark) + 1) != NULL;
}

size_t process_kill_marked(const char *mark)
{
    OWNED_DIR DIR *proc = proc_open();
    struct process_id id;
    size_t count = 0;

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        count += process_identify(pid, &id, NULL) == STATUS_OK && is_marked(pid, mark) &&
                 process_signal(id, SIGKILL, NULL) == STATUS_OK;
    return count;
}
