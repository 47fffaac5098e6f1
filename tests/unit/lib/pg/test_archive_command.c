/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdlib.h>

#include "lib/base/owned.h"
#include "lib/pg/archive_command.h"
#include "tests/support/suite.h"

/* In each of them, `$X wal-push` stands for an archiver that fails. */
static const char *const commands[] = {
    "$X wal-push %p",
    "$X wal-push %p >>/dev/null 2>&1",
    "$X wal-push %p 2>&1 | tee -a /dev/null",
    "$X wal-push %p | cat | tail -n 1",
    "$X wal-push %p | cat || exit 1",
    "$X wal-push %p || true",
    "$X wal-push %p || echo failed",
    "$X wal-push %p || exit 1",
    "$X wal-push %p || { echo failed; exit 1; }",
    "$X wal-push %p || (echo failed && false)",
    "$X wal-push %p || $X wal-push %p",
    "$X wal-push %p && echo done",
    "$X wal-push %p && echo done | cat",
    "$X wal-push %p && echo done || true",
    "$X wal-push %p; exit 0",
    "$X wal-push %p; echo done",
    "$X wal-push %p;",
    "$X wal-push %p; code=$?; echo $code; exit $code",
    "$X wal-push %p &",
    "$X wal-push %p & wait $!",
    "$X wal-push '%p | tee' # | tee",
    "echo %p | xargs $X wal-push",
    "test -e /nonexistent || $X wal-push %p",
    "if $X wal-push %p; then echo done; else exit 1; fi",
    "set -e; $X wal-push %p; echo done",
    "sh -c '$X archive-push %p | cat'",
    "sh -c '$X archive-push %p' | cat",
    "bash -c 'set -o pipefail; $X archive-push %p | cat'",
    "bash -c '$X archive-push %p | cat; exit ${PIPESTATUS[0]}'",
};

START_TEST(a_hidden_failure_is_one_after_which_the_shell_reports_success)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        const char *line = arena_printf(arena, "export X=false; exec >/dev/null; %s", commands[i]);
        bool succeeds = system(line) == 0; /* NOLINT(cert-env33-c): the shell is the reference */

        ck_assert_msg((archive_command_hides_failure(arena, commands[i]) != NULL) == succeeds, "%s",
                      commands[i]);
    }
}
END_TEST

START_TEST(other_programs_are_not_judged)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert_ptr_null(archive_command_hides_failure(arena, "gzip <%p | tee /archive/%f"));
    ck_assert_ptr_null(archive_command_hides_failure(arena, ""));
    ck_assert_ptr_null(archive_command_hides_failure(arena, NULL));
}
END_TEST

TEST_MAIN("archive command", 10, NULL, NULL,
          a_hidden_failure_is_one_after_which_the_shell_reports_success,
          other_programs_are_not_judged)
