/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The facts of a host, from a directory that stands for its root. */
#include <errno.h>
#include <signal.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "agents/host/host_facts.h"
#include "agents/host/host_health.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/suite.h"

static struct arena *arena;
static char *root;

static void setup(void)
{
    arena = arena_new();
    root = mkdtemp(arena_strdup(arena, "/tmp/host-facts-XXXXXX"));
    ck_assert_ptr_nonnull(root);
}

static void teardown(void)
{
    OWNED_RESULT struct process_result result = {0};
    const char *const argv[] = {"rm", "-r", root, NULL};

    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 10000}, &result, NULL),
        STATUS_OK);
    arena_free(arena);
}

/* Creates the directories above it. */
static const char *place(const char *directory, const char *name)
{
    char *path = arena_printf(arena, "%s/%s/%s", root, directory, name);

    for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/')) != NULL;
         *slash = '/') {
        *slash = '\0';
        mkdir(path, 0700);
    }
    return path;
}

static void put(const char *directory, const char *name, const char *text)
{
    OWNED_FILE FILE *file = fopen(place(directory, name), "we");

    ck_assert_ptr_nonnull(file);
    fprintf(file, "%s\n", text);
}

static void link_to(const char *target, const char *directory, const char *name)
{
    ck_assert_int_eq(symlink(arena_printf(arena, "%s/%s", root, target), place(directory, name)),
                     0);
}

/* ---- drives ---- */

#define NVME0 "sys/devices/pci0/nvme0/nvme0n1"
#define NVME1 "sys/devices/pci1/nvme1/nvme1n1"
#define MD "sys/devices/virtual/block/md0"
#define DM "sys/devices/virtual/block/dm-0"

static void queue(const char *device, const char *write_cache, const char *fua)
{
    put(device, "queue/write_cache", write_cache);
    put(device, "queue/fua", fua);
}

static json_t *mount_on(const char *device)
{
    const struct mount_entry mount = {
        .device = device, .point = "/data", .type = "zfs", .super = "rw,nobarrier"};

    const struct host_mount facts = host_mount_facts(arena, root, &mount);

    return json_own(arena, JSON_FROM(host_mount, &facts));
}

static const json_t *drive(const json_t *facts, const char *name)
{
    const json_t *drives = json_object_get(facts, "drives");

    for (size_t i = 0; i < json_array_size(drives); i++)
        if (strcmp(json_text(json_array_get(drives, i), "name", ""), name) == 0)
            return json_array_get(drives, i);
    ck_abort_msg("no drive %s", name);
    return NULL;
}

static void assert_drive(const char *name, bool cache, const char *write_through)
{
    const json_t *facts = mount_on("259:1"), *found = drive(facts, name);

    ck_assert_ptr_null(json_object_get(facts, "unknown"));
    ck_assert_str_eq(json_text(facts, "options", ""), "rw,nobarrier");
    ck_assert(json_flag(found, "volatile_cache", !cache) == cache);
    ck_assert_pstr_eq(json_text(found, "write_through", NULL), write_through);
}

START_TEST(an_overridden_cache_differs_from_none)
{
    put(NVME0 "/nvme0n1p1", "partition", "1");
    link_to(NVME0 "/nvme0n1p1", "sys/dev/block", "259:1");
    queue(NVME0, "write back", "1");
    assert_drive("nvme0n1", true, NULL);
    queue(NVME0, "write through", "1");
    assert_drive("nvme0n1", true, "nvme0n1");
    queue(NVME0, "write through", "0");
    assert_drive("nvme0n1", false, "nvme0n1");
}
END_TEST

START_TEST(drives_are_found_below_lvm_and_md)
{
    put(NVME0 "/nvme0n1p2", "partition", "2");
    queue(NVME0, "write back", "1");
    queue(NVME1, "write through", "0");
    queue(MD, "write back", "1");
    queue(DM, "write back", "1");
    link_to(NVME0 "/nvme0n1p2", MD "/slaves", "nvme0n1p2");
    link_to(NVME1, MD "/slaves", "nvme1n1");
    link_to(MD, DM "/slaves", "md0");
    link_to(DM, "sys/dev/block", "259:1");
    ck_assert_uint_eq(json_array_size(json_object_get(mount_on("259:1"), "drives")), 2);
    assert_drive("nvme0n1", true, NULL);
    assert_drive("nvme1n1", false, "nvme1n1");
    queue(DM, "write through", "1");
    assert_drive("nvme0n1", true, "dm-0");
}
END_TEST

