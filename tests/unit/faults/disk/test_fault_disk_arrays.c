/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Failure and stall of md RAID0 and striped LVM, on the two NVMe drives that `make vm` has for it.
 */
#include <check.h>
#include <glob.h>
#include <stdcountof.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define VOLUME "/tmp/array"
#define DIRECT_READ "dd if=" VOLUME "/kept of=/dev/null bs=1M iflag=direct"

static const struct fault_volume volume = {"data", VOLUME};
static struct fault_context context = {
    .node = "n1", .uid = "test-arrays", .volume_count = 1, .volumes = &volume};

static void setup(void)
{
    context.deadline_ns = deadline_in_ms(120000);
}

static void teardown(void)
{
    drive_done();
}

static void undo(const struct fault *fault, const json_t *record)
{
    drive_undo(fault, &context, record);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    must_shell(DIRECT_READ " && cd " VOLUME " && cp kept new && sync new && md5sum -c /tmp/sum");
}

static void stall(bool reads)
{
    const struct fault *fault = fault_find("disk.freeze");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'reads': true}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("read_hung_ms") > 0, reads);
    must_shell("rm -f /tmp/read; setsid -f sh -c '" DIRECT_READ
               " && touch /tmp/read' >/dev/null 2>&1; "
               "sleep 1; [ %s -e /tmp/read ]",
               reads ? "!" : "");
    undo(fault, record);
    must_shell("until [ -e /tmp/read ]; do sleep 0.1; done");
}

static void fail_all(void)
{
    const struct fault *fault = fault_find("disk.shutdown");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    must_shell("! " DIRECT_READ " && ! touch " VOLUME "/refused");
    undo(fault, record);
}

/* `ordeal doctor` prints this hint. */
static void expect_nearest(const char *name, const char *with, const char *nearest)
{
    OWNED_JSON json_t *params = drive_params(fault_find(name), with);
    struct error err = {0};

    ck_assert_int_eq(fault_call_supported(fault_find(name), &context, params, &err),
                     STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(err.hint, nearest) != NULL, "%s", err.hint);
}

/* Leaves it mounted. */
static void exercise(const char *mkfs, const char *device, bool reads)
{
    must_shell("mkdir -p " VOLUME " && %s -q %s && mount %s " VOLUME " && cd " VOLUME
               " && head -c 2M /dev/urandom >kept && md5sum kept >/tmp/sum && sync -f .",
               mkfs, device, device);
    stall(reads);
    fail_all();
    expect_nearest("disk.remove", "{}", "disk.shutdown");
    expect_nearest("disk.error", "{}", "disk.shutdown");
    expect_nearest("disk.delay", "{'delay': 9}", "disk.freeze");
}

START_TEST(md_raid0)
{
    must_shell(
        "modprobe raid0 && mdadm --create /dev/md0 --run --level 0 --raid-devices 2 $DRIVES");
    exercise("mkfs.xfs -f", "/dev/md0", false);
    must_shell("umount " VOLUME);
    exercise("mkfs.ext4 -F", "/dev/md0", false);
    must_shell("umount " VOLUME
               " && dmsetup create pgdata --table \"0 $(blockdev --getsz /dev/md0) "
               "linear /dev/md0 0\" && mount /dev/mapper/pgdata " VOLUME);
    stall(true);
    must_shell("umount " VOLUME
               " && dmsetup remove pgdata && mdadm --stop /dev/md0 && wipefs -a $DRIVES");
}
END_TEST

static void meet_another_program(void)
{
    const struct fault *fault = fault_find("disk.freeze");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'reads': true}");
    struct error err = {0};

    drive_inject(fault, &context, record);
    must_shell("dmsetup table pg-data | dmsetup reload pg-data");
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_CONFLICT);
    must_shell("dmsetup resume pg-data");
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    undo(fault, record);
}

START_TEST(striped_lvm)
{
    must_shell("vgcreate -y pg $DRIVES && lvcreate -y --stripes 2 -l 100%%FREE -n data pg && "
               "dmsetup table pg-data | grep 'striped 2'");
    exercise("mkfs.xfs -f", "/dev/mapper/pg-data", true);
    must_shell("umount " VOLUME);
    exercise("mkfs.ext4 -F", "/dev/mapper/pg-data", true);
    meet_another_program();
    must_shell("umount " VOLUME " && vgremove -y pg && wipefs -a $DRIVES");
}
END_TEST

/* Sets $DRIVES to those whose serial numbers mark them for this test. */
static bool find_drives(void)
{
    OWNED_BUFFER struct buffer drives = BUFFER(256);
    glob_t found = {0};
    int count = 0;

    glob("/sys/block/nvme*/device/serial", 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *name = found.gl_pathv[i] + strlen("/sys/block/");
        char serial[64];

        if (file_read_text(found.gl_pathv[i], serial, sizeof serial) <= 0 ||
            strstr(serial, "ordeal-array") != serial)
            continue;
        buffer_printf(&drives, " /dev/%.*s", (int) strcspn(name, "/"), name);
        count++;
    }
    globfree(&found);
    return count == 2 && setenv("DRIVES", buffer_text(&drives), 1) == 0;
}

int main(void)
{
    const TTest *const tests[] = {md_raid0, striped_lvm};

    return run_suite_unless(find_drives() ? throwaway_isolate()
                                          : "this host has no drives for an array",
                            "disk faults on arrays", 60, setup, teardown, tests, countof(tests));
}
