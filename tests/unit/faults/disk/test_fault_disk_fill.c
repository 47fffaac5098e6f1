/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* disk.fill on a small XFS and a small ext4: what user postgres can still write decides. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define MIB (1024 * 1024)

extern const struct fault fault_disk_fill;

enum { SEGMENT = 16 * MIB };

static const struct fault *const fault = &fault_disk_fill;
static struct disk_volume xfs, ext4;
static const struct fault_volume volumes[] = {
    {"data", "/tmp/volume-xfs"}, {"wal", "/tmp/volume-ext4"}, {"system", "/"}};
static struct fault_context context = {
    .node = "n1", .uid = "test-fill", .volume_count = 3, .volumes = volumes};

static void setup(void)
{
    disk_volume_up(&xfs);
    disk_volume_up(&ext4);
    context.deadline_ns = deadline_in_ms(20000);
}

static void teardown(void)
{
    drive_done();
    disk_volume_down(&xfs);
    disk_volume_down(&ext4);
}

/* ---- as the server writes ---- */

struct attempt {
    const char *path;
    size_t bytes;
};

/* The exit code is the errno. */
static int write_file(void *argument)
{
    static const char block[64 * 1024] = {1};
    const struct attempt *attempt = argument;
    const struct passwd *owner = getpwnam("postgres");

    if (setgid(owner->pw_gid) != 0 || setuid(owner->pw_uid) != 0)
        return EPERM;
    int fd = open(attempt->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno;
    for (size_t done = 0; done < attempt->bytes; done += sizeof block)
        if (write(fd, block, sizeof block) != (ssize_t) sizeof block)
            return errno != 0 ? errno : ENOSPC;
    return fsync(fd) == 0 ? 0 : errno;
}

/* User postgres writes a new file; the errno, and the file is gone again. */
static int postgres_writes(const char *path, size_t bytes)
{
    struct attempt attempt = {.path = path, .bytes = bytes};
    struct process child;
    int outcome = 0;

    ck_assert_int_eq(process_fork(write_file, &attempt, &child, NULL), STATUS_OK);
    ck_assert_int_eq(process_reap(&child, context.deadline_ns, &outcome, NULL), STATUS_OK);
    unlink(path);
    return WEXITSTATUS(outcome);
}

static int64_t available(const char *path)
{
    struct statvfs info;

    ck_assert_int_eq(statvfs(path, &info), 0);
    return (int64_t) (info.f_bavail * info.f_frsize);
}

/* ---- blocks ---- */

static void fill_to_zero(const char *params, const char *path, const char *file)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    int64_t before = available(path);

    ck_assert_int_eq(postgres_writes(file, SEGMENT), 0);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_lt(drive_number("free"), MIB);
    ck_assert_int_eq(postgres_writes(file, SEGMENT), ENOSPC);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(postgres_writes(file, SEGMENT), 0);
    while (available(path) < before - MIB)
        ck_assert(!deadline_passed(context.deadline_ns));
}

START_TEST(nothing_is_left_on_xfs)
{
    fill_to_zero("{}", xfs.path, "/tmp/volume-xfs/segment");
}
END_TEST

/* There root still has room when nobody else has. */
START_TEST(nothing_is_left_on_ext4)
{
    fill_to_zero("{'volume': 'wal'}", ext4.path, "/tmp/volume-ext4/segment");
}
END_TEST

static void fill_to_margin(const char *params, const char *file)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_gt(drive_number("free"), 39 * MIB);
    ck_assert_int_le(drive_number("free"), 40 * MIB);
    ck_assert_int_eq(postgres_writes(file, 2 * SEGMENT), 0);
    ck_assert_int_eq(postgres_writes(file, 3 * SEGMENT), ENOSPC);
    drive_undo(fault, &context, record);
}

START_TEST(a_margin_is_left)
{
    fill_to_margin("{'leave': 41943040}", "/tmp/volume-xfs/segment");
    fill_to_margin("{'leave': 41943040, 'volume': 'wal'}", "/tmp/volume-ext4/segment");
}
END_TEST

/* Somebody removed a file meanwhile: that is not the margin that was asked for. */
START_TEST(room_that_was_freed_is_told)
{
    static const char file[] = "/tmp/volume-xfs/old";
    OWNED_FD int fd = open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    ck_assert_int_eq(fallocate(fd, 0, 0, 4 * SEGMENT), 0);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(ftruncate(fd, 0), 0);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ck_assert_int_gt(drive_number("free"), 3 * SEGMENT);
    drive_undo(fault, &context, record);
}
END_TEST

/* The record is closed by then, and nobody would remove what came back. */
START_TEST(a_power_cut_after_the_undo_brings_nothing_back)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct error err = {0};

    drive_inject(fault, &context, record);
    int fd = open(xfs.path, O_RDONLY | O_CLOEXEC);
    ck_assert_int_eq(syncfs(fd), 0); /* the kernel had written it back */
    close(fd);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(disk_volume_cut(&xfs, &err), STATUS_OK);
    disk_volume_down(&xfs);
    disk_volume_up(&xfs);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* The node restarted, and its volume is mounted later: what is not seen is not gone. */
