/* SPDX-License-Identifier: MIT */
/*
 * A volume whose disk went away, and its way back: nobody holds it any more, unmounted, mounted
 * again as it was. Mounting replays the log of the file system.
 *
 * The kernel keeps a dead file system for as long as anybody has a file of it open, and gives the
 * same dead one to whoever mounts the device. So the server that lives on it is ended first; it can
 * neither read nor write. Nobody else is: a shell or a backup that holds the volume is named.
 */
#ifndef ORDEAL_FAULTS_DISK_REMOUNT_H
#define ORDEAL_FAULTS_DISK_REMOUNT_H

#include "faults/disk/disk.h"
#include "faults/disk/disk_device.h"
#include "faults/disk/disk_health.h"

/* What mounts the volume again. `link` is the first of disk_device_links(). */
STRUCT(disk_mount, REQUIRED(TEXT, boot_id, .filled = true, UNDO_NEEDS), REQUIRED(TEXT, volume),
       REQUIRED(TEXT, path, .prefix = "/", UNDO_NEEDS), REQUIRED(TEXT, source, UNDO_NEEDS),
       REQUIRED(TEXT, type, UNDO_NEEDS), REQUIRED(TEXT, options, UNDO_NEEDS),
       REQUIRED(TEXT, super, UNDO_NEEDS), REQUIRED(FLAG, clears_itself, UNDO_PART),
       NULLABLE(TEXT, data_directory, UNDO_PART), REQUIRED(TEXT, sysfs, UNDO_NEEDS),
       OPTIONAL(A(disk_mark), disk, UNDO_NEEDS), OPTIONAL(TEXT, link));

/*
 * STATUS_UNSUPPORTED when the volume could not be brought back: other mounts depend on it, a
 * process would keep it busy, or it is only a part of a file system.
 */
enum status disk_remount_record(const struct fault_context *context,
                                const struct fault_volume *volume, struct disk_mount *record,
                                struct error *err);
/* The same by its name, for XFS and ext4. Another file system "cannot be `done`". */
enum status disk_remount_prepare(const struct fault_context *context, const char *name,
                                 const char *done, struct disk_mount *record, struct error *err);
/* Kills the server of that directory and its commands, if it has a file of the volume open. */
enum status disk_end_server(const char *data_directory, const char *point, int64_t deadline_ns,
                            struct error *err);
/* `causes` and `application_data` of a fault that fails every access. */
unsigned disk_shutdown_causes(const struct fault_params *params, const json_t *numbers);
#define DISK_FAILURE_DATA "the HA manager may delete and rebuild the node's copy of all databases"
/* STATUS_UNSUPPORTED when nothing stays of its disk by which another boot could find it. */
enum status disk_remount_check_mark(const struct disk_mount *record, struct error *err);
/* Of such a record: active while every access fails. */
enum status disk_remount_observe(const struct disk_mount *record,
                                 struct observation *ret_observation, struct error *err);
/* Its device as it is called now; NULL: it is not there. */
const char *disk_remount_source(struct arena *arena, const struct disk_mount *record);
bool disk_remount_is_this_boot(const struct disk_mount *record);
/* A boot has put something else at its path, as when fstab names drives that swapped names. */
bool disk_remount_has_other_disk(const struct disk_mount *record);
/* Shuts its file system down; fine when that has failed already or is not mounted. */
enum status disk_remount_shut_down(const struct disk_mount *record, struct error *err);
/*
 * Unmounted, when it fails or has become read-only in the boot of the record; the first half of
 * disk_remount().
 */
enum status disk_release(const struct disk_mount *record, int64_t deadline_ns, struct error *err);
/*
 * The second half: mounted as it was, when it is not mounted; fine when it answers. In another
 * boot, too, which may have come while there was nothing to mount.
 */
enum status disk_mount_again(const struct disk_mount *record, struct error *err);
/* Both. Fine when it answers. Needs only the record. */
enum status disk_remount(const struct disk_mount *record, int64_t deadline_ns, struct error *err);

#endif
