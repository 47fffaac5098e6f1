/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The undo of an erase that release 1.4 left unfinished, on a small XFS and a small ext4: where the
 * old file system can come back, and where it cannot.
 */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/disk/disk_identity.h"
#include "faults/disk/disk_remount.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/lab/node/volume.h"

extern const struct fault fault_node_erase, fault_disk_shutdown;

static const struct fault *const fault = &fault_node_erase;
static struct disk_volume xfs, ext4;
static const struct fault_volume volumes[] = {{"data", "/tmp/volume-xfs"},
                                              {"wal", "/tmp/volume-ext4"}};
static struct fault_context context = {
    .node = "n1", .uid = "test-erase", .volume_count = 2, .volumes = volumes};

static void setup(void)
{
    disk_volume_up(&xfs);
    disk_volume_up(&ext4);
    context.deadline_ns = deadline_in_ms(30000);
}

static void release_volume(const json_t *record)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    const struct disk_mount *mount = drive_read(scratch, disk_mount_schema(), record);

    ck_assert_int_eq(disk_release(mount, context.deadline_ns, NULL), STATUS_OK);
}

static void teardown(void)
{
    drive_done();
    disk_volume_down(&xfs);
    disk_volume_down(&ext4);
}

/* A file that is on the disk. */
static const char *put(struct arena *arena, const struct disk_volume *volume)
{
    const char *path = arena_printf(arena, "%s/file", volume->path);
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    ck_assert_int_eq(write(fd, "text", 4), 4);
    ck_assert_int_eq(fsync(fd), 0);
    return path;
}

/* As 1.4 wrote it. */
static json_t *old_record(const char *params, const struct disk_volume *volume)
{
    json_t *record = drive_prepare(&fault_disk_shutdown, &context, params);
    struct disk_identity identity;
    struct stat info;

    ck_assert_int_eq(stat(volume->path, &info), 0);
    ck_assert_int_eq(disk_identify(volume->device, volume->type, &identity, NULL), STATUS_OK);
    json_object_update_new(record,
                           json_pack("{s:s, s:s, s:i, s:i, s:i, s:{}}", "uuid", identity.uuid,
                                     "label", "fast", "uid", (int) info.st_uid, "gid",
                                     (int) info.st_gid, "mode", 0751, "attributes"));
    return record;
}

static void expect_new_file_system(const struct disk_volume *volume)
{
    struct stat info;

    ck_assert_int_eq(stat(volume->path, &info), 0);
    ck_assert_uint_ne(info.st_uid, 0);
    ck_assert_uint_eq(info.st_mode & 0777, 0751);
    must_shell("test ! -e %s/file && [ $(blkid -p -o value -s LABEL %s) = fast ]", volume->path,
               volume->device);
}

/* The injector died before it wrote anything: the old volume comes back. */
START_TEST(before_the_new_one_the_old_one_comes_back)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (int released = 0; released < 2; released++) {
        const char *kept = put(arena, &xfs);
        OWNED_JSON json_t *record = old_record("{}", &xfs);
        drive_inject(&fault_disk_shutdown, &context, record);
        if (released == 1)
            release_volume(record);
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
        drive_undo(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ABSENT);
        ck_assert_int_eq(access(kept, F_OK), 0);
    }
}
END_TEST

/* As mkfs leaves it when it is killed: what was at the beginning of the device is gone. */
static void die_half_way(const char *params, const struct disk_volume *volume)
{
    OWNED_JSON json_t *record = old_record(params, volume);
    OWNED_ARENA struct arena *arena = arena_new();
    static const char nothing[64 * 1024];

    drive_inject(&fault_disk_shutdown, &context, record);
    release_volume(record);
    OWNED_FD int device = open(volume->device, O_WRONLY | O_CLOEXEC);
    ck_assert_int_eq(pwrite(device, nothing, sizeof nothing, 0), sizeof nothing);
    ck_assert_int_eq(fsync(device), 0);
    close(take_fd(&device));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    expect_new_file_system(volume);
    put(arena, volume);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(access(put(arena, volume), F_OK), 0);
}

START_TEST(a_half_made_one_is_made_again)
{
    die_half_way("{}", &xfs);
    die_half_way("{'volume': 'wal'}", &ext4);
}
END_TEST

