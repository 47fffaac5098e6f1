/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_remount.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/loop.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "faults/disk/disk_device.h"
#include "faults/disk/disk_holders.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"

enum { RELEASE_MS = 5000, POLL_MS = 20, TEXT_MAX = 512 };

/* ---- the look ---- */

static bool was_read_only(const struct disk_mount *record)
{
    return strncmp(record->options, "ro", 2) == 0 || strncmp(record->super, "ro", 2) == 0;
}

/*
 * A disk that was taken away does not end its file system by itself: until that has something to
 * write, which an idle one may not have for minutes, it answers from memory. So the device is asked
 * for first.
 */
static enum status read_health(const struct disk_mount *record, const char *point,
                               struct disk_state *ret_state, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry mount;

    TRY(disk_find_mount(arena, point, &mount, err));
    if (strcmp(mount.point, point) == 0 && !disk_device_exists(record->sysfs, mount.device)) {
        *ret_state = (struct disk_state){.health = DISK_FAILS};
        return STATUS_OK;
    }
    TRY(disk_look(point, ret_state, err));
    if (ret_state->health == DISK_READ_ONLY && was_read_only(record))
        ret_state->health = DISK_ANSWERS;
    return STATUS_OK;
}

enum status disk_remount_observe(const struct disk_mount *record,
                                 struct observation *ret_observation, struct error *err)
{
    static const enum effect effects[] = {[DISK_ANSWERS] = EFFECT_ABSENT,
                                          [DISK_HANGS] = EFFECT_PARTIAL,
                                          [DISK_FAILS] = EFFECT_ACTIVE,
                                          [DISK_READ_ONLY] = EFFECT_PARTIAL,
                                          [DISK_NOT_MOUNTED] = EFFECT_PARTIAL};
    const char *point = record->path;
    struct disk_state state;

    TRY(read_health(record, point, &state, err));
    observation_set(ret_observation, effects[state.health], NULL, "volume %s (%s) %s",
                    record->volume, point, disk_health_text(state.health));
    return STATUS_OK;
}

/* ---- the device below ---- */

/* Is the block device of that path the disk of the record? */
static bool is_its_disk(const struct disk_mount *record, const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct stat info;
    char device[32];

    if (stat(path, &info) != 0 || !S_ISBLK(info.st_mode))
        return false;
    snprintf(device, sizeof device, "%u:%u", major(info.st_rdev), minor(info.st_rdev));
    const struct disk_mark *mark = disk_device_mark(arena, record->sysfs, device);
    return mark != NULL && strcmp(mark->by, record->disk->by) == 0 &&
           strcmp(mark->is, record->disk->is) == 0 && mark->partition == record->disk->partition;
}

/* NULL also when another disk has the same, as virtual and cheap ones may. */
static const struct disk_mark *unique_mark(struct arena *arena, const char *sysfs,
                                           const char *device)
{
    const struct disk_mark *mark = disk_device_mark(arena, sysfs, device);

    return mark != NULL && disk_device_find(arena, sysfs, mark) != NULL ? mark : NULL;
}

bool disk_remount_is_this_boot(const struct disk_mount *record)
{
    bool same_boot = false;

    return clock_is_this_boot(record->boot_id, &same_boot, NULL) == STATUS_OK && same_boot;
}

const char *disk_remount_source(struct arena *arena, const struct disk_mount *record)
{
    const struct disk_mark *mark = record->disk;
    const char *source = record->source;

    if (mark == NULL) /* its name ends with the boot */
        return disk_remount_is_this_boot(record) ? source : record->link;
    const char *found = disk_device_find(arena, record->sysfs, mark);
    /* the name of before may be a nicer one than the kernel's */
    return found != NULL && is_its_disk(record, source) ? source : found;
}

bool disk_remount_has_other_disk(const struct disk_mount *record)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry mount;

    return !disk_remount_is_this_boot(record) && record->disk != NULL &&
           disk_find_mount(arena, record->path, &mount, NULL) == STATUS_OK &&
           !is_its_disk(record, mount.source);
}

