/* SPDX-License-Identifier: MIT */
/*
 * disk.fill: a volume has no room left, or only a margin.
 *
 * A file of ours takes it, in a folder of our own at the top of the volume; for inodes, many empty
 * files do. The folder is named by the fault's uid, so undo removes exactly what is in it. Its name
 * begins with what PostgreSQL gives its temporary files: where the volume is the data folder
 * itself, neither a base backup nor pg_rewind carries it to another node.
 *
 * What counts is the room that PostgreSQL has: without the blocks that are kept for root, and
 * after the file system has given up what it held in advance for files that grow. So it is asked
 * again after every step, until it says that the margin is reached or nothing more fits.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/capability.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "faults/common/needs.h"
#include "faults/disk/disk.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"

static constexpr int64_t MIB = INT64_C(1024) * 1024;

enum {
    FILL_MS = 30000, /* what is not filled by then is seen to be partial */
    BLOCK = 4096,
    CHUNK = 1024 * 1024, /* where space can only be taken by writing */
    SLACK_BYTES = 1024 * 1024,
    SLACK_INODES = 64, /* XFS makes them by the chunk */
    INODES_STEP = 1000,
    INODES_MS = 40000, /* removing them takes as long, and one attempt to undo a minute at most */
    INODES_MAX = 10000000, /* no machine makes more in that time */
    PACE_MS = 500          /* then it is known how fast this one is */
};

static const char folder_prefix[] = "pgsql_tmp.ordeal-";
static const char file_name[] = "blocks";

PARAMS(DISK_PARAM_VOLUME,
       DEFAULT(CHOICE, of, "blocks", .choices = "blocks|inodes",
               .help = "what runs out: space for data, or inodes for new files"),
       DEFAULT(SIZE, leave, "0B", .help = "space left free for PostgreSQL"),
       FIELD(DEFAULT, INTEGER, leave_inodes, "leave-inodes", "0", .minimum = 0,
             .maximum = INT64_MAX, .help = "number of inodes left free"),
       DEFAULT(BOOLEAN, root, "no", .help = "allow a volume on the node's root file system"));

/* `point` is the mount point of `path`. `leave` counts bytes or inodes, as `of` says. */
RECORD(REQUIRED(TEXT, volume), REQUIRED(TEXT, path, .prefix = "/", UNDO_PART),
       OPTIONAL(TEXT, point, UNDO_PART), REQUIRED(TEXT, folder, UNDO_NEEDS), REQUIRED(TEXT, of),
       REQUIRED(BITS(63), leave));

static bool of_inodes(const struct undo_record *record)
{
    return choice_is(record->of, "inodes");
}

/* The undo empties this directory, so it must be one of Ordeal's. */
static enum status check_folder(const struct undo_record *record, struct error *err)
{
    const char *name = strrchr(record->folder, '/');

    if (name == NULL || strncmp(name + 1, folder_prefix, sizeof folder_prefix - 1) != 0)
        return error_set(err, STATUS_INVALID, "record: not a fill directory: \"%s\"",
                         record->folder);
    return STATUS_OK;
}

/* ---- room ---- */

struct room {
    int64_t free, total; /* bytes or inodes, for everybody but root */
};

static enum status read_room(const struct undo_record *record, struct room *room, struct error *err)
{
    struct statvfs info;

    if (statvfs(record->path, &info) != 0)
        return error_system(err, "could not read the free space of volume %s (%s)", record->volume,
                            record->path);
    room->free = of_inodes(record) ? (int64_t) info.f_favail
                                   : (int64_t) info.f_bavail * (int64_t) info.f_frsize;
    room->total = of_inodes(record) ? (int64_t) info.f_files
                                    : (int64_t) info.f_blocks * (int64_t) info.f_frsize;
    return STATUS_OK;
}

static bool is_full(int problem)
{
    return problem == ENOSPC || problem == EDQUOT;
}

/* ---- supported and prepare ---- */

static enum status check_room(const struct undo_record *record, const struct room *room,
                              struct error *err)
{
    const char *unit = of_inodes(record) ? "inodes" : "bytes";

