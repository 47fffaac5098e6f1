/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"

enum { NAMES_MAX = 512 };

/* ---- which volume ---- */

static enum status no_such_volume(const struct fault_context *context, const char *name,
                                  struct error *err)
{
    OWNED_BUFFER struct buffer known = BUFFER(NAMES_MAX);

    for (size_t i = 0; i < context->volume_count; i++)
        buffer_printf(&known, "%s%s", i == 0 ? "" : ", ", context->volumes[i].name);
    error_set(err, STATUS_UNSUPPORTED, "node %s has no volume \"%s\" under test", context->node,
              name);
    if (context->volume_count > 0)
        error_hint(err, "Its volumes are: %s.", buffer_text(&known));
    else
        error_hint(err, "List it in the topology: volumes: { %s: /its/mount/point }.", name);
    return STATUS_UNSUPPORTED;
}

static enum status check_root(const struct fault_volume *volume, bool root_allowed,
                              struct error *err)
{
    struct stat info, root;

    if (stat(volume->path, &info) != 0 || stat("/", &root) != 0)
        return error_system(err, "could not stat volume %s (%s)", volume->name, volume->path);
    if (info.st_dev != root.st_dev || root_allowed)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "volume %s (%s) is on the root file system", volume->name,
              volume->path);
    error_hint(err, "Give PostgreSQL its own file system, or choose another volume.");
    return STATUS_UNSUPPORTED;
}

enum status disk_choose(const struct fault_context *context, const char *name, bool root_allowed,
                        const struct fault_volume **ret_volume, struct error *err)
{
    for (size_t i = 0; i < context->volume_count; i++) {
        const struct fault_volume *volume = &context->volumes[i];
        if (strcmp(volume->name, name) != 0)
            continue;
        TRY(check_root(volume, root_allowed, err));
        *ret_volume = volume;
        return STATUS_OK;
    }
    return no_such_volume(context, name, err);
}

/* ---- its mount ---- */

enum status disk_open(const char *point, int *ret_fd, struct error *err)
{
    OWNED_FD int fd = open(point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat info, around;

    if (fd < 0)
        return errno == ENOENT ? error_set(err, STATUS_NOT_FOUND, "%s does not exist", point)
                               : error_system(err, "could not open %s", point);
    if (fstat(fd, &info) != 0 || fstatat(fd, "..", &around, 0) != 0)
        return error_system(err, "could not stat %s", point);
    if (info.st_dev == around.st_dev)
        return error_set(err, STATUS_NOT_FOUND, "nothing is mounted on %s", point);
    *ret_fd = take_fd(&fd);
    return STATUS_OK;
}

enum status disk_shut_down(int fd, const char *point, struct error *err)
{
    uint32_t flags = DISK_NO_LOG_FLUSH;

    if (ioctl(fd, DISK_GOING_DOWN, &flags) != 0)
        return error_system(err, "could not shut down the file system of %s", point);
    return STATUS_OK;
}

enum status disk_find_mount(struct arena *arena, const char *path, struct mount_entry *ret_mount,
                            struct error *err)
{
    const struct mount_entry *best = NULL;
    struct mount_entry *mounts = NULL;
    char resolved[PATH_MAX];
    size_t count = 0;

    TRY(mounts_read(arena, &mounts, &count, err));
    /* what a dead file system does not answer is taken as it is called */
    if (realpath(path, resolved) == NULL)
        snprintf(resolved, sizeof resolved, "%s", path);
    for (size_t i = 0; i < count; i++)
        /* of several on one point the last one is on top */
        if (path_is_within(resolved, mounts[i].point) &&
            (best == NULL || strlen(mounts[i].point) >= strlen(best->point)))
            best = &mounts[i];
    if (best == NULL)
        return error_set(err, STATUS_NOT_FOUND, "no mounted file system contains %s", path);
    *ret_mount = *best;
    return STATUS_OK;
}

enum status disk_check_type(const struct fault_volume *volume, const char *const *types,
                            const char *what_cannot_be_done, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry mount;

    TRY(disk_find_mount(arena, volume->path, &mount, err));
    for (size_t i = 0; types[i] != NULL; i++)
        if (strcmp(mount.type, types[i]) == 0)
            return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "volume %s (%s) has the file system %s, which cannot be %s",
              volume->name, volume->path, mount.type, what_cannot_be_done);
    error_hint(err, "Use XFS or ext4.");
    return STATUS_UNSUPPORTED;
}

enum status disk_find_dependent(struct arena *arena, const struct mount_entry *mount,
                                const char **ret_point, struct error *err)
{
    struct mount_entry *mounts = NULL;
    size_t count = 0;
    enum status status = mounts_read(arena, &mounts, &count, err);

    *ret_point = NULL;
    for (size_t i = 0; i < count; i++)
        if (strcmp(mounts[i].point, mount->point) != 0 &&
            (path_is_within(mounts[i].point, mount->point) ||
             strcmp(mounts[i].device, mount->device) == 0))
            *ret_point = mounts[i].point;
    return status;
}

enum status disk_touches(const struct fault_context *context, const char *name, json_t *paths,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_volume *volume = NULL;
    struct mount_entry mount = {0};

    if (disk_choose(context, name, true, &volume, NULL) != STATUS_OK)
        return STATUS_OK; /* supported() says so */
    TRY(disk_find_mount(arena, volume->path, &mount, err));
    json_array_append_new(paths, json_string(mount.point));
    return STATUS_OK;
}
