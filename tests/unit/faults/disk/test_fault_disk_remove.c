/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * disk.remove on a sysfs of the test's own, which says that the loop device below a small XFS is an
 * NVMe: what the fault writes there, and that the volume comes back from the disk that is found.
 * And on a real NVMe, where there is one that may be pulled.
 */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "faults/disk/disk_remount.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/lab/node/volume.h"

extern const struct fault fault_disk_remove;

#define SYSFS "/tmp/sys"
#define CONTROLLER SYSFS "/devices/pci0000:00/0000:00:1f.0"
#define SUBSYSTEM SYSFS "/devices/virtual/nvme-subsystem/nvme-subsys0"

static const struct fault *const fault = &fault_disk_remove;
static struct disk_volume xfs;
static const struct fault_volume volumes[] = {{"data", "/tmp/volume-xfs"}};
static struct fault_context context = {
    .node = "n1", .uid = "test-remove", .volume_count = 1, .volumes = volumes, .sysfs = SYSFS};

static void sh(const char *line)
{
    const char *argv[] = {"sh", "-ec", line, NULL};
    struct error err = {0};

    if (process_run(&(struct process_spec){.argv = argv, .timeout_ms = 10000}, NULL, &err) !=
        STATUS_OK)
        ck_abort_msg("%s\n%s", line, err.message);
}

/* Says that the loop device is an NVMe namespace; its name there does not matter. */
static void show(const char *device, const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct stat info;

    ck_assert_int_eq(stat(device, &info), 0);
    sh(arena_printf(arena,
                    "disk=" CONTROLLER "/nvme/%s/%sn1; mkdir -p $disk/holders;"
                    "echo eui.1234 >$disk/wwid; ln -s $disk " SYSFS "/dev/block/%u:%u;"
                    "ln -s $disk " SYSFS "/block/%s; : >" CONTROLLER "/remove",
                    name, name, major(info.st_rdev), minor(info.st_rdev),
                    device + strlen("/dev/")));
}

static void setup(void)
{
    disk_volume_up(&xfs);
    sh("rm -rf " SYSFS "; mkdir -p " SYSFS "/dev/block " SYSFS "/block " SYSFS "/bus/pci;"
       ": >" SYSFS "/bus/pci/rescan");
    show(xfs.device, "nvme0");
    context.deadline_ns = deadline_in_ms(20000);
}

static void teardown(void)
{
    drive_done();
    disk_volume_down(&xfs);
}

static struct mount_entry mount_now(struct arena *arena)
{
    struct mount_entry mount = {0};

    ck_assert_int_eq(disk_find_mount(arena, xfs.path, &mount, NULL), STATUS_OK);
    return mount;
}

static bool is_mounted(void)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return strcmp(mount_now(arena).point, xfs.path) == 0;
}

/* Not the one that the record names, which is dead. */
static void expect_other_device(const json_t *record)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert(is_mounted());
    ck_assert_str_ne(mount_now(arena).source, json_text(record, "source", ""));
}

static bool was_told(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && info.st_size == 1;
}

/*
 * What the kernel does on "remove". The file system is not told: it answers from memory until it
 * has something to write.
 */
static void take_away(void)
{
    ck_assert(was_told(CONTROLLER "/remove"));
    sh("rm -rf " CONTROLLER " " SYSFS "/dev/block/* " SYSFS "/block/*");
}

/*
 * And on "rescan": the disk has another name, for the old one may be taken still. `volume` is the
 * test's own copy when this runs in a child.
 */
static void bring_back(struct disk_volume *volume, int *ret_held)
{
    OWNED_FD int image = open(volume->image, O_RDWR | O_CLOEXEC);
    struct error err = {0};

    ck_assert_msg(volume_attach(image, "test", ret_held, volume->device, &err) == STATUS_OK, "%s",
                  err.message);
    show(volume->device, "nvme1");
}

static int obey_rescan(void *argument)
{
    int held = -1;

    while (!was_told(SYSFS "/bus/pci/rescan"))
        poll(NULL, 0, 5);
    bring_back(argument, &held);
    while (!is_mounted()) /* the device clears itself when nobody holds it */
        poll(NULL, 0, 5);
    return 0;
}

