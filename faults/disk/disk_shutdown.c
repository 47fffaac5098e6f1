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

PARAMS(DISK_PARAM_VOLUME);

RECORD(EMBEDDED(disk_mount, mount, UNDO_NEEDS));

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    return disk_remount_prepare(context, params->volume, "shut down", &record->mount, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return prepare(context, params, &(struct undo_record){0}, err);
}

static enum status inject(const struct fault_context *, const struct undo_record *record,
                          struct error *err)
{
    OWNED_FD int fd = -1;

    TRY(disk_open(record->mount.path, &fd, err));
    TRY(disk_shut_down(fd, record->mount.path, err));
    KILL_POINT("inside-inject");
    return STATUS_OK;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return disk_remount(&record->mount, context->deadline_ns, err);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return disk_remount_observe(&record->mount, ret_observation, err);
}

unsigned disk_shutdown_causes(const struct fault_params *, const json_t *)
{
    return CAUSES_DRIVE_FAILURE;
}

DISK_TOUCHES

const struct fault fault_disk_shutdown = {
    .abi = FAULT_ABI,
    .name = "disk.shutdown",
    .summary = "make every access to a volume fail, like a disk that dropped off the bus",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = false,
    .restores = "remount with log replay, then restart and rejoin through the HA manager",
    .leaves = "a volume that must be mounted again",
    .loses = "unsynced writes to the volume, and all sessions of a server that uses it",
    .cost = COST_MEMBER_COPY,
    .application_data = DISK_FAILURE_DATA,
    .excludes = "disk",
    FAULT_TABLES,
    .manual = {.effect =
                   "The kernel shuts the file system down without flushing its log. PostgreSQL "
                   "panics at the next commit. If the WAL is on another volume, new connections "
                   "fail at once, but established sessions may go on committing.",
               .verified = "The node tries to open and sync the volume's directory.",
               .requires = "A whole XFS or ext4 file system other than the root, with no mount "
                           "below it and no second mount. The agent must be in the host's mount "
                           "namespace, and no other process may hold the volume.",
               .undo = "PostgreSQL is killed, and the volume is mounted again. Any other process "
                       "that holds it is named and awaited.",
               .models = "a failed NVMe drive, a forcibly detached volume"},
    .example = {.target = "n3", .hold_ms = 3000},
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .causes = disk_shutdown_causes,
};
