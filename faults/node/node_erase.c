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
#include "lib/data/json.h"
#include "lib/os/process.h"

extern const struct fault fault_disk_shutdown;

enum { MODE_BITS = 07777, HEAD_BYTES = 4096 };

static const struct param params[] = {
    DISK_PARAM_VOLUME,
    {0},
};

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
static const struct maker *maker_of(const json_t *record)
{
    return strcmp(json_text(record, "type", ""), makers[0].type) == 0 ? &makers[0] : &makers[1];
}

/* ---- supported and prepare ---- */

static enum status refuse_boot(const json_t *record, const char *what, const char *remedy,
                               struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "/etc/fstab lists volume %s (%s) %s",
              json_text(record, "volume", ""), json_text(record, "path", ""), what);
    error_hint(err, "%s", remedy);
    return STATUS_UNSUPPORTED;
}

/*
 * The next boot would wait for a file system that is gone, and the guardian with it, which makes
 * the new one when the power went in between.
 */
static enum status check_boot(const json_t *record, const char *uuid, struct error *err)
{
    FILE *table = setmntent("/etc/fstab", "re");
    const struct mntent *entry;
    bool by_uuid = false, waits = false;

    while (table != NULL && (entry = getmntent(table)) != NULL) {
        by_uuid = by_uuid || strcasestr(entry->mnt_fsname, uuid) != NULL;
        waits = waits || (strcmp(entry->mnt_dir, json_text(record, "path", "")) == 0 &&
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

/* Whose the folder at its top is: whoever set the node up saw to that. */
static enum status record_owner(json_t *record, struct error *err)
{
    const char *path = json_text(record, "path", "");
    struct stat info;

    if (stat(path, &info) != 0)
        return error_system(err, "could not stat %s", path);
    json_object_set_new(record, "uid", json_integer(info.st_uid));
    json_object_set_new(record, "gid", json_integer(info.st_gid));
    json_object_set_new(record, "mode", json_integer(info.st_mode & MODE_BITS));
    return disk_attributes_record(path, record, err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    OWNED_JSON json_t *record = NULL;
    struct disk_identity identity;

    TRY(fault_disk_shutdown.prepare(context, values, &record, err));
    TRY(needs_program(maker_of(record)->argv[0], maker_of(record)->package, err));
    TRY(disk_remount_check_mark(record, err));
    TRY(disk_identify(json_text(record, "source", ""), json_text(record, "type", ""), &identity,
                      err));
    if (identity.uuid[0] == '\0')
        return error_set(err, STATUS_FAILED, "no %s file system was found on %s",
                         maker_of(record)->type, json_text(record, "source", ""));
    TRY(check_boot(record, identity.uuid, err));
    TRY(record_owner(record, err));
    json_object_set_new(record, "uuid", json_string(identity.uuid));
    json_object_set_new(record, "label", json_string(identity.label));
    *ret_record = json_incref(record);
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *record = NULL;

    TRY(fault_disk_shutdown.supported(context, values, err));
    return prepare(context, values, &record, err);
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

static enum status make_empty(const json_t *record, const char *device, int64_t deadline_ns,
                              struct error *err)
{
    const struct maker *maker = maker_of(record);
    const char *label = json_text(record, "label", "");
    const char *argv[10] = {NULL};
    size_t count = 0;

    for (; maker->argv[count] != NULL; count++)
        argv[count] = maker->argv[count];
    if (*label != '\0') {
        argv[count++] = "-L";
        argv[count++] = label;
    }
    argv[count] = device;
    return process_run(
        &(struct process_spec){.argv = argv, .timeout_ms = deadline_left_ms(deadline_ns)}, NULL,
        err);
}

/* Never the folder below a volume that somebody has unmounted since, nor another disk's. */
static enum status give_back(const json_t *record, struct error *err)
{
    const char *path = json_text(record, "path", "");
    OWNED_FD int fd = -1;
    enum status status = disk_open(path, &fd, err);

    if (status != STATUS_OK || disk_remount_has_other_disk(record))
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    TRY(disk_attributes_restore(fd, path, record, err));
    if (fchown(fd, (uid_t) json_number(record, "uid", 0), (gid_t) json_number(record, "gid", 0)) !=
            0 ||
        fchmod(fd, (mode_t) json_number(record, "mode", 0755)) != 0 || fsync(fd) != 0)
        return error_system(err, "could not restore the owner of %s", path);
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    const char *device = json_text(record, "source", "");
    enum status status = fault_disk_shutdown.inject(context, record, err);

    if (status == STATUS_OK)
        status = disk_release(record, context->deadline_ns, err);
    if (status == STATUS_OK)
        status = forget_old(device, err);
    KILL_POINT("without-file-system");
    if (status == STATUS_OK)
        status = make_empty(record, device, context->deadline_ns, err);
    if (status == STATUS_OK)
        status = disk_mount_again(record, err);
    return status == STATUS_OK ? give_back(record, err) : status;
}

/* Of a volume that could not be mounted: the old one is not on its device any more. */
static bool is_begun(const json_t *record, const char *device)
{
    struct disk_identity identity;

    return device != NULL &&
           disk_identify(device, json_text(record, "type", ""), &identity, NULL) == STATUS_OK &&
           strcmp(identity.uuid, json_text(record, "uuid", "")) != 0;
}

static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = disk_release(record, context->deadline_ns, err);

    KILL_POINT("inside-undo");
    if (status != STATUS_OK)
        return status;
    status = disk_mount_again(record, err);
    const char *device = disk_remount_source(arena, record);
    if (status != STATUS_OK && is_begun(record, device)) {
        TRY(make_empty(record, device, context->deadline_ns, err));
        status = disk_mount_again(record, err);
    }
    return status == STATUS_OK ? give_back(record, err) : status;
}

/* ---- observe ---- */

static void describe(const json_t *record, bool erased, struct observation *observation)
{
    const char *path = json_text(record, "path", "");
    struct statvfs info = {0};
    long long files = statvfs(path, &info) == 0 ? (long long) (info.f_files - info.f_ffree) : -1;

    observation_set(observation, erased ? EFFECT_ACTIVE : EFFECT_ABSENT,
                    json_pack("{s:I}", "inodes_used", (json_int_t) files),
                    erased ? "volume %s (%s) is a new %s file system, %lld inodes in use"
                           : "volume %s (%s) is the original %s file system, %lld inodes in use",
                    json_text(record, "volume", ""), path, json_text(record, "type", ""), files);
}

/* After another boot its device may be called otherwise: it is found by its place. */
static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *before = json_text(record, "uuid", "");
    struct disk_identity identity;
    struct mount_entry mount;

    (void) context;
    if (*before == '\0')
        return error_set(err, STATUS_INVALID, "record: no volume UUID");
    TRY(disk_remount_observe(record, ret_observation, err));
    if (ret_observation->effect != EFFECT_ABSENT) { /* dead, hanging or not mounted: half-way */
        ret_observation->effect = EFFECT_PARTIAL;
        return STATUS_OK;
    }
    TRY(disk_find_mount(arena, json_text(record, "path", ""), &mount, err));
    TRY(disk_identify(mount.source, mount.type, &identity, err));
    describe(record, strcmp(before, identity.uuid) != 0, ret_observation);
    return STATUS_OK;
}

/* Of other volumes the parameters do not say whether PostgreSQL needs them. */
static enum fault_failure failure(const json_t *values)
{
    return strcmp(json_text(values, "volume", "data"), "data") == 0 ? FAILURE_POSTGRES
                                                                    : FAILURE_OTHER;
}

const struct fault fault_node_erase = {
    .abi = FAULT_ABI,
    .name = "node.erase",
    .summary = "replace a volume of the node with an empty one",
    .executor = EXECUTE_NODE,
    .reversible = false,
    .restores = "rebuild of the node through the HA manager",
    .loses = "all data on the volume, and all sessions of a server that uses it",
    .application_data =
        "erases the node's copy of all databases, and every other file on the volume",
    .excludes = "disk",
    .params = params,
    .example = {.target = "n3"},
    .destroys = DESTROYS_DATA,
    .tests = {.kill_point = "without-file-system"},
    .supported = supported,
    .touches = disk_touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .failure = failure,
};
