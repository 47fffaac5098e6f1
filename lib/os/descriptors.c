/* SPDX-License-Identifier: MIT */
#include "lib/os/descriptors.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/owned.h"

static void close_one(long fd, enum close_time when)
{
    if (when == CLOSE_ON_EXEC)
        fcntl((int) fd, F_SETFD, FD_CLOEXEC);
    else
        close((int) fd);
}

void descriptors_close(unsigned first, unsigned last, enum close_time when)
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
