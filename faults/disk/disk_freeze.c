/* SPDX-License-Identifier: MIT */
/*
 * disk.freeze: a volume hangs. Whoever writes to it waits in the kernel and goes on later; reading
 * is answered.
 *
 * Nobody who waits there can be killed before the volume is thawed, so nothing of ours may write to
 * it meanwhile: inject and undo only open its folder for reading, and the look (disk_health.h) is
 * taken by a child that may hang.
 */
#include <errno.h>
#include <linux/capability.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include "faults/common/needs.h"
#include "faults/disk/disk.h"
#include "faults/disk/disk_health.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"

PARAMS(DISK_PARAM_VOLUME);

/* ---- supported and prepare ---- */

RECORD(REQUIRED(TEXT, volume), REQUIRED(TEXT, path, .prefix = "/", UNDO_NEEDS));

static const char *const types[] = {"xfs", "ext4", "ext3", "btrfs", "f2fs", NULL};

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    const struct fault_volume *volume = NULL;

    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return disk_check_type(volume, types, "frozen", err);
}

/* The volume of the parameters is the mount that holds it: a freeze takes all of that. */
static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_volume *volume = NULL;
    struct disk_state state;
    struct mount_entry mount;

    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(disk_find_mount(context->arena, volume->path, &mount, err));
    TRY(disk_look(mount.point, &state, err));
    /* what a backup has frozen would be thawed by our undo */
    if (state.health != DISK_ANSWERS)
        return error_set(err, STATUS_REFUSED, "volume %s (%s) %s even before the fault",
                         volume->name, mount.point, disk_health_text(state.health));
    *record = (struct undo_record){.volume = volume->name, .path = mount.point};
    return STATUS_OK;
}

/* ---- inject and undo ---- */

/* FIFREEZE returns when the writes in progress have ended and dirty pages are on the disk. */
static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    OWNED_FD int fd = -1;

    (void) context;
    TRY(disk_open(record->path, &fd, err));
    if (ioctl(fd, FIFREEZE, 0) != 0)
        return error_system(err, "could not freeze %s", record->path);
    KILL_POINT("inside-inject");
    return STATUS_OK;
}

/* EINVAL: it is not frozen. A volume that is not there any more took its freeze along. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    const char *path = record->path;
    OWNED_FD int fd = -1;
    enum status status = disk_open(path, &fd, err);

    (void) context;
    if (status == STATUS_OK && ioctl(fd, FITHAW, 0) != 0 && errno != EINVAL)
        status = error_system(err, "could not thaw %s", path);
    KILL_POINT("inside-undo");
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- observe ---- */

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const char *path = record->path, *volume = record->volume;
    struct disk_state state;

    (void) context;
    TRY(disk_look(path, &state, err));
    json_t *numbers = json_pack("{s:I}", "hung_ms", (json_int_t) state.hung_ms);
    if (state.health == DISK_HANGS)
        observation_set(ret_observation, EFFECT_ACTIVE, numbers,
                        "a write to volume %s has been blocked in the kernel for %lld ms", volume,
                        (long long) state.hung_ms);
    else
        observation_set(ret_observation, EFFECT_ABSENT, numbers, "volume %s (%s) %s", volume, path,
                        disk_health_text(state.health));
    return STATUS_OK;
}

static enum fault_failure failure(const struct fault_params *params)
{
    (void) params;
    return FAILURE_HANG;
}

DISK_TOUCHES

const struct fault fault_disk_freeze = {
    .abi = FAULT_ABI,
    .name = "disk.freeze",
    .summary = "freeze a volume: writes block in the kernel, reads still succeed",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .loses = "nothing directly; blocked writes resume after the fault, including those of a former "
             "primary",
    .excludes = "disk",
    FAULT_TABLES,
    .example = {.target = "n3", .hold_ms = 3000},
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .failure = failure,
    .variants = FAULT_VARIANTS({"database", ""}),
};