/*
 * One that clears itself when it is unmounted would be gone for good if we died before the mount:
 * it learns that again when the volume is back. Anything else than a loop device is left alone.
 */
static bool clears_itself(const char *source)
{
    OWNED_FD int fd = open(source, O_RDONLY | O_CLOEXEC);
    struct loop_info64 info;

    return fd >= 0 && ioctl(fd, LOOP_GET_STATUS64, &info) == 0 &&
           (info.lo_flags & LO_FLAGS_AUTOCLEAR) != 0;
}

static enum status let_clear_itself(const char *source, bool clears, struct error *err)
{
    OWNED_FD int fd = open(source, O_RDONLY | O_CLOEXEC);
    struct loop_info64 info;

    if (fd < 0 || ioctl(fd, LOOP_GET_STATUS64, &info) != 0)
        return error_system(err, "could not inspect loop device %s", source);
    if (((info.lo_flags & LO_FLAGS_AUTOCLEAR) != 0) == clears)
        return STATUS_OK;
    info.lo_flags ^= LO_FLAGS_AUTOCLEAR;
    if (ioctl(fd, LOOP_SET_STATUS64, &info) != 0)
        return error_system(err, "could not configure loop device %s", source);
    return STATUS_OK;
}

/* ---- the record ---- */

static enum status refuse_mount(const struct fault_volume *volume, const char *why,
                                const char *other, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "volume %s (%s) cannot be taken away: %s%s", volume->name,
              volume->path, why, other);
    error_hint(err, "List the mount point of a whole file system as the volume.");
    return STATUS_UNSUPPORTED;
}

static enum status check_holders(const struct fault_context *context,
                                 const struct fault_volume *volume, const struct mount_entry *mount,
                                 struct error *err)
{
    const char *holders = disk_lasting_holders(context, mount);

    if (holders == NULL)
        return STATUS_OK;
    enum status status = refuse_mount(volume, "", holders, err);
    error_hint(err, "Stop these processes, move their files and working directories off the "
                    "volume, or use disk.freeze.");
    return status;
}

enum status disk_remount_record(const struct fault_context *context,
                                const struct fault_volume *volume, struct disk_mount *record,
                                struct error *err)
{
    struct arena *arena = context->arena;
    const char *dependent = NULL;
    struct mount_entry mount;
    char boot_id[BOOT_ID_SIZE];

    if (context->container_data != NULL)
        return error_set(err, STATUS_UNSUPPORTED,
                         "faults that take a volume away are not supported in containers: "
                         "PostgreSQL's container would keep %s busy",
                         volume->path);
    TRY(clock_boot_id(boot_id, err));
    TRY(disk_find_mount(arena, volume->path, &mount, err));
    TRY(disk_find_dependent(arena, &mount, &dependent, err));
    if (strcmp(mount.root, "/") != 0)
        return refuse_mount(volume, "it mounts only a part of its file system, ", mount.root, err);
    if (dependent != NULL)
        return refuse_mount(volume, "another mount is nested in it or uses the same device, ",
                            dependent, err);
    TRY(check_holders(context, volume, &mount, err));
    const char *sysfs = context->sysfs != NULL ? context->sysfs : "/sys";
    const json_t *links = json_own(arena, disk_device_links(mount.source));
    *record = (struct disk_mount){.boot_id = arena_strdup(arena, boot_id),
                                  .volume = volume->name,
                                  .path = mount.point,
                                  .source = mount.source,
                                  .type = mount.type,
                                  .options = mount.options,
                                  .super = mount.super,
                                  .clears_itself = clears_itself(mount.source),
                                  .data_directory = context->data_directory,
                                  .sysfs = sysfs,
                                  .disk = unique_mark(arena, sysfs, mount.device),
                                  .link = json_string_value(json_array_get(links, 0))};
    return STATUS_OK;
}