START_TEST(it_is_taken_off_the_bus_and_found_again)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct process kernel;

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
    take_away();
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "0000:00:1f.0"));
    ck_assert_int_eq(process_fork(obey_rescan, &xfs, &kernel, NULL), STATUS_OK);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(process_reap(&kernel, context.deadline_ns, NULL, NULL), STATUS_OK);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_other_device(record);
    drive_undo(fault, &context, record);
}
END_TEST

/*
 * Somebody undid half of it: the bus was searched, and the disk is there. What is mounted is the
 * old one still, or nothing.
 */
START_TEST(a_disk_that_is_back_already_is_mounted)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    for (int released = 0; released < 2; released++) {
        OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
        OWNED_FD int held = -1;

        drive_inject(fault, &context, record);
        take_away();
        if (released == 1)
            ck_assert_int_eq(disk_release(drive_read(scratch, disk_mount_schema(), record),
                                          context.deadline_ns, NULL),
                             STATUS_OK);
        bring_back(&xfs, &held);
        drive_expect(fault, &context, record, released == 1 ? EFFECT_PARTIAL : EFFECT_ACTIVE);
        drive_undo(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ABSENT);
        expect_other_device(record);
        close(take_fd(&held)); /* it clears itself when nobody holds it */
        teardown();
        setup();
    }
}
END_TEST

START_TEST(a_disk_that_does_not_come_back_is_told)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct error err = {0};

    drive_inject(fault, &context, record);
    take_away();
    context.deadline_ns = deadline_in_ms(1000);
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(err.message, "eui.1234 did not reappear"));
    context.deadline_ns = deadline_in_ms(20000);
    OWNED_FD int held = -1;
    bring_back(&xfs, &held);
    drive_undo(fault, &context, record); /* the guardian tries again */
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_boot_may_move_the_controller)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    json_object_update_new(record, json_pack("{s:s, s:s}", "boot_id", "another boot", "controller",
                                             SYSFS "/devices/pci0000:00/0000:00:1e.0"));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* An undo could take the one for the other. /dev/null stands for the second one's device. */
START_TEST(a_serial_number_that_two_disks_share_is_none)
{
    sh("mkdir " SYSFS "/block/null; echo eui.1234 >" SYSFS "/block/null/wwid");
    drive_expect_unsupported(fault, &context, "{}", "identifier of its own");
}
END_TEST

START_TEST(what_others_need_stays)
{
    sh("mkdir " CONTROLLER "/nvme/nvme0/nvme0n1/holders/dm-3");
    drive_expect_unsupported(fault, &context, "{}", "also serves dm-3");
    sh("rmdir " CONTROLLER "/nvme/nvme0/nvme0n1/holders/dm-3;"
       "link=" SYSFS "/dev/block/$(mountpoint -d /tmp); ln -s " CONTROLLER "/nvme/nvme0 $link");
    drive_expect_unsupported(fault, &context, "{}", "also serves /tmp");
    context.sysfs = NULL;
    drive_expect_unsupported(fault, &context, "{}", "not directly on an NVMe");
    context.sysfs = SYSFS;
}
END_TEST

static void use_native_multipath(void)
{
    sh("mkdir -p " SUBSYSTEM "; cd " SUBSYSTEM "; ln -s " CONTROLLER "/nvme/nvme0 .;"
       "mv nvme0/nvme0n1 .; mkdir nvme0/nvme0c0n1; cp nvme0n1/wwid nvme0/nvme0c0n1;"
       "for link in " SYSFS "/dev/block/* " SYSFS "/block/*; do ln -sfn $PWD/nvme0n1 $link; done;"
       "ln -s $PWD/nvme0/nvme0c0n1 " SYSFS "/block");
}

START_TEST(native_multipath_needs_one_local_controller)
{
    use_native_multipath();
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    ck_assert_str_eq(json_text(record, "controller", ""), CONTROLLER);
    sh("cd " SUBSYSTEM "; other=../../nvme-fabrics/ctl/nvme1; mkdir -p $other; ln -s $other .");
    drive_expect_unsupported(fault, &context, "{}", "more than one NVMe controller");
    sh("rm " SUBSYSTEM "/nvme0");
    drive_expect_unsupported(fault, &context, "{}", "on the PCI bus");
}
END_TEST