    if (room->total == 0)
        return error_set(err, STATUS_UNSUPPORTED, "volume %s does not report its %s",
                         record->volume, unit);
    if (room->free <= record->leave)
        return error_set(err, STATUS_REFUSED,
                         "volume %s has only %" PRId64
                         " %s free, and the fault must leave %" PRId64,
                         record->volume, room->free, unit, record->leave);
    if (!of_inodes(record) || room->free - record->leave <= INODES_MAX)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "volume %s has %" PRId64 " free inodes; at most %d files can be created in %d s",
              record->volume, room->free, INODES_MAX, INODES_MS / 1000);
    error_hint(err, "Use a volume created with fewer inodes, or set leave-inodes.");
    return STATUS_UNSUPPORTED;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_volume *volume = NULL;
    struct mount_entry mount;
    struct room room = {0};

    TRY(disk_choose(context, params->volume, params->root, &volume, err));
    TRY(disk_find_mount(context->arena, volume->path, &mount, err));
    *record = (struct undo_record){.volume = volume->name,
                                   .path = volume->path,
                                   .point = mount.point,
                                   .folder = arena_printf(context->arena, "%s/%s%s", volume->path,
                                                          folder_prefix, context->uid),
                                   .of = params->of};
    record->leave = of_inodes(record) ? params->leave_inodes : params->leave;
    TRY(read_room(record, &room, err));
    return check_room(record, &room, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_capability(CAP_DAC_OVERRIDE, "CAP_DAC_OVERRIDE", err));
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* ---- taking blocks ---- */

/* At the end of the file; where nothing can be reserved (not every file system can) by writing. */
static int take(int fd, int64_t size, int64_t bytes)
{
    static const char ones[CHUNK] = {1};

    if (fallocate(fd, 0, size, bytes) == 0)
        return 0;
    if (errno != EOPNOTSUPP && errno != ENOSYS && !(is_full(errno) && bytes <= BLOCK))
        return errno;
    for (int64_t done = 0; done < bytes;) {
        int64_t left = bytes - done;
        ssize_t count = pwrite(fd, ones, (size_t) MIN(left, CHUNK), size + done);
        if (count <= 0)
            return errno;
        done += count;
    }
    return 0;
}

/* One more piece, smaller ones when it does not fit; false when not even a block does. */
static enum status take_piece(int fd, int64_t bytes, bool *ret_fits, struct error *err)
{
    struct stat info;

    if (fstat(fd, &info) != 0)
        return error_system(err, "could not stat the fill file");
    for (; bytes >= BLOCK; bytes /= 2) {
        int problem = take(fd, info.st_size, bytes - bytes % BLOCK);
        *ret_fits = problem == 0;
        if (problem == 0)
            return STATUS_OK;
        errno = problem;
        if (!is_full(problem))
            return error_system(err, "could not allocate %" PRId64 " bytes", bytes);
    }
    return STATUS_OK;
}

static int64_t piece(const struct undo_record *record, const struct room *room)
{
    int64_t bytes = room->free - record->leave;

    return MAX(bytes, BLOCK);
}

static enum status take_blocks(const struct fault_context *context,
                               const struct undo_record *record, int folder, int64_t deadline_ns,
                               struct error *err)
{
    OWNED_FD int fd = openat(folder, file_name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    bool fits = true;
    struct room room = {0};

    if (fd < 0)
        return error_system(err, "could not create %s/%s", record->folder, file_name);
    enum status status = read_room(record, &room, err);
    if (status == STATUS_OK)
        status = take_piece(fd, piece(record, &room) / 2, &fits, err);
    context_preparing(context, clock_boot_ns()); /* half of the room is still free */
    KILL_POINT("inside-inject");
    while (status == STATUS_OK && fits && !deadline_passed(deadline_ns)) {
        status = read_room(record, &room, err);
        if (status != STATUS_OK || room.free <= record->leave)
            break;
        status = take_piece(fd, piece(record, &room), &fits, err);
    }
    return status;
}

/* ---- taking inodes ---- */

static enum status make_files(int folder, int64_t *number, int64_t count, bool *ret_fits,
                              struct error *err)
{
    char name[32];

