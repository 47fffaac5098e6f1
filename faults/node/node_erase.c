/* SPDX-License-Identifier: MIT */
/*
 * node.erase: a volume of the node is gone, and an empty one is in its place.
 *
 * It is what disk.shutdown does, and then a new disk: every access fails at once, the server that
 * lives on the volume ends, and a new file system of the same kind is made and mounted as the old
 * one was.
 *
 * The record brings that to an end when the agent dies half-way, or its node: whatever can be
 * mounted is mounted. That is the old volume until its superblock is taken away in one write; from
 * there on nothing can until the new one is whole, and it is made again. A node that boots
 * meanwhile boots without the volume.
 */
#include <fcntl.h>
#include <fts.h>
#include <linux/capability.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "faults/common/needs.h"
#include "faults/disk/disk_attributes.h"
#include "faults/disk/disk_identity.h"
#include "faults/disk/disk_remount.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/protocol/kept_copy.h"

enum { MODE_BITS = 07777, HEAD_BYTES = 4096 };

PARAMS(DISK_PARAM_VOLUME);

STRUCT(old_file_system, REQUIRED(TEXT, uuid, .filled = true, UNDO_NEEDS),
       OPTIONAL(TEXT, label, UNDO_PART));

/* Of the volume's top directory. */
STRUCT(ownership, REQUIRED(BITS(32), uid, UNDO_NEEDS), REQUIRED(BITS(32), gid, UNDO_NEEDS),
       REQUIRED(BITS(12), mode, UNDO_NEEDS), OPTIONAL(VALUES, attributes, UNDO_PART));

RECORD(EMBEDDED(disk_mount, mount, UNDO_NEEDS), EMBEDDED(old_file_system, old, UNDO_PART),
       EMBEDDED(ownership, owner, UNDO_PART));

/*
 * Nothing is discarded: that takes a large disk minutes. Neither program touches a device that is
 * mounted.
 */
static const struct maker {
    const char *type, *argv[6], *package;
} makers[] = {
    {"xfs", {"mkfs.xfs", "-q", "-f", "-K"}, "xfsprogs"},
    {"ext4", {"mkfs.ext4", "-q", "-F", "-E", "nodiscard"}, "e2fsprogs"},
};

/* disk.shutdown has refused other kinds. */
static const struct maker *maker_of(const struct undo_record *record)
{
    return strcmp(record->mount.type, makers[0].type) == 0 ? &makers[0] : &makers[1];
}

/* ---- supported and prepare ---- */

static enum status refuse_boot(const struct undo_record *record, const char *what,
                               const char *remedy, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "/etc/fstab lists volume %s (%s) %s", record->mount.volume,
              record->mount.path, what);
    error_hint(err, "%s", remedy);
    return STATUS_UNSUPPORTED;
}

/*
 * The next boot would wait for a file system that is gone, and the guardian with it, which makes
 * the new one when the power went in between.
 */
static enum status check_boot(const struct undo_record *record, const char *uuid, struct error *err)
{
    FILE *table = setmntent("/etc/fstab", "re");
    const struct mntent *entry;
    bool by_uuid = false, waits = false;

    while (table != NULL && (entry = getmntent(table)) != NULL) {
        by_uuid = by_uuid || strcasestr(entry->mnt_fsname, uuid) != NULL;
        waits = waits || (strcmp(entry->mnt_dir, record->mount.path) == 0 &&
                          hasmntopt(entry, "nofail") == NULL && hasmntopt(entry, "noauto") == NULL);
    }
    if (table != NULL)
        endmntent(table);
    if (by_uuid)
        return refuse_boot(record, "by its UUID, which changes with a new file system",
                           "List it by its device (/dev/disk/by-id/...) or by LABEL=.", err);
    return !waits ? STATUS_OK
                  : refuse_boot(record, "without the option nofail, so a boot would wait for it",
                                "Add nofail, as for any disk that may be missing.", err);
}

static enum status refuse_contents(const struct disk_mount *mount, const char *what,
                                   const char *path, const char *remedy, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "volume %s holds %s: %s", mount->volume, what, path);
    error_hint(err, "%s", remedy);
    return STATUS_UNSUPPORTED;
}

/*
 * An archive of pgBackRest or WAL-G: other hosts may reach it through SSH or NFS, so no setting
 * shows it. With `spare_copy`, also the copy that an earlier run has kept.
 */
