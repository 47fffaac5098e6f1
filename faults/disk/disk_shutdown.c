/* SPDX-License-Identifier: MIT */
/*
 * disk.shutdown: a volume fails every access at once, as a disk that dropped off the bus does.
 *
 * The kernel ends the file system without writing its log first: what was not synced is gone. There
 * is no way back but to mount it again, which undo does, after it has ended a PostgreSQL that still
 * runs on the dead volume.
 */
#include <linux/capability.h>

#include "faults/common/needs.h"
#include "faults/disk/disk_remount.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static const struct param params[] = {
    DISK_PARAM_VOLUME,
    {0},
};

static const char *const types[] = {"xfs", "ext4", NULL};

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    const struct fault_volume *volume = NULL;

    TRY(disk_choose(context, values, false, &volume, err));
    TRY(disk_check_type(volume, types, "shut down", err));
    return disk_remount_record(context, volume, ret_record, err);
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return prepare(context, values, &record, err);
}

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    const char *path = NULL;
    OWNED_FD int fd = -1;
    enum status status = disk_open_recorded(record, &path, &fd, err);

    (void) context;
    if (status == STATUS_OK)
        status = disk_shut_down(fd, path, err);
    KILL_POINT("inside-inject");
    return status;
}

static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    return disk_remount(record, context->deadline_ns, err);
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    (void) context;
    return disk_remount_observe(record, ret_observation, err);
}

const struct fault fault_disk_shutdown = {
    .abi = FAULT_ABI,
    .name = "disk.shutdown",
    .summary = "make every access to a volume fail, like a disk that dropped off the bus",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = false,
    .restores = "remount with log replay, then restart and rejoin through the HA manager",
    .loses = "unsynced writes to the volume, and all sessions of a server that uses it",
    .excludes = "disk",
    .params = params,
    .example = {.target = "n3", .hold_ms = 3000},
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .touches = disk_touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
