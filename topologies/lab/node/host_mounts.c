/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/host_mounts.h"

#include <errno.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/mount.h>

#include "faults/disk/disk.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"

static bool comes_and_goes(const char *point)
{
    static const char *const folders[] = {"/tmp", "/var/tmp", "/media", "/mnt", "/run"};

    for (size_t i = 0; i < countof(folders); i++)
        if (strcmp(point, folders[i]) != 0 && path_is_within(point, folders[i]))
            return true;
    return false;
}

static bool is_needed(const char *point, const char *const *needed)
{
    for (; *needed != NULL; needed++)
        if (path_is_within(*needed, point))
            return true;
    return false;
}

enum status host_mounts_drop(const char *const *needed, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry *mounts = NULL;
    size_t count = 0;
    enum status status = mounts_read(arena, &mounts, &count, err);

    while (status == STATUS_OK && count-- > 0) { /* what is on top goes first */
        const char *point = mounts[count].point;
        if (!comes_and_goes(point) || is_needed(point, needed))
            continue;
        if (umount2(point, MNT_DETACH) < 0 && errno != EINVAL && errno != ENOENT) /* gone by now */
            status = error_system(err, "could not detach host mount %s from the lab", point);
    }
    return status;
}
