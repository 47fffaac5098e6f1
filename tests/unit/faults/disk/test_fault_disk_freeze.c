/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* disk.freeze on a small XFS and a small ext4. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/disk/disk_health.h"
#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_disk_freeze;

static const struct fault *const fault = &fault_disk_freeze;
static struct disk_volume xfs, ext4;
static const struct fault_volume volumes[] = {
    {"data", "/tmp/volume-xfs"}, {"wal", "/tmp/volume-ext4"}, {"tmp", "/tmp"}, {"system", "/"}};
static struct fault_context context = {
    .node = "n1", .uid = "test-freeze", .volume_count = 4, .volumes = volumes};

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

static int write_line(void *argument)
{
    OWNED_FD int fd = open(argument, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    return fd >= 0 && write(fd, "line\n", 5) == 5 ? 0 : 1;
}

static void hang_and_go_on(const char *params, const char *file)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    struct process_id id;
    struct process writer;
    char line[8] = "";
    int outcome = 1;

    ck_assert_int_eq(write_line((void *) (uintptr_t) file), 0);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_ge(drive_number("hung_ms"), 200);
    ck_assert_int_eq(process_fork(write_line, (void *) (uintptr_t) file, &writer, NULL), STATUS_OK);
    ck_assert_int_eq(process_identify(writer.pid, &id, NULL), STATUS_OK);
    while (process_state(id) != 'D')
        ck_assert(!deadline_passed(context.deadline_ns));
    OWNED_FD int fd = open(file, O_RDONLY | O_CLOEXEC);
    ck_assert_int_eq(read(fd, line, sizeof line), 5); /* reading is answered */
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(process_reap(&writer, context.deadline_ns, &outcome, NULL), STATUS_OK);
    ck_assert_int_eq(outcome, 0); /* it went on as if nothing had been */
    ck_assert_int_eq(read(fd, line, sizeof line), 5);
}

START_TEST(writes_hang_and_go_on)
{
    hang_and_go_on("{}", "/tmp/volume-xfs/file");
    hang_and_go_on("{'volume': 'wal', 'reads': true}", "/tmp/volume-ext4/file");
}
END_TEST

/* Many looks leave no child behind that lives longer than the freeze. */
START_TEST(looks_end_with_the_freeze)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    siginfo_t info = {0};

    drive_inject(fault, &context, record);
    for (int i = 0; i < 3; i++)
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(waitid(P_ALL, 0, &info, WEXITED | WNOHANG), 0);
    ck_assert_int_eq(info.si_pid, 0); /* killed, and still hanging */
    drive_undo(fault, &context, record);
    for (int i = 0; i < 3; i++)
        ck_assert_int_eq(waitid(P_ALL, 0, &info, WEXITED), 0);
}
END_TEST

/* Who waits for the disk cannot be killed, and must not hold up whoever tries. */
START_TEST(what_hangs_is_doomed_and_left)
{
    static const char file[] = "/tmp/volume-xfs/file";
    const char *argv[] = {"touch", file, NULL};
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct process_id id;
    struct process writer;

    drive_inject(fault, &context, record);
    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 100}, NULL, NULL),
        STATUS_TIMEOUT);
    ck_assert_int_eq(process_fork(write_line, (void *) (uintptr_t) file, &writer, NULL), STATUS_OK);
    ck_assert_int_eq(process_identify(writer.pid, &id, NULL), STATUS_OK);
    while (process_state(id) != 'D')
        ck_assert(!deadline_passed(context.deadline_ns));
    ck_assert(!process_doomed(id));
    ck_assert_int_eq(process_signal(id, SIGKILL, NULL), STATUS_OK);
    ck_assert(process_doomed(id));
    drive_undo(fault, &context, record);
    ck_assert_int_eq(process_wait_gone(id, context.deadline_ns, NULL), STATUS_OK);
    close(writer.pidfd);
}
END_TEST

/* A backup froze it: our undo would thaw it under its hands. */
START_TEST(what_somebody_else_froze_is_left_alone)
{
    OWNED_FD int fd = open(xfs.path, O_RDONLY | O_CLOEXEC);
    OWNED_JSON json_t *params = drive_params(fault, "{}");
    json_t *record = NULL;
    struct error err = {0};

    ck_assert_int_eq(ioctl(fd, FIFREEZE, 0), 0);
    ck_assert_int_eq(fault_call_prepare(fault, &context, params, &record, &err), STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "takes no writes even before the fault"));
    ck_assert_int_eq(ioctl(fd, FITHAW, 0), 0);
}
END_TEST

START_TEST(the_file_system_below_is_never_frozen)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct error err = {0};

    disk_volume_down(&xfs);
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_NOT_FOUND);
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(a_write_that_waits_for_a_second_is_no_hang)
{
    OWNED_FD int fd = open(volumes[0].path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct disk_state state;

    ck_assert_int_eq(ioctl(fd, FIFREEZE, 0), 0);
    pid_t thaw = fork();
    if (thaw == 0)
        _exit(poll(NULL, 0, 1000) + ioctl(fd, FITHAW, 0));
    enum status status = disk_look(volumes[0].path, &state, NULL);
    ck_assert_int_eq(waitpid(thaw, NULL, 0), thaw);
    ck_assert_int_eq(status, STATUS_OK);
    ck_assert_int_eq(state.health, DISK_ANSWERS);
}
END_TEST

START_TEST(only_what_can_be_frozen_and_never_the_root)
{
    drive_expect_unsupported(fault, &context, "{'volume': 'home'}", "no volume");
    drive_expect_unsupported(fault, &context, "{'volume': 'system'}", "root file system");
    drive_expect_unsupported(fault, &context, "{'volume': 'tmp'}", "tmpfs");
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {the_file_system_below_is_never_frozen,
                                  writes_hang_and_go_on,
                                  looks_end_with_the_freeze,
                                  what_hangs_is_doomed_and_left,
                                  what_somebody_else_froze_is_left_alone,
                                  a_write_that_waits_for_a_second_is_no_hang,
                                  only_what_can_be_frozen_and_never_the_root};

    if (why == NULL) {
        disk_volume_make("xfs", &xfs);
        disk_volume_make("ext4", &ext4);
    }
    return run_suite_unless(why, "disk.freeze", 60, setup, teardown, tests, countof(tests));
}
