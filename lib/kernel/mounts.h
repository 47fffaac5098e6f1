/* SPDX-License-Identifier: MIT */
/* The mount table of this process. */
#ifndef ORDEAL_LIB_KERNEL_MOUNTS_H
#define ORDEAL_LIB_KERNEL_MOUNTS_H

#include "lib/base/arena.h"

/* One line of proc(5)'s mountinfo. */
struct disk_mount {
    const char *device, *root; /* "259:1"; which directory of the file system it shows */
    const char *point, *source, *type;
    const char *options, *super; /* of the mount, and of the file system behind it */
};

/* All mounts, in the order of mounting. */
MUST_CHECK enum status disk_read_mounts(struct arena *arena, struct disk_mount **ret_mounts,
                                        size_t *ret_count, struct error *err);
/* Decodes a path of mountinfo or /proc/swaps in place: "\040" is a space. */
const char *disk_unescape(char *text);

#endif
