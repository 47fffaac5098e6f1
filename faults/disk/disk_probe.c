/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "faults/disk/disk_device.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"

enum { BLOCK_BYTES = 4096 };

const char *disk_operation_name(enum disk_operation operation)
{
    static const char *const names[] = {
        [DISK_READ] = "reads", [DISK_WRITE] = "writes", [DISK_FLUSH] = "flushes"};

    return names[operation];
}

bool disk_operation_chosen(const char *chosen, enum disk_operation operation)
{
    return strcmp(chosen, "all") == 0 || strcmp(chosen, disk_operation_name(operation)) == 0;
}

bool disk_takes_flushes(const char *device)
{
    char path[PATH_MAX], mode[32];

    snprintf(path, sizeof path, "/sys/dev/block/%s/queue/write_cache", device);
    return file_read_text(path, mode, sizeof mode) > 0 && strcmp(mode, "write back\n") == 0;
}

/* Read-only, because udev probes a device again when a writer closes it. */
static int open_device(const char *device)
{
    char folder[PATH_MAX], path[PATH_MAX];

    if (!disk_device_directory("/sys", device, folder))
        return -1;
    snprintf(path, sizeof path, "/dev%s", strrchr(folder, '/'));
    return open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
}

int disk_probe(const char *device, const char *path, enum disk_operation operation,
               int64_t *ret_latency_ns)
{
    alignas(BLOCK_BYTES) char block[BLOCK_BYTES] = {0};
    OWNED_FD int fd = operation == DISK_WRITE
                          ? open(path, O_TMPFILE | O_WRONLY | O_DIRECT | O_CLOEXEC, 0600)
                          : open_device(device);

    if (fd < 0)
        return errno;
    int64_t start_ns = clock_boot_ns();
    ssize_t result = operation == DISK_READ    ? pread(fd, block, sizeof block, 0)
                     : operation == DISK_WRITE ? pwrite(fd, block, sizeof block, 0)
                                               : fdatasync(fd);
    int problem = result < 0 ? errno : 0;
    *ret_latency_ns = clock_boot_ns() - start_ns;
    return problem;
}
