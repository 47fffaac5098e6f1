/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * Drives that swap their names in a boot. They are loop devices, with the names of NVMe drives and
 * udev's links in a /dev of this test's own.
 */
#include <check.h>
#include <fcntl.h>
#include <sched.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/mount.h>

#include "agents/fingerprint/fingerprint.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/residue_case.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

static struct disk_volume disks[2];
static struct topology topology;
extern const struct ha_driver ha_manual;
static const struct residue_question question = {.topology = &topology, .manager = &ha_manual};
static const char *boot_id = "first";

static json_t *take(void *)
{
    const struct method_call call = {.state_folder = "/nowhere"};
    json_t *fingerprint = json_pack("{s:s}", "boot_id", boot_id);

    ck_assert_int_eq(fingerprint_mounts(&call, fingerprint, NULL), STATUS_OK);
    return fingerprint;
}

/* Disk A gets the name nvme`a`n1, and B the other one. */
static void name_disks(int a)
{
    OWNED_ARENA struct arena *arena = arena_new();

    residue_sh(arena_printf(arena,
                            "name() { rm -f /dev/nvme$2n1; cp -a $1 /dev/nvme$2n1;"
                            " ln -sf ../../nvme$2n1 /dev/disk/by-id/nvme-$3;"
                            " ln -sf ../../nvme$2n1 /dev/disk/by-uuid/$3; };"
                            "name %s %d A; name %s %d B",
                            disks[0].device, a, disks[1].device, 1 - a));
}

static void setup(void)
{
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    disk_volume_up(&disks[0]);
    disk_volume_up(&disks[1]);
    residue_sh("mount --make-rprivate /; mkdir -p /tmp/dev /tmp/data; mount -t tmpfs none /tmp/dev;"
               "cp -ax /dev/. /tmp/dev; mount --bind /tmp/dev /dev; rm -rf /dev/disk;"
               "mkdir -p /dev/disk/by-id /dev/disk/by-uuid");
    name_disks(0);
    residue_sh("mount /dev/nvme0n1 /tmp/data; touch /tmp/data/of-a");
}

static void teardown(void)
{
    residue_sh("umount /tmp/data");
    disk_volume_down(&disks[0]);
    disk_volume_down(&disks[1]);
}

/* `source` is what the boot mounts, or NULL. */
static json_t *differences_after_boot(const json_t *before, const char *source)
{
    OWNED_ARENA struct arena *arena = arena_new();

    residue_sh("umount /tmp/data");
    name_disks(1);
    boot_id = "second";
    if (source != NULL)
        residue_sh(arena_printf(arena, "mount %s /tmp/data", source));
    OWNED_JSON json_t *after = take(NULL);
    return residue_compared(question, before, after);
}

static void expect_remedy_brings_a(const json_t *before, const json_t *found)
{
    const char *remedy = json_text(json_array_get(found, 0), "remedy", "");

    ck_assert_uint_eq(json_array_size(found), 1);
    ck_assert_msg(strstr(remedy, " /dev/disk/by-uuid/A /tmp/data") != NULL, "%s", remedy);
    residue_sh(remedy);
    residue_sh("test -e /tmp/data/of-a");
    residue_expect_clean("the disk", before, take, NULL, question);
}

START_TEST(the_same_disk_under_another_name_is_no_leftover)
{
    OWNED_JSON json_t *before = take(NULL);
    OWNED_JSON json_t *found = differences_after_boot(before, "/dev/nvme1n1");

    ck_assert_uint_eq(json_array_size(found), 0);
    residue_sh("mv /dev/disk/by-uuid/A /dev/disk/by-uuid/new"); /* as after node.erase */
    residue_expect_clean("a new file system", before, take, NULL, question);
}
END_TEST

START_TEST(another_disk_under_the_same_name_is_found)
{
    OWNED_JSON json_t *before = take(NULL);
    OWNED_JSON json_t *found = differences_after_boot(before, "/dev/nvme0n1");

    expect_remedy_brings_a(before, found);
}
END_TEST