START_TEST(what_sysfs_does_not_show_is_unknown)
{
    ck_assert_str_eq(json_text(mount_on("0:52"), "unknown", ""),
                     "sysfs shows no block device for /data (zfs)");
    put(NVME0, "queue/write_cache", "write through");
    link_to(NVME0, "sys/dev/block", "259:1");
    ck_assert_str_eq(json_text(mount_on("259:1"), "unknown", ""),
                     "sysfs does not show the cache of nvme0n1");
}
END_TEST

START_TEST(firmware_and_timeout_also_under_multipath)
{
    queue(NVME0, "write back", "1");
    link_to(NVME0, "sys/dev/block", "259:1");
    ck_assert_ptr_null(json_object_get(drive(mount_on("259:1"), "nvme0n1"), "io_timeout_ms"));
    put(NVME0, "device/firmware_rev", "1.0     ");
    put(NVME0, "device/nvme3/nvme0c3n1/queue/io_timeout", "30000");
    ck_assert_str_eq(json_text(drive(mount_on("259:1"), "nvme0n1"), "firmware", ""), "1.0");
    ck_assert_int_eq(json_number(drive(mount_on("259:1"), "nvme0n1"), "io_timeout_ms", 0), 30000);
    put(NVME0, "queue/io_timeout", "255000");
    ck_assert_int_eq(json_number(drive(mount_on("259:1"), "nvme0n1"), "io_timeout_ms", 0), 255000);
}
END_TEST

/* ---- health ---- */

START_TEST(the_health_of_a_mirror)
{
    const struct session session = {.is_database = true, .database.data = "/proc"};
    struct nvme_messages messages = {.fd = -1};
    struct mount_entry mount;

    ck_assert(!host_health_applies(root, &session));
    put("sys/block/nvme0n1", "size", "1");
    ck_assert(host_health_applies(root, &session));
    ck_assert_pstr_eq(host_health(arena, root, &session, &messages).unknown,
                      "sysfs shows no block device for /proc (proc)");
    ck_assert_int_eq(disk_find_mount(arena, "/proc", &mount, NULL), STATUS_OK);
    queue(DM, "write back", "1");
    link_to(DM, "sys/dev/block", mount.device);
    ck_assert(!host_health_applies(root, &session));

    link_to(MD, DM "/slaves", "md0");
    link_to(NVME0, MD "/slaves", "nvme0n1");
    put(MD, "md/array_state", "clean");
    put(MD, "md/degraded", "1");
    put(MD, "md/sync_action", "recover");
    put(NVME0, "device/serial", "S1  ");
    const struct nvme_sample sample = host_health(arena, root, &session, &messages);
    ck_assert(sample.drives.count == 1 && sample.arrays.count == 1 && sample.kernel == NULL);
    ck_assert_int_eq(sample.arrays.items[0].degraded, 1);
    ck_assert_str_eq(sample.arrays.items[0].state, "clean");
    ck_assert_str_eq(sample.arrays.items[0].sync_action, "recover");
    ck_assert_str_eq(sample.drives.items[0].serial, "S1");
    ck_assert_int_eq(sample.drives.items[0].failure.value, ENOENT);
    ck_assert(!sample.drives.items[0].critical_warning.known);
}
END_TEST

/* Like /dev/kmsg, the socket gives one record for each read. */
START_TEST(errors_and_resets_in_the_kernels_log)
{
    static const char *const texts[] = {
        "nvme nvme1: I/O 12 QID 3 timeout, aborting",
        "nvme nvme1: I/O 12 (Write) QID 3 timeout, aborting",
        "nvme nvme1: I/O tag 12 (100c) opcode 0x1 (Write) QID 3 timeout, reset controller",
        "nvme nvme1: I/O tag 12 (100c) QID 3 timeout, completion polled",
        "nvme nvme1: controller is down; will reset: CSTS=0xffffffff, PCI_STATUS=0x10",
        "nvme nvme1: Device not ready; aborting reset, CSTS=0x1",
        "nvme nvme1: resetting controller",
        "nvme nvme1: queue 3: timeout request 0x41 type 4",
        "nvme nvme1: queue 3: timeout cid 0x41 type 4 opcode 0x1 (Write)",
        "nvme nvme1: NVME-FC{0.3}: io timeout: opcode 1 fctype 0",
        "nvme nvme1: NVME-FC{0}: controller connectivity lost.",
        "nvme nvme1: failed nvme_keep_alive_end_io error=10",
        "nvme nvme1: frozen state error detected, reset controller",
        "nvme nvme1: failure state error detected, request disconnect",
        "nvme nvme1: restart after slot reset",
        "nvme nvme1: ANATT timeout, resetting controller.",
        "nvme nvme1: Disabling device after reset failure: -19",
        "nvme nvme1: starting error recovery",
        "nvme nvme1: data digest error: recv 0x1 expected 0x2",
        "block nvme1n1: no usable path - requeuing I/O",
        "nvme1n1: Read(0x2) @ LBA 8, 8 blocks, Unrecovered Read Error (sct 0x2 / sc 0x81) DNR",
        "critical medium error, dev nvme1n1, sector 8 op 0x0:(READ) flags 0x0",
        "blk_update_request: I/O error, dev nvme1n1, sector 8 op 0x1:(WRITE) flags 0x0"};
    static const char *const harmless[] = {
        "nvme nvme1: Shutdown timeout set to 8 seconds",
        "nvme nvme1: missing or invalid SUBNQN field.",
        "nvme nvme1: controller capabilities changed, reset may be required to take effect.",
        "nvme1: Identify(0x6), Invalid Field in Command (sct 0x0 / sc 0x2) DNR",
        "operation not supported error, dev nvme1n1, sector 8 op 0x9:(WRITE_ZEROES) flags 0x0",
        "I/O error, dev loop0, sector 8 op 0x0:(READ) flags 0x0"};
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends), 0);
    struct nvme_messages messages = {.fd = ends[0]};
    for (size_t i = 0; i < countof(texts); i++) {
        dprintf(ends[1], "4,1,%zu,-;%s\n SUBSYSTEM=nvme\n", i, texts[i]);
        for (size_t k = 0; k < countof(harmless); k++)
            dprintf(ends[1], "6,2,99,-;%s\n", harmless[k]);
        const struct nvme_message *last =
            host_health(arena, root, &(struct session){0}, &messages).kernel;
        ck_assert_str_eq(last->text, texts[i]);
        ck_assert_int_eq(last->us, (int64_t) i);
    }
    close(ends[0]);
    close(ends[1]);
}
END_TEST

