/* SPDX-License-Identifier: MIT */
/*
 * One line a test: the main program of a unit test from a list of its tests.
 *
 *     TEST_MAIN("loop", 20, setup, teardown, timers_run_once, signals_arrive)
 */
#ifndef ORDEAL_TESTS_SUPPORT_SUITE_H
#define ORDEAL_TESTS_SUPPORT_SUITE_H

#include <check.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ONLY_TESTS in the environment lists the names of the tests to run. */
static inline bool is_selected(const TTest *test)
{
    const char *only = getenv("ONLY_TESTS");

    return only == NULL || strstr(only, test->name) != NULL;
}

static inline int run_suite(const char *name, double timeout_s, void (*setup)(void),
                            void (*teardown)(void), const TTest *const *tests, size_t count)
{
    Suite *suite = suite_create(name);

    for (size_t i = 0; i < count; i++) {
        if (!is_selected(tests[i]))
            continue;
        TCase *one = tcase_create(tests[i]->name); /* so that CK_RUN_CASE selects it */

        tcase_set_timeout(one, timeout_s);
        if (setup != NULL || teardown != NULL)
            tcase_add_checked_fixture(one, setup, teardown);
        tcase_add_test(one, tests[i]);
        suite_add_tcase(suite, one);
    }
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

/*
 * Of tests that need something of this host; `why` says why there is none of it, NULL: it is there.
 * tests/run counts the line as skipped.
 */
static inline int run_suite_unless(const char *why, const char *name, double timeout_s,
                                   void (*setup)(void), void (*teardown)(void),
                                   const TTest *const *tests, size_t count)
{
    if (why != NULL)
        printf("not run: %s\n", why);
    return run_suite(name, timeout_s, setup, teardown, tests, why == NULL ? count : 0);
}

#define TEST_MAIN(name, timeout_s, setup, teardown, ...)                                           \
    int main(void)                                                                                 \
    {                                                                                              \
        const TTest *const tests[] = {__VA_ARGS__};                                                \
        return run_suite(name, timeout_s, setup, teardown, tests, countof(tests));                 \
    }

#endif