START_TEST(a_volume_that_is_not_mounted_yet_is_waited_for)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct observation observation = {0};
    struct error err = {0};

    drive_inject(fault, &context, record);
    disk_volume_down(&xfs);
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_FAILED);
    ck_assert_msg(strstr(err.message, "not mounted") != NULL, "%s", err.message);
    ck_assert_int_eq(fault_call_observe(fault, &context, record, &observation, &err),
                     STATUS_FAILED);
    disk_volume_up(&xfs);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* ---- inodes ---- */

START_TEST(no_file_can_be_made)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'volume': 'wal', 'of': 'inodes'}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("free"), 0);
    ck_assert_int_gt(available(ext4.path), SEGMENT);
    ck_assert_int_eq(postgres_writes("/tmp/volume-ext4/segment", 0), ENOSPC);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(postgres_writes("/tmp/volume-ext4/segment", 0), 0);
}
END_TEST

START_TEST(some_files_can_be_made)
{
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'volume': 'wal', 'of': 'inodes', 'leave-inodes': 100}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("free"), 100);
    drive_undo(fault, &context, record);
}
END_TEST

/* How long it would take is known after a moment, and told, with what can be reached. */
START_TEST(more_files_than_there_is_time_for)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'of': 'inodes'}");
    int64_t deadline_ns = context.deadline_ns;
    struct error err = {0};

    context.deadline_ns = deadline_in_ms(600);
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_REFUSED);
    ck_assert_msg(strstr(err.message, " files/s, but only 0 s are left") != NULL, "%s",
                  err.message);
    ck_assert_msg(strstr(err.hint, "leave-inodes: ") != NULL, "%s", err.hint);
    context.deadline_ns = deadline_ns;
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* ---- what is refused ---- */

static void expect_refused(const char *text, enum status expected, const char *word)
{
    OWNED_JSON json_t *params = drive_params(fault, text);
    struct error err = {0};

    ck_assert_int_eq(fault_call_supported(fault, &context, params, &err), expected);
    ck_assert_msg(strstr(err.message, word) != NULL || strstr(err.hint, word) != NULL, "%s (%s)",
                  err.message, err.hint);
}

START_TEST(only_volumes_of_the_topology_and_never_the_root)
{
    expect_refused("{'volume': 'home'}", STATUS_UNSUPPORTED, "data, wal, system");
    expect_refused("{'volume': 'system'}", STATUS_UNSUPPORTED, "root file system");
    expect_refused("{'leave': 1099511627776}", STATUS_REFUSED, "must leave");
    context.volume_count = 0;
    expect_refused("{}", STATUS_UNSUPPORTED, "in the topology");
    context.volume_count = 3;
}
END_TEST

/* Undo empties a folder: a record that names another one than ours is none. */
START_TEST(undo_touches_no_other_folder)
{
    static const char *const folders[] = {"/tmp", "/tmp/volume-xfs", "",
                                          "/tmp/pgsql_tmp.ordeal-x/y"};
    struct error err = {0};

    for (size_t i = 0; i < countof(folders); i++) {
        OWNED_JSON json_t *record = json_pack("{s:s, s:s}", "path", "/tmp", "folder", folders[i]);
        ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_INVALID);
    }
    ck_assert_int_eq(access(xfs.image, F_OK), 0);
}
END_TEST

/* The owner of a node may protect paths: all of a file system is filled, not a folder of it. */
START_TEST(it_says_what_it_touches)
{
    OWNED_JSON json_t *params = drive_params(fault, "{}");
    OWNED_JSON json_t *paths = json_array();

    ck_assert_int_eq(fault_call_touches(fault, &context, params, paths, NULL), STATUS_OK);
    ck_assert_uint_eq(json_array_size(paths), 1);
    ck_assert_str_eq(json_string_value(json_array_get(paths, 0)), "/tmp/volume-xfs");
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {nothing_is_left_on_xfs,
                                  nothing_is_left_on_ext4,
                                  a_margin_is_left,
                                  room_that_was_freed_is_told,
                                  a_power_cut_after_the_undo_brings_nothing_back,
                                  a_volume_that_is_not_mounted_yet_is_waited_for,
                                  no_file_can_be_made,
                                  some_files_can_be_made,
                                  more_files_than_there_is_time_for,
                                  only_volumes_of_the_topology_and_never_the_root,
                                  undo_touches_no_other_folder,
                                  it_says_what_it_touches};

    if (why == NULL) {
        disk_volume_make("xfs", &xfs);
        disk_volume_make("ext4", &ext4);
    }
    return run_suite_unless(why, "disk.fill", 60, setup, teardown, tests, countof(tests));
}
