/* SPDX-License-Identifier: MIT */
/*
 * The block device of a volume by what stays of it. A disk that is found on the bus again, or in
 * another boot, may have another name, and its old name may be another disk's by then.
 *
 * `sysfs` is "/sys", or the folder of a test; `device` is a number, "259:1".
 */
#ifndef ORDEAL_FAULTS_DISK_DEVICE_H
#define ORDEAL_FAULTS_DISK_DEVICE_H

#include <jansson.h>
#include <limits.h>

#include "faults/tables.h"
#include "lib/base/arena.h"

/* The directory of a device under "devices"; a partition's is inside that of its disk. */
bool disk_device_directory(const char *sysfs, const char *device, char folder[PATH_MAX]);
/* For example, `by` "wwid" it `is` "eui.1234". Partition 0 is the whole disk. */
STRUCT(disk_mark, REQUIRED(TEXT, by, UNDO_NEEDS), REQUIRED(TEXT, is, UNDO_NEEDS),
       REQUIRED(BITS(31), partition, UNDO_NEEDS));

/* NULL when the device has no lasting identifier. */
const struct disk_mark *disk_device_mark(struct arena *arena, const char *sysfs,
                                         const char *device);
/* Its path in /dev now; NULL: it is not there, or a second disk has the same mark. */
const char *disk_device_find(struct arena *arena, const char *sysfs, const struct disk_mark *mark);
/*
 * Does the kernel have that device? The number of one that was taken away is nobody else's for as
 * long as its file system is mounted, which may answer from memory all that time.
 */
bool disk_device_exists(const char *sysfs, const char *device);

/* Such as /dev/nvme0n1 or /dev/sdb2, which the kernel hands out in the order of detection. */
bool disk_name_can_change(const char *name);
/*
 * The paths by which udev knows the block device of that path, in any boot: an array with the one
 * in /dev/disk/by-uuid first, then those in by-id. NULL when it has none. The device is not read.
 */
json_t *disk_device_links(const char *path);
json_t *disk_number_links(const char *sysfs, const char *device); /* the same by number */

#endif
