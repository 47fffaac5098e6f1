/* SPDX-License-Identifier: MIT */
/*
 * Which file system is on a device: a device keeps its name when it is formatted, and what is on it
 * then has another UUID. Read from the superblock, so that no program is needed for it.
 */
#ifndef ORDEAL_FAULTS_DISK_IDENTITY_H
#define ORDEAL_FAULTS_DISK_IDENTITY_H

#include "lib/base/error.h"

enum { DISK_UUID_SIZE = 37 };

struct disk_identity {
    char uuid[DISK_UUID_SIZE]; /* as /dev/disk/by-uuid has it; "": none of that type is there */
};

/* `type`: "xfs" or "ext4". */
enum status disk_identify(const char *device, const char *type, struct disk_identity *ret_identity,
                          struct error *err);

#endif