    for (int64_t end = *number + count; *number < end; (*number)++) {
        snprintf(name, sizeof name, "%" PRId64, *number);
        if (mknodat(folder, name, S_IFREG | 0600, 0) == 0 || errno == EEXIST)
            continue;
        *ret_fits = false;
        return is_full(errno) ? STATUS_OK
                              : error_system(err, "could not create the empty file %s", name);
    }
    return STATUS_OK;
}

/* Gives up early when the files cannot be created in time, since removing them takes as long. */
static enum status check_pace(const struct undo_record *record, const struct room *room,
                              int64_t made, int64_t elapsed_ms, int64_t left_ms, struct error *err)
{
    int64_t wanted = room->free - record->leave, within = made * left_ms / elapsed_ms;

    if (wanted <= within)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "volume %s needs %" PRId64 " more files to be full: that takes %" PRId64
              " s at %" PRId64 " files/s, but only %" PRId64 " s are left",
              record->volume, wanted, wanted * elapsed_ms / made / 1000, made * 1000 / elapsed_ms,
              left_ms / 1000);
    error_hint(err, "Use a volume created with fewer inodes, or set leave-inodes: %" PRId64 ".",
               room->free - within / 2);
    return STATUS_REFUSED;
}

static enum status take_inodes(const struct fault_context *context,
                               const struct undo_record *record, int folder, int64_t deadline_ns,
                               struct error *err)
{
    int64_t begun_ns = clock_boot_ns(), pace_ns = deadline_in_ms(PACE_MS);
    enum status status = STATUS_OK;
    int64_t number = 0;
    bool fits = true;
    struct room room = {0};

    while (status == STATUS_OK && fits && !deadline_passed(deadline_ns)) {
        status = read_room(record, &room, err);
        if (status != STATUS_OK || room.free <= record->leave)
            break;
        if (number > 0 && deadline_passed(pace_ns)) {
            status = check_pace(record, &room, number, (clock_boot_ns() - begun_ns) / NS_PER_MS,
                                deadline_left_ms(deadline_ns), err);
            pace_ns = INT64_MAX;
        }
        if (status != STATUS_OK)
            break;
        int64_t count = room.free - record->leave;
        if (count > INODES_STEP)
            context_preparing(context, clock_boot_ns());
        status = make_files(folder, &number, MIN(count, INODES_STEP), &fits, err);
        if (number <= INODES_STEP)
            KILL_POINT("inside-inject");
    }
    return status;
}

/* ---- inject and undo ---- */

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    TRY(check_folder(record, err));
    if (mkdir(record->folder, 0700) != 0)
        return before_change(context, error_system(err, "could not create %s", record->folder));
    OWNED_FD int folder = open(record->folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0)
        return error_system(err, "could not open %s", record->folder);
    int64_t deadline_ns = deadline_in_ms(of_inodes(record) ? INODES_MS : FILL_MS);
    if (context->deadline_ns < deadline_ns)
        deadline_ns = context->deadline_ns;
    return of_inodes(record) ? take_inodes(context, record, folder, deadline_ns, err)
                             : take_blocks(context, record, folder, deadline_ns, err);
}

static enum status empty_folder(const struct undo_record *record, int fd, struct error *err)
{
    OWNED_DIR DIR *folder = fdopendir(fd);
    const struct dirent *entry;

    if (folder == NULL) {
        close(fd);
        return error_system(err, "could not read %s", record->folder);
    }
    for (errno = 0; (entry = readdir(folder)) != NULL; errno = 0)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            unlinkat(dirfd(folder), entry->d_name, 0) != 0 && errno != ENOENT)
            return error_system(err, "could not remove %s/%s", record->folder, entry->d_name);
    return errno == 0 ? STATUS_OK : error_system(err, "could not read %s", record->folder);
}

/* After a restart of the node a volume may be mounted late: then nothing is seen of what fills it.
 */