enum status disk_remount_prepare(const struct fault_context *context, const char *name,
                                 const char *done, struct disk_mount *record, struct error *err)
{
    static const char *const types[] = {"xfs", "ext4", NULL};
    const struct fault_volume *volume = NULL;

    TRY(disk_choose(context, name, false, &volume, err));
    TRY(disk_check_type(volume, types, done, err));
    return disk_remount_record(context, volume, record, err);
}

enum status disk_remount_check_mark(const struct disk_mount *record, struct error *err)
{
    if (record->disk != NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "the disk of volume %s (%s) has no serial number or other identifier of its own, so "
              "it could "
              "not be found under a new device name",
              record->volume, record->source);
    error_hint(err, "Give a virtual disk a serial number, or use disk.shutdown.");
    return STATUS_UNSUPPORTED;
}

/* ---- the server ---- */

static bool lives_on(const struct pg_processes *server, const char *point)
{
    for (size_t i = 0; i < server->count; i++)
        if (disk_is_held_by(server->items[i].id.pid, point))
            return true;
    return false;
}

/*
 * The postmaster comes first in the list, so that it starts no new child. Each child leads a
 * process group with its commands, such as an archiver that prefetches WAL into the data directory.
 */
static enum status end_all(const struct pg_processes *server, int64_t deadline_ns,
                           struct error *err)
{
    for (size_t i = 0; i < server->count; i++) {
        const struct pg_process *process = &server->items[i];
        enum status status = process_signal(process->id, SIGKILL, err);

        if (status != STATUS_OK && status != STATUS_NOT_FOUND)
            return status;
        if (process->class == PG_STARTUP || process->class == PG_ARCHIVER)
            killpg(process->id.pid, SIGKILL);
    }
    for (size_t i = 0; i < server->count; i++)
        TRY(process_wait_gone(server->items[i].id, deadline_ns, err));
    return STATUS_OK;
}

/*
 * On a dead volume the data folder may not even be found. Then no server is known to live there,
 * and one that does keeps the volume busy and is named.
 */
enum status disk_end_server(const char *data_directory, const char *point, int64_t deadline_ns,
                            struct error *err)
{
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct pg_processes server = {0};

        if (pg_processes_list(arena, data_directory, &server, NULL) != STATUS_OK ||
            !lives_on(&server, point))
            return STATUS_OK;
        enum status status = end_all(&server, deadline_ns, err);
        if (status != STATUS_OK)
            return error_context(err, "could not stop PostgreSQL, which uses %s", point);
    }
}

/* ---- unmount and mount ---- */

enum status disk_remount_shut_down(const struct disk_mount *record, struct error *err)
{
    const char *point = record->path;
    OWNED_FD int fd = -1;
    struct error why = {0};
    enum status status = disk_open(point, &fd, &why);

    if (status == STATUS_OK)
        return disk_shut_down(fd, point, err);
    if (status == STATUS_NOT_FOUND || why.errnum == EIO)
        return STATUS_OK;
    return error_set(err, status, "%s", why.message);
}

static enum status unmount(const char *point, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t release_ns = deadline_within_ms(deadline_ns, RELEASE_MS);

    while (umount2(point, UMOUNT_NOFOLLOW) != 0) {
        if (errno != EBUSY)
            return error_system(err, "could not unmount %s", point);
        if (!wait_more(release_ns, POLL_MS)) {
            const char *holders = disk_holders(arena, point);
            error_set(err, STATUS_CONFLICT, "could not unmount %s, which is in use: %s", point,
                      holders != NULL ? holders : "no process in this namespace holds it");
            error_hint(err, "Stop these processes. Ordeal then remounts the volume.");
            return STATUS_CONFLICT;
        }
    }
    return STATUS_OK;
}

