/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/swap.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/swap.h>
#include <unistd.h>

#include "lib/base/owned.h"

/* The first page of a swap area, include/linux/swap.h: union swap_header. */
enum { BOOT_SIZE = 1024, VERSION = 1, PAGE_MAX = 65536 };
static const char magic[] = "SWAPSPACE2";

struct swap_info {
    uint32_t version, last_page, bad_pages;
};

static enum status write_header(int fd, int64_t bytes, const char *path, struct error *err)
{
    char page[PAGE_MAX] = "";
    size_t page_size = (size_t) sysconf(_SC_PAGESIZE), length = sizeof magic - 1;
    struct swap_info info = {.version = VERSION,
                             .last_page = (uint32_t) (bytes / (int64_t) page_size - 1)};

    memcpy(page + BOOT_SIZE, &info, sizeof info);
    memcpy(page + page_size - length, magic, length);
    if (pwrite(fd, page, page_size, 0) != (ssize_t) page_size || fsync(fd) != 0)
        return error_system(err, "could not write to %s", path);
    return STATUS_OK;
}

/* The kernel writes to the blocks and not through the file system, so all of them must be there. */
static enum status make_file(const char *path, int64_t bytes, struct error *err)
{
    OWNED_FD int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0 || fallocate(fd, 0, 0, bytes) < 0)
        return error_system(err, "could not create %s", path);
    return write_header(fd, bytes, path, err);
}

enum status swap_start(const char *path, int64_t bytes, struct error *err)
{
    enum status status = make_file(path, bytes, err);

    if (status == STATUS_OK && swapon(path, 0) < 0)
        status = error_system(err, "could not enable swap file %s", path);
    if (status != STATUS_OK)
        unlink(path);
    return status;
}

enum status swap_end(const char *folder, struct error *err)
{
    char line[4096], path[2048];
    size_t length = strlen(folder);
    OWNED_FILE FILE *areas = fopen("/proc/swaps", "re");

    while (areas != NULL && fgets(line, sizeof line, areas) != NULL) {
        if (sscanf(line, "%2047s", path) != 1 || strncmp(path, folder, length) != 0 ||
            path[length] != '/')
            continue;
        if (swapoff(path) < 0 && errno != EINVAL) /* EINVAL: somebody else was faster */
            return error_system(err, "could not disable swap file %s", path);
    }
    return STATUS_OK;
}
