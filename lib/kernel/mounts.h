/* SPDX-License-Identifier: MIT */
/* The mount table of this process, and the swap areas of the host. */
#ifndef ORDEAL_LIB_KERNEL_MOUNTS_H
#define ORDEAL_LIB_KERNEL_MOUNTS_H

#include <sys/types.h>

#include "lib/base/arena.h"

/* One line of proc(5)'s mountinfo. */
struct mount_entry {
    const char *device, *root; /* "259:1"; which directory of the file system it shows */
    const char *point, *source, *type;
    const char *options, *super; /* of the mount, and of the file system behind it */
};

/* All mounts, in the order of mounting. */
enum status mounts_read(struct arena *arena, struct mount_entry **ret_mounts, size_t *ret_count,
                        struct error *err);
/* The same as another process sees them. */
enum status mounts_of(struct arena *arena, pid_t pid, struct mount_entry **ret_mounts,
                      size_t *ret_count, struct error *err);

/* One line of /proc/swaps. */
struct swap_area {
    const char *path, *type, *size_kib, *priority;
};

/* Returns their number, which is 0 if the kernel does not support swap. */
size_t swaps_read(struct arena *arena, struct swap_area **ret_areas);

#endif