START_TEST(a_missing_disk_is_mounted_by_its_uuid)
{
    OWNED_JSON json_t *before = take(NULL);
    OWNED_JSON json_t *found = differences_after_boot(before, NULL);

    expect_remedy_brings_a(before, found);
}
END_TEST

#define SWAP(disk)                                                                                 \
    "{'type': 'partition', 'size_kib': '9', '_links': ['/dev/disk/by-id/nvme-" disk "']}"
#define IO(number, disk)                                                                           \
    "'/tmp/io.max " number "': {'file': '/tmp/io.max', 'device': '" number                         \
    "', 'value': 'riops=9', '_links': ['/dev/disk/by-id/nvme-" disk "']}"

static json_t *parsed(const char *text)
{
    char json[1024];

    drive_quotes(text, json);
    return json_loads(json, 0, NULL);
}

/* Swap and limits are the whole host's, so their sections are written here. */
START_TEST(swap_and_limits_follow_their_disk)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *before = parsed("{'boot_id': 'a', 'swaps': {'/dev/nvme1n1': " SWAP(
        "B") "}, 'cgroup_io': {" IO("259:0", "A") "}}");
    OWNED_JSON json_t *same = parsed("{'boot_id': 'b', 'swaps': {'/dev/nvme0n1': " SWAP(
        "B") "}, 'cgroup_io': {" IO("259:1", "A") "}}");
    OWNED_JSON json_t *other =
        parsed("{'boot_id': 'b', 'swaps': {}, 'cgroup_io': {" IO("259:0", "B") "}}");
    OWNED_JSON json_t *none = residue_compared(question, before, same);
    OWNED_JSON json_t *found = residue_compared(question, before, other);

    ck_assert_uint_eq(json_array_size(none), 0);
    ck_assert_uint_eq(json_array_size(found), 2);
    ck_assert_str_eq(json_text(json_array_get(found, 0), "remedy", ""),
                     "swapon /dev/disk/by-id/nvme-B");
    residue_sh(json_text(json_array_get(found, 1), "remedy", "false"));
    residue_sh(arena_printf(arena, "grep -q \"^$(cat /sys/block/%s/dev) rbps=max \" /tmp/io.max",
                            disks[1].device + strlen("/dev/")));
}
END_TEST

/* Its record has the name of the first boot, and no serial number. */
START_TEST(an_undo_finds_a_disk_without_a_serial_number_by_its_uuid)
{
    const struct fault *fault = fault_find("disk.shutdown");
    const struct fault_volume volume = {"data", disks[0].path};
    const struct fault_context context = {.node = "n1",
                                          .uid = "test",
                                          .deadline_ns = deadline_in_ms(20000),
                                          .volume_count = 1,
                                          .volumes = &volume};
    OWNED_FD int held = open(disks[0].device, O_RDONLY | O_CLOEXEC);

    residue_sh("umount /tmp/data");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    json_object_del(record, "disk");
    json_object_update_new(record,
                           json_pack("{s:s, s:s}", "source", "/dev/nvme0n1", "boot_id", "first"));
    ck_assert_int_eq(umount(volume.path), 0);
    name_disks(1);
    drive_undo(fault, &context, record);
    residue_sh("test -e /tmp/volume-xfs/of-a; mount /dev/nvme1n1 /tmp/data");
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {
        the_same_disk_under_another_name_is_no_leftover, another_disk_under_the_same_name_is_found,
        a_missing_disk_is_mounted_by_its_uuid, swap_and_limits_follow_their_disk,
        an_undo_finds_a_disk_without_a_serial_number_by_its_uuid};

    if (why == NULL) {
        disk_volume_make("xfs", &disks[0]);
        disk_volume_make("ext4", &disks[1]);
    }
    return run_suite_unless(why, "fingerprint of disks", 60, setup, teardown, tests,
                            countof(tests));
}
