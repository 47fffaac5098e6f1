/* SPDX-License-Identifier: MIT */
#include "faults/node/unfinished_mkfs.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/disk/disk_attributes.h"
#include "faults/disk/disk_identity.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

/* Nothing is discarded, which takes minutes. Neither program touches a device that is mounted. */
static enum status make_empty(const struct disk_mount *mount, const char *label, const char *device,
                              int64_t deadline_ns, struct error *err)
{
    const char *const xfs[] = {"mkfs.xfs", "-qfK", "-L", label, device, NULL};
    const char *const ext4[] = {"mkfs.ext4", "-qF", "-E", "nodiscard", "-L", label, device, NULL};

    return process_run(&(struct process_spec){.argv = strcmp(mount->type, "xfs") == 0 ? xfs : ext4,
                                              .timeout_ms = deadline_left_ms(deadline_ns)},
                       NULL, err);
}

/* Leaves the directory alone if the volume is not mounted on it, or another disk is. */
static enum status restore_owner(const struct disk_mount *mount, const struct old_file_system *old,
                                 struct error *err)
{
    OWNED_FD int fd = -1;
    enum status status = disk_open(mount->path, &fd, err);

    if (status != STATUS_OK || !old->uid.known || !old->gid.known || !old->mode.known ||
        disk_remount_has_other_disk(mount))
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    TRY(disk_attributes_restore(fd, mount->path, old->attributes, err));
    if (fchown(fd, (uid_t) old->uid.value, (gid_t) old->gid.value) != 0 ||
        fchmod(fd, (mode_t) old->mode.value) != 0 || fsync(fd) != 0)
        return error_system(err, "could not restore the owner of %s", mount->path);
    return STATUS_OK;
}

static bool has_lost_file_system(const struct disk_mount *mount, const struct old_file_system *old,
                                 const char *device)
{
    struct disk_identity identity;

    return device != NULL && old->uuid != NULL && old->uuid[0] != '\0' && mount->disk != NULL &&
           disk_identify(device, mount->type, &identity, NULL) == STATUS_OK &&
           strcmp(identity.uuid, old->uuid) != 0;
}

enum status unfinished_mkfs_undo(const struct fault_context *context,
                                 const struct disk_mount *mount, const struct old_file_system *old,
                                 struct error *err)
{
    TRY(disk_release(mount, context->deadline_ns, err));
    enum status status = disk_mount_again(mount, err);
    const char *device = disk_remount_source(context->arena, mount);
    if (status != STATUS_OK && has_lost_file_system(mount, old, device)) {
        TRY(make_empty(mount, old->label != NULL ? old->label : "", device, context->deadline_ns,
                       err));
        status = disk_mount_again(mount, err);
    }
    return status == STATUS_OK ? restore_owner(mount, old, err) : status;
}

enum status unfinished_mkfs_observe(const struct disk_mount *mount,
                                    const struct old_file_system *old,
                                    struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    TRY(disk_remount_observe(mount, ret_observation, err));
    if (ret_observation->effect != EFFECT_ABSENT)
        ret_observation->effect = EFFECT_PARTIAL;
    else if (has_lost_file_system(mount, old, disk_remount_source(arena, mount)))
        observation_set(ret_observation, EFFECT_ACTIVE, NULL, "%s is a new file system",
                        mount->path);
    return STATUS_OK;
}
