/* SPDX-License-Identifier: MIT */
#include "faults/disk/nvme.h"

#include <glob.h>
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
 * Under native multipath, a drive's namespaces lie in the directory of its subsystem, beside a link
 * to each controller: virtual/nvme-subsystem/nvme-subsys0/{nvme0n1,nvme0}.
 */
struct subsystem_link {
    const char *subsystem, *target;
};

static size_t list_links(struct arena *arena, const char *sysfs, struct subsystem_link **ret_links)
{
    glob_t found = {0};
    struct stat info;
    size_t count = 0;

    if (glob(arena_printf(arena, "%s/devices/virtual/nvme-subsystem/*/nvme*",
                          path_resolved(arena, sysfs)),
             0, NULL, &found) != 0)
        return 0;
    *ret_links = arena_array(arena, found.gl_pathc, sizeof **ret_links);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];

        if (lstat(path, &info) == 0 && S_ISLNK(info.st_mode))
            (*ret_links)[count++] = (struct subsystem_link){
                arena_strndup(arena, path, (size_t) (path_base(path) - path - 1)),
                path_resolved(arena, path)};
    }
    globfree(&found);
    return count;
}

/* The other directory that can hold its namespaces; the controller's own if there is none. */
static const char *subsystem_of(struct arena *arena, const char *sysfs, const char *controller)
{
    struct subsystem_link *links = NULL;
    size_t count = list_links(arena, sysfs, &links);

    for (size_t i = 0; i < count; i++)
        if (path_is_within(links[i].target, controller))
            return links[i].subsystem;
    return controller;
}

/*
 * .../0000:00:1f.0/nvme/nvme0/nvme0n1 and, of a partition, /nvme0n1p1. What lies upon a disk
 * (LVM, RAID, encryption) and the controllers of NVMe over Fabrics are elsewhere, below "virtual".
 */
enum status nvme_find(struct arena *arena, const char *sysfs, const char *device,
                      const char **ret_controller, struct error *err)
{
    char folder[PATH_MAX] = "";
    struct subsystem_link *links = NULL;
    size_t count = list_links(arena, sysfs, &links), controllers = 0;
    const char *path = folder;

    if (!disk_device_directory(sysfs, device, folder))
        return error_system(err, "could not find block device %s in %s", device, sysfs);
    for (size_t i = 0; i < count; i++) {
        if (path_is_within(folder, links[i].subsystem)) {
            path = links[i].target;
            controllers++;
        }
    }
    const char *below = strstr(path, "/nvme/nvme");
    if (below == NULL || controllers > 1) {
        error_set(err, STATUS_UNSUPPORTED, "block device %s (%s) %s", device, path_base(folder),
                  controllers > 1 ? "has more than one NVMe controller"
                                  : "is not directly on an NVMe device on the PCI bus");
        error_hint(err, "Use disk.shutdown, which has the same effect on PostgreSQL.");
        return STATUS_UNSUPPORTED;
    }
    *ret_controller = arena_strndup(arena, path, (size_t) (below - path));
    return STATUS_OK;
}

bool nvme_has(const char *sysfs, const char *controller, const char *device)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char folder[PATH_MAX];

    return disk_device_directory(sysfs, device, folder) &&
           (path_is_within(folder, controller) ||
            path_is_within(folder, subsystem_of(arena, sysfs, controller)));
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
    /* The search follows the link from a subsystem to its controller. */
    const char *holder = find_holder(arena, subsystem_of(arena, sysfs, controller), 0);

    return holder != NULL ? holder : find_swap(arena, sysfs, controller);
}