/* ---- boot ---- */

static const json_t *starts(const char *cgroups)
{
    put("proc/7", "cgroup", cgroups);
    return json_object_get(json_own(arena, host_boot_facts(root, "/state", 7)), "starts");
}

START_TEST(only_an_enabled_unit_starts_at_boot)
{
    static const char unit[] = "0::/system.slice/ordeald.service";

    ck_assert(json_is_null(starts(unit)));
    put("run/systemd/system/multi-user.target.wants", "ordeald.service", "");
    ck_assert(json_is_false(starts(unit)));
    put("etc/systemd/system/multi-user.target.wants", "ordeald.service", "");
    ck_assert(json_is_true(starts(unit)));
    ck_assert(json_is_true(starts("0::/system.slice/ordeald.service/jobs")));
    ck_assert(
        json_is_true(starts("4:memory:/\n1:name=systemd:/system.slice/ordeald.service\n0::/")));
    ck_assert(json_is_false(starts("0::/user.slice/user-1000.slice/session-3.scope")));
    ck_assert(json_is_null(starts("0::/system.slice/cron.service")));
    ck_assert(json_is_null(starts("")));
}
END_TEST

START_TEST(the_supervisor_needs_cron)
{
    put("state", "supervisor.pid", "5");
    ck_assert(json_is_false(starts("0::/")));
    put("etc/cron.d", "ordeald", "");
    ck_assert(json_is_true(starts("0::/")));
}
END_TEST

/* A copy of `sleep` stands for etcd, with a file of its store as standard input. */
START_TEST(a_dcs_member_is_found_by_its_open_files)
{
    const char *program = place("bin", "etcd");
    const char *script = "cp /bin/sleep \"$0\" && exec \"$0\" 20 <\"$1\"";
    const struct mount_entry mounts[] = {{.point = "/proc"}, {.point = root}};
    int64_t deadline_ns = deadline_in_ms(10000);
    bool found = false;

    put("member/snap", "db", "");
    pid_t pid = fork();
    ck_assert_int_ge(pid, 0);
    if (pid == 0)
        _exit(execl("/bin/sh", "sh", "-c", script, program, place("member/snap", "db"), NULL));
    while (!found && wait_more(deadline_ns, 20))
        found = strcmp(json_text(json_own(arena, host_dcs_facts(mounts, 2)), "shared_mount", ""),
                       root) == 0;
    const json_t *apart = json_own(arena, host_dcs_facts(mounts, 1));
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    ck_assert(found);
    ck_assert_str_eq(json_text(apart, "program", ""), "etcd");
    ck_assert_ptr_null(json_object_get(apart, "shared_mount"));
}
END_TEST

TEST_MAIN("host facts", 20, setup, teardown, an_overridden_cache_differs_from_none,
          drives_are_found_below_lvm_and_md, what_sysfs_does_not_show_is_unknown,
          firmware_and_timeout_also_under_multipath, the_health_of_a_mirror,
          errors_and_resets_in_the_kernels_log, only_an_enabled_unit_starts_at_boot,
          the_supervisor_needs_cron, a_dcs_member_is_found_by_its_open_files)