static enum status check_mounted(const struct undo_record *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry mount;

    if (record->point == NULL || record->path[0] == '\0') /* an older or damaged record */
        return STATUS_OK;
    TRY(disk_find_mount(arena, record->path, &mount, err));
    if (strcmp(mount.point, record->point) == 0)
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "volume %s is not mounted on %s", record->volume, record->point);
    error_hint(err, "Mount the volume. Ordeal then removes the fill files.");
    return STATUS_FAILED;
}

static enum status remove_folder(const struct undo_record *record, struct error *err)
{
    int fd = open(record->folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT ? check_mounted(record, err)
                               : error_system(err, "could not open %s", record->folder);
    enum status status = empty_folder(record, fd, err);
    KILL_POINT("inside-undo");
    if (status == STATUS_OK && rmdir(record->folder) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", record->folder);
    return status;
}

/* The record is closed after this: a power cut must not bring back what nobody would remove then.
 */
static enum status undo(const struct fault_context *, const struct undo_record *record,
                        struct error *err)
{
    TRY(check_folder(record, err));
    TRY(remove_folder(record, err));
    if (record->path[0] == '\0')
        return STATUS_OK;
    OWNED_FD int fd = open(record->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return STATUS_OK;
    return fd >= 0 && fsync(fd) == 0 ? STATUS_OK
                                     : error_system(err, "could not sync %s", record->path);
}

/* ---- observe ---- */

static void describe(const struct undo_record *record, const struct room *room, bool ours,
                     struct observation *observation)
{
    int64_t slack = of_inodes(record) ? SLACK_INODES : SLACK_BYTES;
    enum effect effect = !ours                                 ? EFFECT_ABSENT
                         : room->free <= record->leave + slack ? EFFECT_ACTIVE
                                                               : EFFECT_PARTIAL;
    json_t *numbers = json_pack("{s:I, s:I, s:I}", "free", (json_int_t) room->free, "total",
                                (json_int_t) room->total, "leave", (json_int_t) record->leave);

    if (of_inodes(record))
        observation_set(observation, effect, numbers,
                        "volume %s has %" PRId64 " of %" PRId64 " inodes free%s", record->volume,
                        room->free, room->total, ours ? "" : ", and no fill files");
    else
        observation_set(observation, effect, numbers,
                        "volume %s has %.1f of %.0f MiB free for PostgreSQL%s", record->volume,
                        (double) room->free / MIB, (double) room->total / MIB,
                        ours ? "" : ", and no fill files");
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct room room = {0};
    struct stat info;

    TRY(check_folder(record, err));
    TRY(read_room(record, &room, err));
    bool ours = lstat(record->folder, &info) == 0;
    if (!ours && errno != ENOENT)
        return error_system(err, "could not look up %s", record->folder);
    if (!ours && check_mounted(record, err) != STATUS_OK)
        return STATUS_FAILED;
    describe(record, &room, ours, ret_observation);
    return STATUS_OK;
}

DISK_TOUCHES

const struct fault fault_disk_fill = {
    .abi = FAULT_ABI,
    .name = "disk.fill",
    .summary = "fill a volume completely or up to a margin",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .leaves = "the files that fill the volume",
    .loses = "nothing directly; PostgreSQL stops when it cannot write WAL, and service returns by "
             "crash recovery or failover",
    .excludes = "disk",
    FAULT_TABLES,
    .manual =
        {.effect =
             "The fault allocates files in pgsql_tmp.ordeal-UID at the top of the volume, once. "
             "Writes to tables then fail with SQLSTATE 53100. The server panics when it needs a "
             "new WAL segment, which may never happen while it recycles segments; disk-full-wal "
             "uses those up first. The failover time counts from the last commit.",
         .verified = "It is partial if the margin was not reached within 30 s, or if space is free "
                     "again before the undo.",
         .requires = "With `of: inodes`, it must be able to use them up in 40 s.",
         .undo =
             "The files are removed, which takes up to 40 s for inodes. PostgreSQL is not started.",
         .models = "an abandoned slot, a failing archiver, dumps on the database volume"},
    .example = {.target = "n3", .with = "leave=16MiB", .hold_ms = 3000},
    .tests = {.quick = ""},
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};
