/* SPDX-License-Identifier: MIT */
/* tier: fast */
#include <errno.h>
#include <mntent.h>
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

START_TEST(the_mount_table_agrees_with_the_c_library)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct disk_mount *mounts = NULL;
    size_t count = 0, compared = 0;
    FILE *table = setmntent("/proc/self/mounts", "re");

    ck_assert_int_eq(disk_read_mounts(arena, &mounts, &count, NULL), STATUS_OK);
    /* Only these: other mounts come and go while tests run. */
    for (const struct mntent *entry; (entry = getmntent(table)) != NULL;) {
        bool listed = false;

        if (strcmp(entry->mnt_dir, "/proc") != 0 && strncmp(entry->mnt_dir, "/sys", 4) != 0)
            continue;
        for (size_t i = 0; i < count; i++)
            listed = listed || (strcmp(mounts[i].point, entry->mnt_dir) == 0 &&
                                strcmp(mounts[i].type, entry->mnt_type) == 0);
        ck_assert_msg(listed, "%s is missing", entry->mnt_dir);
        compared++;
    }
    endmntent(table);
    ck_assert_uint_gt(compared, 0);
}
END_TEST

START_TEST(escapes_in_paths_are_decoded)
{
    char path[] = "/a\\040b\\134c";

    ck_assert_str_eq(disk_unescape(path), "/a b\\c");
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
    for (size_t i = 0; i < sizeof records / sizeof *records; i++)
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
          the_mount_table_agrees_with_the_c_library, escapes_in_paths_are_decoded,
          log_records_are_split_and_malformed_ones_skipped)
