/* SPDX-License-Identifier: MIT */
/* tests/mutation/run links these in front of Check's functions, to run no more than it needs. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef void add_test(TCase *cases, const TTest *test, int signal, int code, int from, int until);
typedef void fail_test(const char *file, int line, const char *condition, const char *format, ...);

add_test real_add __asm__("__real__tcase_add_test");
add_test add_if_selected __asm__("__wrap__tcase_add_test");
fail_test real_fail __asm__("__real__ck_assert_failed");
fail_test end_at_failure __asm__("__wrap__ck_assert_failed");

void add_if_selected(TCase *cases, const TTest *test, int signal, int code, int from, int until)
{
    const char *only = getenv("ONLY_FUNCTION");

    if (only == NULL || strcmp(only, test->name) == 0)
        real_add(cases, test, signal, code, from, until);
}

/* Tests that fork go on, since their fixtures may have servers to stop. */
void end_at_failure(const char *file, int line, const char *condition, const char *, ...)
{
    const char *forks = getenv("CK_FORK");

    if (forks != NULL && strcmp(forks, "no") == 0) {
        fprintf(stderr, "%s:%d:F::%s: %s\n", file, line, tcase_name(), condition);
        _exit(1);
    }
    real_fail(file, line, condition, NULL);
}
