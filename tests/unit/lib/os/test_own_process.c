/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Closing descriptors while close_range(2) fails, as it does on Linux 5.4. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "tests/support/suite.h"

enum { BELOW = 40, FIRST, LAST, ABOVE, CLOSED = -1 };

static void setup(void)
{
    struct sock_filter rules[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_close_range, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const struct sock_fprog filter = {4, rules};

    ck_assert_int_eq(prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
    ck_assert_int_eq(prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter), 0);
    ck_assert(syscall(SYS_close_range, FIRST, LAST, 0) < 0 && errno == ENOSYS);
    for (int fd = BELOW; fd <= ABOVE; fd++)
        ck_assert_int_eq(dup2(STDERR_FILENO, fd), fd);
}

static void expect_only_the_range(enum close_time when, int flags)
{
    own_descriptors_close(FIRST, LAST, when);
    for (int fd = BELOW; fd <= ABOVE; fd++)
        ck_assert_int_eq(fcntl(fd, F_GETFD), fd == BELOW || fd == ABOVE ? 0 : flags);
}

START_TEST(only_the_range_is_closed)
{
    expect_only_the_range(CLOSE_ON_EXEC, FD_CLOEXEC);
    expect_only_the_range(CLOSE_NOW, CLOSED);
}
END_TEST

START_TEST(no_free_descriptor_is_needed)
{
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ABOVE + 1, ABOVE + 1}), 0);
    while (fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0) >= 0)
        continue;
    expect_only_the_range(CLOSE_ON_EXEC, FD_CLOEXEC);
    expect_only_the_range(CLOSE_NOW, CLOSED);
    own_descriptors_close(BELOW - 10, ABOVE, CLOSE_NOW); /* a sanitizer opens files at the exit */
}
END_TEST

START_TEST(a_program_inherits_no_descriptor)
{
    const char *argv[] = {"ls", "/proc/self/fd", NULL};
    const struct process_spec spec = {.argv = argv, .timeout_ms = 5000};
    OWNED_RESULT struct process_result result = {0};

    ck_assert_int_eq(process_run(&spec, &result, NULL), STATUS_OK);
    ck_assert_str_eq(buffer_text(&result.output), "0\n1\n2\n3\n"); /* 3 is that directory */
}
END_TEST

TEST_MAIN("descriptors", 10, setup, NULL, only_the_range_is_closed, no_free_descriptor_is_needed,
          a_program_inherits_no_descriptor)
