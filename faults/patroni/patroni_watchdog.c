/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/base/owned.h"

enum { MISC_MAJOR = 10, WATCHDOG_MINOR = 130 };

static const char *link_target(struct arena *arena, const char *path)
{
    char target[PATH_MAX];
    ssize_t length = readlink(path, target, sizeof target);

    return length < 0 ? "" : arena_strndup(arena, target, (size_t) length);
}

/* /dev/watchdog has a fixed number; /dev/watchdogN has one that the kernel chose. */
static bool is_watchdog_device(struct arena *arena, dev_t device, const char *path)
{
    const char *subsystem = link_target(
        arena, arena_printf(arena, "/sys/dev/char/%u:%u/subsystem", major(device), minor(device)));
    const char *last = strrchr(subsystem, '/');

    return device == makedev(MISC_MAJOR, WATCHDOG_MINOR) ||
           (last != NULL && strcmp(last, "/watchdog") == 0) ||
           strncmp(path, "/dev/watchdog", strlen("/dev/watchdog")) == 0;
}

/* Patroni opens its watchdog with O_WRONLY alone; a log that is a named pipe is appended to. */
static bool is_opened_as_watchdog(struct arena *arena, pid_t pid, long fd)
{
    OWNED_FILE FILE *info = fopen(arena_printf(arena, "/proc/%d/fdinfo/%ld", pid, fd), "re");
    char line[64];

    while (info != NULL && fgets(line, sizeof line, info) != NULL)
        if (strncmp(line, "flags:", strlen("flags:")) == 0)
            return (strtol(line + strlen("flags:"), NULL, 8) & (O_ACCMODE | O_APPEND)) == O_WRONLY;
    return false;
}

static enum status examine(struct arena *arena, pid_t pid, long fd, const char **ret_device,
                           struct error *err)
{
    const char *link = arena_printf(arena, "/proc/%d/fd/%ld", pid, fd);
    const char *path = link_target(arena, link);
    struct statx info;

    /* without DONT_SYNC a file on a hung network file system would block */
    if (statx(AT_FDCWD, link, AT_STATX_DONT_SYNC, STATX_TYPE, &info) != 0)
        return errno == EACCES || errno == EPERM ? error_system(err, "could not read %s", link)
                                                 : STATUS_OK;
    dev_t device = makedev(info.stx_rdev_major, info.stx_rdev_minor);
    if ((S_ISCHR(info.stx_mode) && is_watchdog_device(arena, device, path)) ||
        (S_ISFIFO(info.stx_mode) && path[0] == '/' && is_opened_as_watchdog(arena, pid, fd)))
        *ret_device = path;
    return STATUS_OK;
}

enum status patroni_watchdog_of(struct arena *arena, pid_t pid, const char **ret_device,
                                struct error *err)
{
    OWNED_DIR DIR *descriptors = opendir(arena_printf(arena, "/proc/%d/fd", pid));
    enum status status = STATUS_OK;
    const char *device = NULL;

    if (descriptors == NULL)
        return error_system(err, "could not read the file descriptors of process %d", pid);
    for (const struct dirent *entry;
         status == STATUS_OK && device == NULL && (entry = readdir(descriptors)) != NULL;) {
        long fd = strtol(entry->d_name, NULL, 10);
        if (fd > STDERR_FILENO)
            status = examine(arena, pid, fd, &device, err);
    }
    if (status == STATUS_OK)
        *ret_device = device;
    return status;
}
