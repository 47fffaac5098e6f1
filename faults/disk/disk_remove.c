/* SPDX-License-Identifier: MIT */
/*
 * disk.remove: the NVMe controller below a volume is taken off the PCI bus, as if somebody had
 * pulled the disk, and found again by a new search of the bus.
 *
 * Everything on that controller goes, so it must hold nothing but the volume. What comes back may
 * have another name: the disk is found by its wwid.
 */
#include <fcntl.h>
#include <linux/capability.h>
#include <string.h>

#include "faults/common/needs.h"
#include "faults/disk/disk_remount.h"
#include "faults/disk/nvme.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"

enum { POLL_MS = 20 };

PARAMS(DISK_PARAM_VOLUME);

/* ---- supported and prepare ---- */

RECORD(EMBEDDED(disk_mount, mount, UNDO_NEEDS), REQUIRED(TEXT, controller, .prefix = "/"));

static enum status check_alone(struct arena *arena, const char *sysfs, const char *controller,
                               const struct mount_entry *own, struct error *err)
{
    const char *other = nvme_user(arena, sysfs, controller);
    struct mount_entry *mounts = NULL;
    size_t count = 0;

    TRY(mounts_read(arena, &mounts, &count, err));
    for (size_t i = 0; i < count && other == NULL; i++)
        if (strcmp(mounts[i].device, own->device) != 0 &&
            nvme_has(sysfs, controller, mounts[i].device))
            other = mounts[i].point;
    if (other == NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the controller of %s also serves %s", own->point, other);
    error_hint(err, "Use disk.shutdown, or give PostgreSQL its own NVMe device.");
    return STATUS_UNSUPPORTED;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const char *sysfs = context->sysfs != NULL ? context->sysfs : "/sys";
    const struct fault_volume *volume = NULL;
    struct mount_entry mount;

    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(disk_find_mount(context->arena, volume->path, &mount, err));
    TRY(nvme_find(context->arena, sysfs, mount.device, &record->controller, err));
    TRY(check_alone(context->arena, sysfs, record->controller, &mount, err));
    TRY(disk_remount_record(context, volume, &record->mount, err));
    return disk_remount_check_mark(&record->mount, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* ---- the bus ---- */

static enum status trigger(const char *folder, const char *file, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", folder, file);
    OWNED_FD int fd = open(path, O_WRONLY | O_CLOEXEC);

    if (fd < 0 || write(fd, "1", 1) != 1)
        return error_system(err, "could not write to %s", path);
    return STATUS_OK;
}

static enum status inject(const struct fault_context *, const struct undo_record *record,
                          struct error *err)
{
    TRY(disk_remount_check_mark(&record->mount, err));
    TRY(trigger(record->controller, "remove", err));
    KILL_POINT("inside-inject");
    return STATUS_OK;
}

/* Until the disk is there again, under whatever name. */
static enum status search_bus(const struct undo_record *record, int64_t deadline_ns,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (disk_remount_source(arena, &record->mount) != NULL)
        return STATUS_OK;
    TRY(trigger(arena_printf(arena, "%s/bus/pci", record->mount.sysfs), "rescan", err));
    while (disk_remount_source(arena, &record->mount) == NULL)
        if (!wait_more(deadline_ns, POLL_MS))
            return error_set(err, STATUS_TIMEOUT, "NVMe controller %s did not reappear on the bus",
                             record->mount.disk->is);
    return STATUS_OK;
}

/* The dead mount goes first: as long as it holds the old device, the name of that is taken. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    TRY(disk_release(&record->mount, context->deadline_ns, err));
    KILL_POINT("inside-undo");
    if (record->mount.disk == NULL) /* its old name may be another disk's by now */
        return error_set(err, STATUS_INVALID, "record: no identifier of the disk");
    TRY(search_bus(record, context->deadline_ns, err));
    return disk_mount_again(&record->mount, err);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const char *controller = record->controller;

    /* a boot has searched the bus, and may have given the controller another address */
    if (access(controller, F_OK) == 0 || !disk_remount_is_this_boot(&record->mount))
        return disk_remount_observe(&record->mount, ret_observation, err);
    observation_set(ret_observation, EFFECT_ACTIVE, NULL,
                    "NVMe controller %s of volume %s is not on the bus",
                    strrchr(controller, '/') + 1, record->mount.volume);
    return STATUS_OK;
}

DISK_TOUCHES

const struct fault fault_disk_remove = {
    .abi = FAULT_ABI,
    .name = "disk.remove",
    .summary = "remove a volume's NVMe device from the bus, as if it had been unplugged",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = false,
    .restores = "bus rescan and remount, then restart and rejoin through the HA manager",
    .leaves = "a removed NVMe controller, and a volume that must be mounted again",
    .loses = "unsynced writes to the volume, and all sessions of a server that uses it",
    .cost = COST_MEMBER_COPY,
    .application_data = DISK_FAILURE_DATA,
    .excludes = "disk",
    FAULT_TABLES,
    .manual =
        {.effect = "The block device disappears, and PostgreSQL behaves as under disk.shutdown.",
         .verified = "The controller and the block device must be gone.",
         .requires =
             "As for disk.shutdown. The volume must be directly on the disk or a partition, whose "
             "controller holds no other mount, swap area or stacked device. Under NVMe multipath, "
             "the drive must have exactly one controller. Labs do not support the fault.",
         .undo = "The bus is rescanned, and the undo goes on as for disk.shutdown. If the firmware "
                 "does not return the disk, the fault stays open until you reboot the host.",
         .models = "a pulled disk, a loose cable, a lost instance store"},
    .example = {.target = "n3", .hold_ms = 3000},
    .needs = NEEDS_NVME,
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .causes = disk_shutdown_causes,
};