static const struct {
    const char *word;
    unsigned long flag; /* 0: says nothing that mount(2) must be told */
} words[] = {{"rw", 0},
             {"ro", MS_RDONLY},
             {"nosuid", MS_NOSUID},
             {"nodev", MS_NODEV},
             {"noexec", MS_NOEXEC},
             {"noatime", MS_NOATIME},
             {"nodiratime", MS_NODIRATIME},
             {"relatime", MS_RELATIME},
             {"sync", MS_SYNCHRONOUS},
             {"dirsync", MS_DIRSYNC},
             {"lazytime", MS_LAZYTIME},
             {"seclabel", 0}};

/* What has a flag becomes one, the rest is the file system's own. */
static unsigned long sort_options(struct arena *arena, const char *options, struct buffer *own)
{
    char *rest = arena_strdup(arena, options);
    unsigned long flags = 0;

    for (char *word; (word = strsep(&rest, ",")) != NULL;) {
        size_t i = 0, count = countof(words);
        while (i < count && strcmp(words[i].word, word) != 0)
            i++;
        if (i < count)
            flags |= words[i].flag;
        else
            buffer_printf(own, "%s%s", own->length == 0 ? "" : ",", word);
    }
    return flags;
}

static enum status mount_as_before(const struct disk_mount *record, const char *source,
                                   const char *point, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer own = BUFFER(PATH_MAX);
    unsigned long flags =
        sort_options(arena, record->options, &own) | sort_options(arena, record->super, &own);

    if ((flags & (MS_NOATIME | MS_RELATIME)) == 0)
        flags |= MS_STRICTATIME;
    if (mount(source, point, record->type, flags, buffer_text(&own)) != 0)
        return error_system(err, "could not mount %s on %s", source, point);
    return STATUS_OK;
}

/* Ends the server that uses the volume and unmounts it. A loop device stays attached. */
static enum status release(const struct disk_mount *record, const char *point, int64_t deadline_ns,
                           struct error *err)
{
    const char *data_directory = record->data_directory;

    if (data_directory != NULL)
        TRY(disk_end_server(data_directory, point, deadline_ns, err));
    if (record->clears_itself)
        TRY(let_clear_itself(record->source, false, err));
    return unmount(point, deadline_ns, err);
}

enum status disk_release(const struct disk_mount *record, int64_t deadline_ns, struct error *err)
{
    const char *point = record->path;
    struct disk_state state;
    bool same_boot = false;

    TRY(clock_is_this_boot(record->boot_id, &same_boot, err));
    if (!same_boot) /* what fails since another boot is not our doing */
        return STATUS_OK;
    TRY(read_health(record, point, &state, err));
    return state.health == DISK_FAILS || state.health == DISK_READ_ONLY
               ? release(record, point, deadline_ns, err)
               : STATUS_OK;
}

static enum status mount_from(const struct disk_mount *record, const char *source,
                              const char *point, struct error *err)
{
    if (source == NULL) {
        error_set(err, STATUS_NOT_FOUND, "the disk of volume %s (%s) is missing", record->volume,
                  point);
        error_hint(err, "Mount the volume to end the fault.");
        return STATUS_NOT_FOUND;
    }
    TRY(mount_as_before(record, source, point, err));
    struct disk_state state;
    TRY(disk_look(point, &state, err));
    if (state.health != DISK_FAILS)
        return STATUS_OK;
    error_set(err, STATUS_CONFLICT, "%s was remounted but still fails every access", point);
    error_hint(err,
               "Stop the container or service whose mount namespace still has the volume mounted.");
    return STATUS_CONFLICT;
}

enum status disk_mount_again(const struct disk_mount *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *source = disk_remount_source(arena, record), *point = record->path;
    struct disk_state state;

    TRY(read_health(record, point, &state, err));
    if (state.health == DISK_NOT_MOUNTED)
        TRY(mount_from(record, source, point, err));
    if (source != NULL && record->clears_itself)
        TRY(let_clear_itself(source, true, err));
    return STATUS_OK;
}

enum status disk_remount(const struct disk_mount *record, int64_t deadline_ns, struct error *err)
{
    TRY(disk_release(record, deadline_ns, err));
    KILL_POINT("inside-undo");
    return disk_mount_again(record, err);
}