static enum status check_contents(struct arena *arena, const struct disk_mount *mount,
                                  bool spare_copy, struct error *err)
{
    char *const roots[] = {arena_strdup(arena, mount->path), NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOSTAT | FTS_NOCHDIR, NULL);
    enum status status = STATUS_OK;

    if (tree == NULL)
        return error_system(err, "could not read %s", mount->path);
    for (FTSENT *entry; status == STATUS_OK && (entry = fts_read(tree)) != NULL;) {
        if (strcmp(entry->fts_name, "archive.info") == 0 || strcmp(entry->fts_name, "wal_005") == 0)
            status = refuse_contents(
                mount, "an archive", entry->fts_path,
                "Move the archive to a volume that the scenario does not erase.", err);
        else if (spare_copy && kept_copy_is_at(entry->fts_path))
            status = refuse_contents(
                mount, "the copy that an earlier run has kept", entry->fts_path,
                "If you no longer need it, run `ordeal recover --discard-copy`.", err);
        else if (strcmp(entry->fts_name, "base") == 0 && /* it may have millions of files */
                 access(arena_printf(arena, "%s/../PG_VERSION", entry->fts_path), F_OK) == 0)
            fts_set(tree, entry, FTS_SKIP);
    }
    fts_close(tree);
    return status;
}

/* The new file system gets the owner and the permissions of the old one. */
static enum status record_owner(struct arena *arena, const char *path, struct ownership *owner,
                                struct error *err)
{
    struct stat info;

    if (stat(path, &info) != 0)
        return error_system(err, "could not stat %s", path);
    *owner = (struct ownership){
        .uid = info.st_uid, .gid = info.st_gid, .mode = info.st_mode & MODE_BITS};
    return disk_attributes_record(arena, path, &owner->attributes, err);
}

static enum status examine(const struct fault_context *context, const struct fault_params *params,
                           bool spare_copy, struct undo_record *record, struct error *err)
{
    struct disk_identity identity;

    TRY(disk_shutdown_prepare(context, params->volume, &record->mount, err));
    TRY(check_contents(context->arena, &record->mount, spare_copy, err));
    TRY(needs_program(maker_of(record)->argv[0], maker_of(record)->package, err));
    TRY(disk_remount_check_mark(&record->mount, err));
    TRY(disk_identify(record->mount.source, record->mount.type, &identity, err));
    if (identity.uuid[0] == '\0')
        return error_set(err, STATUS_FAILED, "no %s file system was found on %s",
                         maker_of(record)->type, record->mount.source);
    TRY(check_boot(record, identity.uuid, err));
    record->old.uuid = arena_strdup(context->arena, identity.uuid);
    record->old.label = arena_strdup(context->arena, identity.label);
    return record_owner(context->arena, record->mount.path, &record->owner, err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    return examine(context, params, true, record, err);
}

/* A step that keeps a newer copy discards the earlier one between this question and the erase. */
static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return examine(context, params, false, &(struct undo_record){0}, err);
}

/* ---- inject and undo ---- */

/*
 * What is there can no more be taken for a whole file system: the programs that make a new one
 * begin elsewhere on the device, and leave the old superblock for a while.
 */
static enum status forget_old(const char *device, struct error *err)
{
    static const char nothing[HEAD_BYTES];
    OWNED_FD int fd = open(device, O_WRONLY | O_EXCL | O_CLOEXEC); /* refused when it is mounted */

    if (fd < 0 || pwrite(fd, nothing, sizeof nothing, 0) != sizeof nothing || fsync(fd) != 0)
        return error_system(err, "could not erase the file system on %s", device);
    return STATUS_OK;
}

static enum status make_empty(const struct undo_record *record, const char *device,
                              int64_t deadline_ns, struct error *err)
{
    const struct maker *maker = maker_of(record);
    const char *label = record->old.label;
    const char *argv[10] = {NULL};
    size_t count = 0;

    for (; maker->argv[count] != NULL; count++)
        argv[count] = maker->argv[count];
    if (label != NULL && *label != '\0') {
        argv[count++] = "-L";
        argv[count++] = label;
    }
    argv[count] = device;
    return process_run(
        &(struct process_spec){.argv = argv, .timeout_ms = deadline_left_ms(deadline_ns)}, NULL,
        err);
}

