/* SPDX-License-Identifier: MIT */
#include "faults/disk/nvme.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "faults/disk/disk_device.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/kernel/mounts.h"

enum { HOLDER_DEPTH = 5 };

/*
 * .../0000:00:1f.0/nvme/nvme0/nvme0n1 and, of a partition, /nvme0n1p1. What lies upon a disk
 * (LVM, RAID, encryption) and disks with several controllers are elsewhere, below "virtual".
 */
enum status nvme_find(struct arena *arena, const char *sysfs, const char *device,
                      const char **ret_controller, struct error *err)
{
    char folder[PATH_MAX] = "";

    if (!disk_device_directory(sysfs, device, folder))
        return error_system(err, "could not find block device %s in %s", device, sysfs);
    const char *name = strrchr(folder, '/');
    const char *below = strstr(folder, "/nvme/nvme");
    if (below == NULL || name == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "block device %s (%s) is not directly on an NVMe device",
                  device, name == NULL ? "?" : name + 1);
        error_hint(err, "Use disk.shutdown, which has the same effect on PostgreSQL.");
        return STATUS_UNSUPPORTED;
    }
    *ret_controller = arena_strndup(arena, folder, (size_t) (below - folder));
    return STATUS_OK;
}

bool nvme_has(const char *sysfs, const char *controller, const char *device)
{
    char folder[PATH_MAX];

    return disk_device_directory(sysfs, device, folder) && path_is_within(folder, controller);
}

/* Folders "holders" of the disk and its partitions: nvme/nvme0/nvme0n1/nvme0n1p1/holders. */
static const char *find_holder(struct arena *arena, const char *folder, int depth)
{
    OWNED_DIR DIR *listing = depth > HOLDER_DEPTH ? NULL : opendir(folder);
    const struct dirent *entry;
    const char *found = NULL;

    while (found == NULL && listing != NULL && (entry = readdir(listing)) != NULL) {
        if (entry->d_name[0] == '.')
            continue;
        if (strcmp(strrchr(folder, '/'), "/holders") == 0)
            return arena_strdup(arena, entry->d_name);
        if (strncmp(entry->d_name, "nvme", 4) == 0 || strcmp(entry->d_name, "holders") == 0)
            found =
                find_holder(arena, arena_printf(arena, "%s/%s", folder, entry->d_name), depth + 1);
    }
    return found;
}

static const char *find_swap(struct arena *arena, const char *sysfs, const char *controller)
{
    struct swap_area *areas = NULL;
    size_t count = swaps_read(arena, &areas);
    char device[32];
    struct stat info;

    for (size_t i = 0; i < count; i++) {
        if (stat(areas[i].path, &info) != 0 || !S_ISBLK(info.st_mode))
            continue;
        snprintf(device, sizeof device, "%u:%u", major(info.st_rdev), minor(info.st_rdev));
        if (nvme_has(sysfs, controller, device))
            return arena_printf(arena, "swap on %s", areas[i].path);
    }
    return NULL;
}

const char *nvme_user(struct arena *arena, const char *sysfs, const char *controller)
{
    const char *holder = find_holder(arena, controller, 0);

    return holder != NULL ? holder : find_swap(arena, sysfs, controller);
}
