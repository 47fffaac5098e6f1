/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <signal.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/arena.h"
#include "tests/support/suite.h"

START_TEST(it_says_why_it_aborts)
{
    int ends[2], status = 0;
    char text[128] = "";

    ck_assert_int_eq(pipe(ends), 0);
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        dup2(ends[1], STDERR_FILENO);
        arena_array(arena_new(), SIZE_MAX / 2, 4);
        _exit(0);
    }
    close(ends[1]);
    ck_assert_int_gt(read(ends[0], text, sizeof text - 1), 0);
    close(ends[0]);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    ck_assert_str_eq(text, "test_arena_exhausted: out of memory\n");
}
END_TEST

TEST_MAIN("arena without memory", 10, NULL, NULL, it_says_why_it_aborts)
