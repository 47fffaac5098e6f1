/* SPDX-License-Identifier: MIT */
#include "lib/kernel/proc.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/file.h"

enum { PATH_SIZE = 64 };

DIR *proc_open(void)
{
    return opendir("/proc");
}

pid_t proc_next(DIR *proc)
{
    errno = 0;
    for (const struct dirent *entry; proc != NULL && (entry = readdir(proc)) != NULL;)
        if (isdigit((unsigned char) entry->d_name[0]))
            return (pid_t) strtol(entry->d_name, NULL, 10);
    return 0;
}

static void path_of(pid_t pid, const char *name, char path[PATH_SIZE])
{
    if (pid == PROC_SELF)
        snprintf(path, PATH_SIZE, "/proc/self/%s", name);
    else
        snprintf(path, PATH_SIZE, "/proc/%d/%s", (int) pid, name);
}

ssize_t proc_read(pid_t pid, const char *name, char *text, size_t size)
{
    char path[PATH_SIZE];

    path_of(pid, name, path);
    return file_read_text(path, text, size);
}

bool proc_link(pid_t pid, const char *name, char target[PATH_MAX])
{
    char path[PATH_SIZE];

    path_of(pid, name, path);
    ssize_t length = readlink(path, target, PATH_MAX - 1);
    target[length > 0 ? length : 0] = '\0';
    return length >= 0;
}

/* "PID (NAME) STATE PARENT ...", with the start in field 22. NAME may contain ' ' and ')'. */
bool proc_stat(pid_t pid, struct proc_stat *ret_stat)
{
    struct proc_stat found = {.pid = pid};
    char text[1024];

    proc_read(pid, "stat", text, sizeof text);
    const char *before = strchr(text, '('), *after = strrchr(text, ')');
    if (before == NULL || after == NULL ||
        sscanf(after + 1,
               " %c %d %*d %*d %*d %*d %u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d"
               " %" SCNu64,
               &found.state, &found.parent, &found.flags, &found.start_ticks) != 4)
        return false;
    snprintf(found.name, sizeof found.name, "%.*s", (int) (after - before - 1), before + 1);
    *ret_stat = found;
    return true;
}
