/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <errno.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "lib/base/owned.h"
#include "lib/kernel/kmsg.h"
#include "lib/kernel/mounts.h"
#include "lib/kernel/proc.h"
#include "tests/support/suite.h"

START_TEST(the_walk_finds_this_process_once)
{
    OWNED_DIR DIR *proc = proc_open();
    int found = 0;

    for (pid_t pid; (pid = proc_next(proc)) != 0; errno = ENOENT)
        found += pid == getpid();
    ck_assert_int_eq(errno, 0);
    ck_assert_int_eq(found, 1);
    ck_assert_int_eq(proc_next(NULL), 0);
}
END_TEST

START_TEST(a_name_may_look_like_the_fields_after_it)
{
    struct proc_stat own, parent;

    ck_assert_int_eq(prctl(PR_SET_NAME, "a) Z 1 (b"), 0);
    ck_assert(proc_stat(getpid(), &own) && proc_stat(getppid(), &parent));
    ck_assert_str_eq(own.name, "a) Z 1 (b");
    ck_assert_int_eq(own.state, 'R');
    ck_assert_int_eq(own.parent, parent.pid);
    ck_assert_uint_eq(own.flags & 0x44, 0x40); /* PF_FORKNOEXEC, and not PF_EXITING */
    ck_assert_uint_gt(parent.start_ticks, 0);
    ck_assert_uint_ge(own.start_ticks, parent.start_ticks);
}
END_TEST

START_TEST(links_are_read_and_a_missing_process_fails)
{
    char directory[PATH_MAX], text[PATH_MAX];
    struct proc_stat found;

    ck_assert_ptr_nonnull(getcwd(directory, sizeof directory));
    ck_assert(proc_link(PROC_SELF, "cwd", text));
    ck_assert_str_eq(text, directory);
    ck_assert_int_eq(proc_read(INT_MAX, "comm", text, sizeof text), -1);
    ck_assert_str_eq(text, "");
    ck_assert(!proc_link(INT_MAX, "cwd", text));
    ck_assert(!proc_stat(INT_MAX, &found));
}
END_TEST

static char mountinfo[] =
    "22 1 259:1 / / rw,relatime shared:1 master:2 - ext4 /dev/nvme0n1p1 rw,errors=remount-ro\n"
    "a damaged line\n"
    "31 22 0:27 /a\\134b /my\\040groups rw - cgroup  rw,cpu,cpuacct\n";
static char swaps[] = "Filename\t\tType\t\tSize\t\tUsed\t\tPriority\n"
                      "/swap\\040file      file\t\t1048572\t\t12\t\t-2\n"
                      "/dev/sda2         partition\t4096\t\t0\t\t5\n";

/* Replaces the C library's function in this program. */
FILE *fopen(const char *path, const char *mode)
{
    char *text = strcmp(path, "/proc/swaps") == 0            ? swaps
                 : strcmp(path, "/proc/self/mountinfo") == 0 ? mountinfo
                                                             : NULL;

    return text != NULL ? fmemopen(text, strlen(text), "r") : fopen64(path, mode);
}

START_TEST(mounts_are_read_with_any_tags_and_escapes)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry *mounts = NULL;
    size_t count = 0;

    ck_assert_int_eq(mounts_read(arena, &mounts, &count, NULL), STATUS_OK);
    ck_assert_uint_eq(count, 2);
    ck_assert_str_eq(mounts[0].device, "259:1");
    ck_assert_str_eq(mounts[0].options, "rw,relatime");
    ck_assert_str_eq(mounts[0].source, "/dev/nvme0n1p1");
    ck_assert_str_eq(mounts[1].root, "/a\\b");
    ck_assert_str_eq(mounts[1].point, "/my groups");
    ck_assert_str_eq(mounts[1].type, "cgroup");
    ck_assert_str_eq(mounts[1].super, "rw,cpu,cpuacct");
}
END_TEST

START_TEST(swap_areas_are_read_without_the_heading)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct swap_area *areas = NULL;

    ck_assert_uint_eq(swaps_read(arena, &areas), 2);
    ck_assert_str_eq(areas[0].path, "/swap file");
    ck_assert_str_eq(areas[0].size_kib, "1048572");
    ck_assert_str_eq(areas[0].priority, "-2");
    ck_assert_str_eq(areas[1].type, "partition");
}
END_TEST

/* Like /dev/kmsg, a packet socket gives one record to each read(). */
START_TEST(log_records_are_split_and_malformed_ones_skipped)
{
    static const char *const records[] = {"6,41,1000,-;one; two\n SUBSYSTEM=pci\n", "junk\n",
                                          "3,43,5000000000,c,caller=T1;three\n"};
    struct kmsg_record record;
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends), 0);
    for (size_t i = 0; i < countof(records); i++)
        ck_assert_int_gt(write(ends[1], records[i], strlen(records[i])), 0);
    ck_assert(kmsg_next(ends[0], &record));
    ck_assert_int_eq(record.sequence, 41);
    ck_assert_str_eq(record.message, "one; two");
    ck_assert(kmsg_next(ends[0], &record));
    ck_assert_str_eq(record.message, "three");
    ck_assert(!kmsg_next(ends[0], &record));
    ck_assert_int_eq(record.sequence, 43);
    ck_assert_int_eq(record.us, 5000000000);
}
END_TEST

TEST_MAIN("kernel", 10, NULL, NULL, the_walk_finds_this_process_once,
          a_name_may_look_like_the_fields_after_it, links_are_read_and_a_missing_process_fails,
          mounts_are_read_with_any_tags_and_escapes, swap_areas_are_read_without_the_heading,
          log_records_are_split_and_malformed_ones_skipped)