START_TEST(what_others_need_stays_under_native_multipath)
{
    use_native_multipath();
    sh("mkdir -p " SUBSYSTEM "/nvme0n2/nvme0n2p1/holders/dm-3");
    drive_expect_unsupported(fault, &context, "{}", "also serves dm-3");
    sh("cd " SUBSYSTEM "/nvme0n2; mv nvme0n2p1 ../nvme0/nvme0n3");
    drive_expect_unsupported(fault, &context, "{}", "also serves dm-3");
    sh("cd " SUBSYSTEM "; rm -r nvme0/nvme0n3;"
       "ln -s $PWD/nvme0n2 " SYSFS "/dev/block/$(mountpoint -d /tmp)");
    drive_expect_unsupported(fault, &context, "{}", "also serves /tmp");
}
END_TEST

/* ---- a real one: tests/vm/run gives its machine an NVMe for this ---- */

#define PULLED "/tmp/pulled"
static const char spare_serial[] = "ordeal-spare";

static bool is_spare(const char *disk)
{
    char path[300], serial[64] = "";

    snprintf(path, sizeof path, "/sys/block/%s/device/serial", disk);
    OWNED_FILE FILE *file = fopen(path, "re");
    return file != NULL && fgets(serial, sizeof serial, file) != NULL &&
           strncmp(serial, spare_serial, strlen(spare_serial)) == 0;
}

/* "/dev/nvme2n1"; NULL: there is none. */
static const char *find_spare(struct arena *arena)
{
    OWNED_DIR DIR *disks = opendir("/sys/block");
    const struct dirent *entry;

    while (disks != NULL && (entry = readdir(disks)) != NULL)
        if (strncmp(entry->d_name, "nvme", 4) == 0 && is_spare(entry->d_name))
            return arena_printf(arena, "/dev/%s", entry->d_name);
    return NULL;
}

static void rescan_meanwhile(struct arena *arena)
{
    const char *device;

    sh("echo 1 >/sys/bus/pci/rescan");
    while ((device = find_spare(arena)) == NULL || access(device, F_OK) != 0) {
        ck_assert(!deadline_passed(context.deadline_ns));
        poll(NULL, 0, 20);
    }
}

/* Idle, its file system notices nothing: not every kernel tells it. */
static void pull(bool found_already)
{
    static const struct fault_volume pulled[] = {{"data", PULLED}};
    struct fault_context real = {.node = "n1",
                                 .uid = "test-pull",
                                 .volume_count = 1,
                                 .volumes = pulled,
                                 .deadline_ns = context.deadline_ns};
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *record = drive_prepare(fault, &real, "{}");
    struct disk_state state = {0};

    drive_expect(fault, &real, record, EFFECT_ABSENT);
    drive_inject(fault, &real, record);
    ck_assert_ptr_null(find_spare(arena));
    ck_assert_int_eq(disk_look(PULLED, &state, NULL), STATUS_OK);
    printf("summary: disk.remove of a real NVMe: without it, its idle file system %s\n",
           disk_health_text(state.health));
    if (found_already)
        rescan_meanwhile(arena);
    drive_expect(fault, &real, record, EFFECT_ACTIVE);
    drive_undo(fault, &real, record);
    drive_expect(fault, &real, record, EFFECT_ABSENT);
    sh("grep -q kept " PULLED "/file; touch " PULLED "/new; sync -f " PULLED);
}

START_TEST(a_real_one_is_pulled_and_found)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *device = find_spare(arena);

    context.deadline_ns = deadline_in_ms(120000); /* an emulated machine is slow */
    sh(arena_printf(arena,
                    "mkfs.xfs -q -f %s; mkdir -p " PULLED "; mount %s " PULLED ";"
                    "echo kept >" PULLED "/file; sync -f " PULLED,
                    device, device));
    pull(false);
    pull(true);
    sh("umount " PULLED);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {it_is_taken_off_the_bus_and_found_again,
                                  a_disk_that_is_back_already_is_mounted,
                                  a_disk_that_does_not_come_back_is_told,
                                  what_others_need_stays,
                                  a_boot_may_move_the_controller,
                                  a_serial_number_that_two_disks_share_is_none,
                                  native_multipath_needs_one_local_controller,
                                  what_others_need_stays_under_native_multipath,
                                  a_real_one_is_pulled_and_found};

    OWNED_ARENA struct arena *arena = arena_new();
    size_t count = countof(tests);

    if (why == NULL)
        disk_volume_make("xfs", &xfs);
    if (find_spare(arena) == NULL) /* the last test is of it */
        count--;
    return run_suite_unless(why, "disk.remove", 60, setup, teardown, tests, count);
}