/* Leaves the directory alone if the volume is not mounted on it, or another disk is. */
static enum status restore_owner(const struct undo_record *record, struct error *err)
{
    const char *path = record->mount.path;
    OWNED_FD int fd = -1;
    enum status status = disk_open(path, &fd, err);

    if (status != STATUS_OK || record->owner.damaged || disk_remount_has_other_disk(&record->mount))
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    TRY(disk_attributes_restore(fd, path, record->owner.attributes, err));
    if (fchown(fd, (uid_t) record->owner.uid, (gid_t) record->owner.gid) != 0 ||
        fchmod(fd, (mode_t) record->owner.mode) != 0 || fsync(fd) != 0)
        return error_system(err, "could not restore the owner of %s", path);
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    TRY(disk_shutdown_inject(&record->mount, err));
    TRY(disk_release(&record->mount, context->deadline_ns, err));
    TRY(forget_old(record->mount.source, err));
    KILL_POINT("without-file-system");
    TRY(make_empty(record, record->mount.source, context->deadline_ns, err));
    TRY(disk_mount_again(&record->mount, err));
    return restore_owner(record, err);
}

/* Of a volume that could not be mounted: the old one is not on its device any more. */
static bool is_begun(const struct undo_record *record, const char *device)
{
    struct disk_identity identity;

    return device != NULL && !record->old.damaged && record->mount.disk != NULL &&
           disk_identify(device, record->mount.type, &identity, NULL) == STATUS_OK &&
           strcmp(identity.uuid, record->old.uuid) != 0;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    TRY(disk_release(&record->mount, context->deadline_ns, err));
    KILL_POINT("inside-undo");
    enum status status = disk_mount_again(&record->mount, err);
    const char *device = disk_remount_source(context->arena, &record->mount);
    if (status != STATUS_OK && is_begun(record, device)) {
        TRY(make_empty(record, device, context->deadline_ns, err));
        status = disk_mount_again(&record->mount, err);
    }
    return status == STATUS_OK ? restore_owner(record, err) : status;
}

/* ---- observe ---- */

static void describe(const struct undo_record *record, bool erased, struct observation *observation)
{
    const char *path = record->mount.path;
    struct statvfs info = {0};
    long long files = statvfs(path, &info) == 0 ? (long long) (info.f_files - info.f_ffree) : -1;

    observation_set(observation, erased ? EFFECT_ACTIVE : EFFECT_ABSENT,
                    json_pack("{s:I}", "inodes_used", (json_int_t) files),
                    erased ? "volume %s (%s) is a new %s file system, %lld inodes in use"
                           : "volume %s (%s) is the original %s file system, %lld inodes in use",
                    record->mount.volume, path, record->mount.type, files);
}

/* After another boot its device may be called otherwise: it is found by its place. */
static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *before = record->old.uuid;
    struct disk_identity identity;
    struct mount_entry mount;

    (void) context;
    TRY(disk_remount_observe(&record->mount, ret_observation, err));
    if (ret_observation->effect != EFFECT_ABSENT) { /* dead, hanging or not mounted: half-way */
        ret_observation->effect = EFFECT_PARTIAL;
        return STATUS_OK;
    }
    TRY(disk_find_mount(arena, record->mount.path, &mount, err));
    TRY(disk_identify(mount.source, mount.type, &identity, err));
    describe(record, strcmp(before, identity.uuid) != 0, ret_observation);
    return STATUS_OK;
}

/* Of other volumes the parameters do not say whether PostgreSQL needs them. */
static enum fault_failure failure(const struct fault_params *params)
{
    return choice_is(params->volume, "data") ? FAILURE_POSTGRES : FAILURE_OTHER;
}

DISK_TOUCHES

const struct fault fault_node_erase = {
    .abi = FAULT_ABI,
    .name = "node.erase",
    .summary = "replace a volume of the node with an empty one",
    .executor = EXECUTE_NODE,
    .reversible = false,
    .restores = "rebuild of the node through the HA manager",
    .loses = "all data on the volume, and all sessions of a server that uses it",
    .cost = COST_MEMBER_COPY,
    .application_data =
        "erases the node's copy of all databases, and every other file on the volume",
    .excludes = "disk",
    FAULT_TABLES,
    .example = {.target = "n3"},
    .destroys = DESTROYS_DATA,
    .tests = {.kill_point = "without-file-system"},
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .failure = failure,
};
