/* SPDX-License-Identifier: MIT */
/*
 * How fast a control group may use disks: limits of its reads and writes in a second.
 *
 * The kernel counts what it does for a process that waits: reads, and writes that are synced. What
 * was only written to the page cache is, on version 1, written back for nobody's account.
 */
#ifndef ORDEAL_FAULTS_DISK_LIMITS_H
#define ORDEAL_FAULTS_DISK_LIMITS_H

#include <jansson.h>
#include <stdint.h>

#include "faults/common/group_settings.h"
#include "lib/base/error.h"

enum disk_limit {
    DISK_READS, /* operations */
    DISK_WRITES,
    DISK_READ_BYTES,
    DISK_WRITE_BYTES,
    DISK_LIMITS
};

/* `limit` is an enum disk_limit, and `before` is its counter at the time of the record. */
STRUCT(disk_setting, EMBEDDED(group_setting, line, UNDO_NEEDS),
       REQUIRED(BITS(2), limit, UNDO_NEEDS), REQUIRED(TEXT, disk, UNDO_NEEDS),
       REQUIRED(BITS(63), per_second, UNDO_NEEDS), REQUIRED(BITS(62), before));

STRUCT(disk_limits, REQUIRED(TEXT, controller), REQUIRED(TEXT, group, .filled = true, UNDO_NEEDS),
       REQUIRED(ARRAY(disk_setting), settings, .filled = true, UNDO_PART), REQUIRED(NS, since_ns));

/*
 * Add the disk of a device, "259:1", to the keys of `disks`: partitions have no queue of their own.
 * Nothing is added when the kernel knows no such disk. `sysfs` is "/sys", or a test's.
 */
void disk_limits_add_disk(const char *sysfs, const char *device, json_t *disks);
/*
 * Changes nothing. `group` is that of the controller "blkio"; `per_second` 0: as many as before. A
 * limit that is tighter already stays.
 */
enum status disk_limits_record(struct arena *arena, const char *group, const json_t *disks,
                               const int64_t per_second[DISK_LIMITS], struct disk_limits *record,
                               struct error *err);
enum status disk_limits_apply(const struct disk_limits *record, struct error *err);
/*
 * Restores only the limits that are still in force. After a boot there are none, and a number may
 * be another disk's, or no disk's. Skips what is damaged.
 */
enum status disk_limits_restore(const struct disk_limits *record, struct error *err);
/*
 * How much a limit was felt: what a disk did for the group since the record, and what it might have
 * done. Of several disks that which did most. A group that waits for it all the time comes to as
 * much as it may have; one for which it is not the right disk, to nothing.
 */
struct disk_use {
    int64_t done, allowed, elapsed_ms;
};
enum status disk_limits_use(const struct disk_limits *record, enum disk_limit limit,
                            struct disk_use *ret_use, struct error *err);
/* The group had to wait for the disk for at least half of the time. */
bool disk_use_is_throttled(const struct disk_use *use);
/* Adds its settings to what was seen of others. */
enum status disk_limits_observe(const struct disk_limits *record, struct group_settings_seen *seen,
                                struct error *err);

#endif
