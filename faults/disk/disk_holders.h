/* SPDX-License-Identifier: MIT */
/* The processes that keep a volume from being unmounted and mounted again. */
#ifndef ORDEAL_FAULTS_DISK_HOLDERS_H
#define ORDEAL_FAULTS_DISK_HOLDERS_H

#include "faults/disk/disk.h"

/* Has it a file or a directory below `point` open or mapped? Works on a failed file system. */
bool disk_is_held_by(pid_t pid, const char *point);
/* All such processes, as "tail (pid 7) holds /data/log, ..."; NULL if there is none. */
const char *disk_holders(struct arena *arena, const char *point);
/* The same for those that would outlive a failure of the volume. Takes up to two seconds. */
const char *disk_lasting_holders(const struct fault_context *context,
                                 const struct mount_entry *mount);

#endif
