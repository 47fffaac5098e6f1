/* SPDX-License-Identifier: MIT */
/*
 * A file without a name on any disk. ssh closes inherited descriptors, so it and its children open
 * the file through this process's entry in /proc, which only the same user may do.
 */
#ifndef ORDEAL_TOPOLOGIES_SSH_MEMORY_FILE_H
#define ORDEAL_TOPOLOGIES_SSH_MEMORY_FILE_H

#include "lib/base/arena.h"

struct memory_file {
    int fd; /* the arena closes it */
    const char *path;
};

enum status memory_file_new(struct arena *arena, const char *text,
                            const struct memory_file **ret_file, struct error *err);

#endif
