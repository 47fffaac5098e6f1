/* SPDX-License-Identifier: MIT */
/*
 * For LD_PRELOAD in PostgreSQL. While the data directory has a link named "hold" to a file, each
 * write to that file stops halfway, as when the kernel throttles the writer.
 */
#include <poll.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
    struct stat held, own;

    if (stat("hold", &held) == 0 && fstat(fd, &own) == 0 && held.st_ino == own.st_ino) {
        syscall(SYS_pwrite64, fd, buf, n / 2, offset);
        while (access("hold", F_OK) == 0)
            poll(NULL, 0, 10);
    }
    return syscall(SYS_pwrite64, fd, buf, n, offset);
}
