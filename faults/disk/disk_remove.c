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
#include "lib/data/json.h"

enum { LOOK_MS = 20 };

static const struct param params[] = {
    DISK_PARAM_VOLUME,
    {0},
};

/* ---- supported and prepare ---- */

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

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    const char *sysfs = context->sysfs != NULL ? context->sysfs : "/sys";
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_volume *volume = NULL;
    const char *controller = NULL;
    OWNED_JSON json_t *record = NULL;
    struct mount_entry mount;

    TRY(disk_choose(context, values, false, &volume, err));
    TRY(disk_find_mount(arena, volume->path, &mount, err));
    TRY(nvme_find(arena, sysfs, mount.device, &controller, err));
    TRY(check_alone(arena, sysfs, controller, &mount, err));
    TRY(disk_remount_record(context, volume, &record, err));
    TRY(disk_remount_check_mark(record, err));
    json_object_set_new(record, "controller", json_string(controller));
    *ret_record = json_incref(record);
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return prepare(context, values, &record, err);
}

/* ---- the bus ---- */

static enum status tell(const char *folder, const char *file, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", folder, file);
    OWNED_FD int fd = open(path, O_WRONLY | O_CLOEXEC);

    if (fd < 0 || write(fd, "1", 1) != 1)
        return error_system(err, "could not write to %s", path);
    return STATUS_OK;
}

static enum status read_controller(const json_t *record, const char **ret_controller,
                                   struct error *err)
{
    *ret_controller = json_text(record, "controller", "");
    return (*ret_controller)[0] == '/'
               ? STATUS_OK
               : error_set(err, STATUS_INVALID, "record: no NVMe controller");
}

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    const char *controller = NULL;
    enum status status = read_controller(record, &controller, err);

    (void) context;
    if (status == STATUS_OK)
        status = tell(controller, "remove", err);
    KILL_POINT("inside-inject");
    return status;
}

/* Until the disk is there again, under whatever name. */
static enum status search_bus(const json_t *record, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (disk_remount_source(arena, record) != NULL)
        return STATUS_OK;
    TRY(tell(arena_printf(arena, "%s/bus/pci", json_text(record, "sysfs", "")), "rescan", err));
    while (disk_remount_source(arena, record) == NULL)
        if (!wait_more(deadline_ns, LOOK_MS))
            return error_set(err, STATUS_TIMEOUT, "NVMe controller %s did not reappear on the bus",
                             json_text(json_object_get(record, "disk"), "is", "?"));
    return STATUS_OK;
}

/* The dead mount goes first: as long as it holds the old device, the name of that is taken. */
static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    enum status status = disk_release(record, context->deadline_ns, err);

    KILL_POINT("inside-undo");
    if (status == STATUS_OK)
        status = search_bus(record, context->deadline_ns, err);
    return status == STATUS_OK ? disk_mount_again(record, err) : status;
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    const char *controller = NULL;

    (void) context;
    TRY(read_controller(record, &controller, err));
    /* a boot has searched the bus, and may have given the controller another address */
    if (access(controller, F_OK) == 0 || !disk_remount_is_this_boot(record))
        return disk_remount_observe(record, ret_observation, err);
    observation_set(ret_observation, EFFECT_ACTIVE, NULL,
                    "NVMe controller %s of volume %s is not on the bus",
                    strrchr(controller, '/') + 1, json_text(record, "volume", ""));
    return STATUS_OK;
}

const struct fault fault_disk_remove = {
    .abi = FAULT_ABI,
    .name = "disk.remove",
    .summary = "remove a volume's NVMe device from the bus, as if it had been unplugged",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = false,
    .restores = "bus rescan and remount, then restart and rejoin through the HA manager",
    .loses = "unsynced writes to the volume, and all sessions of a server that uses it",
    .excludes = "disk",
    .params = params,
    .example = {.target = "n3", .hold_ms = 3000},
    .needs = NEEDS_NVME,
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .touches = disk_touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
