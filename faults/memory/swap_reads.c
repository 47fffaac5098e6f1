/* SPDX-License-Identifier: MIT */
#include "faults/memory/swap_reads.h"

#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "faults/disk/disk.h"
#include "faults/disk/disk_limits.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"

enum { DEVICE_SIZE = 32 };

/*
 * A swap file is hidden from a node with mounts of its own above the folder in which it is (a node
 * of the lab). It lies on one of those that are mounted on its way, and nobody here can say on
 * which: all of them are limited, and the effect shows whether it was the right one.
 */
static enum status add_hidden(const char *sysfs, const char *area, json_t *disks, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry *mounts = NULL;
    size_t count = 0;
    enum status status = mounts_read(arena, &mounts, &count, err);

    for (size_t i = 0; i < count; i++)
        if (path_is_within(area, mounts[i].point))
            disk_limits_add_disk(sysfs, mounts[i].device, disks);
    return status;
}

static enum status add_area(const char *sysfs, const char *area, json_t *disks, struct error *err)
{
    char device[DEVICE_SIZE];
    struct stat info;

    if (stat(area, &info) != 0)
        return add_hidden(sysfs, area, disks, err);
    dev_t number = S_ISBLK(info.st_mode) ? info.st_rdev : info.st_dev;
    snprintf(device, sizeof device, "%u:%u", major(number), minor(number));
    disk_limits_add_disk(sysfs, device, disks);
    return STATUS_OK;
}

enum status swap_reads_record(struct arena *arena, const char *group, const char *sysfs,
                              int64_t per_second, struct disk_limits *record, struct error *err)
{
    OWNED_JSON json_t *disks = json_object(); /* each disk once, however many areas it has */
    struct swap_area *areas = NULL;
    size_t count = swaps_read(arena, &areas);

    for (size_t i = 0; i < count; i++)
        TRY(add_area(sysfs != NULL ? sysfs : "/sys", areas[i].path, disks, err));
    if (json_object_size(disks) > 0)
        return disk_limits_record(arena, group, disks, (const int64_t[DISK_LIMITS]){per_second},
                                  record, err);
    error_set(err, STATUS_UNSUPPORTED,
              count > 0 ? "swap is not on a disk whose reads can be limited"
                        : "this node has no swap");
    error_hint(err, "Add a swap partition or a swap file on ext4 or XFS, or omit swap-reads.");
    return STATUS_UNSUPPORTED;
}
