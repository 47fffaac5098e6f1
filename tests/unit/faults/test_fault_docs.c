/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The descriptor of each fault is its manual, and the page on safety names the dangerous ones. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/file.h"
#include "tests/support/suite.h"

START_TEST(each_fault_is_described)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        ck_assert_msg((*fault)->manual.verified != NULL && (*fault)->manual.models != NULL, "%s",
                      (*fault)->name);
}
END_TEST

START_TEST(the_safety_page_lists_the_faults_that_endanger_data)
{
    static char page[65536];
    char name[64];

    ck_assert_int_gt(file_read_text("docs/safety.md", page, sizeof page), 0);
    char *table = strstr(page, "\n| At risk | Faults |\n");
    ck_assert_ptr_nonnull(table);
    *strstr(table, "\n\n") = '\0';
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        ck_assert((*fault)->destroys != DESTROYS_DATA || (*fault)->application_data != NULL);
        snprintf(name, sizeof name, "`%s`", (*fault)->name);
        ck_assert_msg((strstr(table, name) != NULL) == ((*fault)->application_data != NULL), "%s",
                      name);
    }
}
END_TEST

TEST_MAIN("fault manual", 20, NULL, NULL, each_fault_is_described,
          the_safety_page_lists_the_faults_that_endanger_data)