/* What the record calls the device is another volume's now. */
static void boot_elsewhere(struct disk_volume *volume, struct disk_volume *other, json_t *record,
                           int *ret_held)
{
    OWNED_FD int image = open(volume->image, O_RDWR | O_CLOEXEC);

    disk_volume_down(volume);
    disk_volume_down(other);
    disk_volume_up(other);
    ck_assert_int_eq(volume_attach(image, "test", ret_held, volume->device, NULL), STATUS_OK);
    json_object_set_new(record, "source", json_string(other->device));
    json_object_set_new(record, "boot_id", json_string("another boot"));
}

/* The power went during the mkfs: the node boots without the volume. */
static void lose_power_half_way(const char *params, struct disk_volume *volume,
                                struct disk_volume *other)
{
    OWNED_JSON json_t *record = old_record(params, volume);
    OWNED_ARENA struct arena *arena = arena_new();
    static const char nothing[4096];
    OWNED_FD int held = -1;

    drive_inject(&fault_disk_shutdown, &context, record);
    release_volume(record);
    OWNED_FD int device = open(volume->device, O_WRONLY | O_CLOEXEC);
    ck_assert_int_eq(pwrite(device, nothing, sizeof nothing, 0), sizeof nothing);
    ck_assert_int_eq(fsync(device), 0);
    close(take_fd(&device));
    boot_elsewhere(volume, other, record, &held);
    const char *kept = put(arena, other);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    expect_new_file_system(volume);
    put(arena, volume);
    ck_assert_int_eq(access(kept, F_OK), 0);
}

/* fstab has a device name, which is the other disk's after the boot. */
START_TEST(another_disk_at_its_path_is_left_alone)
{
    OWNED_FD int held = -1;
    struct stat info;

    ck_assert_int_eq(chmod(xfs.path, 0700), 0);
    OWNED_JSON json_t *record = old_record("{}", &xfs);
    boot_elsewhere(&xfs, &ext4, record, &held);
    ck_assert_int_eq(chmod(ext4.path, 0755), 0);
    ck_assert_int_eq(mount(ext4.device, xfs.path, "ext4", 0, NULL), 0);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(umount(xfs.path), 0);
    ck_assert_int_eq(stat(ext4.path, &info), 0);
    ck_assert_uint_eq(info.st_mode & 0777, 0755);
}
END_TEST

START_TEST(a_boot_without_it_ends_with_an_empty_one)
{
    lose_power_half_way("{}", &xfs, &ext4);
    lose_power_half_way("{'volume': 'wal'}", &ext4, &xfs);
}
END_TEST

/* The power went before that: whoever boots without the volume gets the old one back. */
START_TEST(a_boot_without_it_finds_the_old_one)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *kept = put(arena, &xfs);
    OWNED_JSON json_t *record = old_record("{}", &xfs);
    OWNED_FD int held = -1;

    drive_inject(&fault_disk_shutdown, &context, record);
    boot_elsewhere(&xfs, &ext4, record, &held);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(access(kept, F_OK), 0);
}
END_TEST

/* The device is held, so that nothing can be mounted: what is whole is not made anew for that. */
START_TEST(a_volume_that_cannot_be_mounted_is_not_erased)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *kept = put(arena, &xfs);
    OWNED_JSON json_t *record = old_record("{}", &xfs);
    struct error err = {0};

    drive_inject(&fault_disk_shutdown, &context, record);
    release_volume(record);
    OWNED_FD int device = open(xfs.device, O_RDONLY | O_EXCL | O_CLOEXEC);
    ck_assert_int_ge(device, 0);
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_SYSTEM);
    ck_assert_msg(strstr(err.message, "could not mount") != NULL, "%s", err.message);
    close(take_fd(&device));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(access(kept, F_OK), 0);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {
        before_the_new_one_the_old_one_comes_back,     a_half_made_one_is_made_again,
        a_boot_without_it_ends_with_an_empty_one,      a_boot_without_it_finds_the_old_one,
        a_volume_that_cannot_be_mounted_is_not_erased, another_disk_at_its_path_is_left_alone};

    if (why == NULL) {
        disk_volume_make("xfs", &xfs);
        disk_volume_make("ext4", &ext4);
    }
    return run_suite_unless(why, "unfinished mkfs", 60, setup, teardown, tests, countof(tests));
}
