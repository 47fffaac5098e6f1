/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * The descriptor of every check is complete, and its negative control is there: the file that it
 * names, with the words that it names.
 */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/checks/check.h"
#include "tests/support/suite.h"

enum { TEXT_MAX = 1 << 20 };

static size_t read_text(const char *path, char *text)
{
    OWNED_FILE FILE *file = fopen(path, "re");

    ck_assert_msg(file != NULL, "no file %s", path);
    size_t length = fread(text, 1, TEXT_MAX - 1, file);
    text[length] = '\0';
    return length;
}

START_TEST(every_check_is_described)
{
    for (const struct check *const *list = check_list(); *list != NULL; list++)
        ck_assert_msg((*list)->method != NULL && (*list)->limitation != NULL &&
                          ((*list)->details != NULL || (*list)->advice != NULL),
                      "%s", (*list)->name);
}
END_TEST

START_TEST(every_negative_control_is_there)
{
    static char source[TEXT_MAX];

    for (const struct check *const *list = check_list(); *list != NULL; list++) {
        const char *control = (*list)->negative_control;
        const char *words = strstr(control, ": ");
        char path[128];
        ck_assert_msg(words != NULL, "%s: \"%s\" names no words", (*list)->name, control);
        snprintf(path, sizeof path, "%.*s", (int) (words - control), control);
        read_text(path, source);
        ck_assert_msg(strstr(source, words + 2) != NULL, "%s: no \"%s\" in %s", (*list)->name,
                      words + 2, path);
    }
}
END_TEST

START_TEST(the_checks_that_count_by_default_are_listed)
{
    static char page[TEXT_MAX];
    char name[64];

    read_text("docs/verdicts.md", page);
    char *listed = strstr(page, "that names none is judged by");
    ck_assert_ptr_nonnull(listed);
    listed[strcspn(listed, ".")] = '\0';
    for (const struct check *const *list = check_list(); *list != NULL; list++) {
        snprintf(name, sizeof name, "`%s`", (*list)->name);
        ck_assert_msg((strstr(listed, name) == NULL) == (*list)->by_name, "%s in: %s", name,
                      listed);
    }
}
END_TEST

START_TEST(every_example_is_valid)
{
    for (const struct check *const *list = check_list(); *list != NULL; list++) {
        char name[32], text[32];
        int length = 0;

        ck_assert(((*list)->example == NULL) == ((*list)->params->type == PARAM_END));
        for (const char *at = (*list)->example; at != NULL && *at != '\0'; at += length) {
            OWNED_JSON json_t *value = NULL;
            struct error err = {0};

            ck_assert_int_eq(sscanf(at, " %31[^=]=%31s%n", name, text, &length), 2);
            const struct param *param = param_find((*list)->params, name);
            ck_assert_msg(param != NULL && param_parse(param, text, &value, &err) == STATUS_OK,
                          "%s: %s %s", (*list)->name, name, err.message);
        }
    }
}
END_TEST

TEST_MAIN("check docs", 20, NULL, NULL, every_check_is_described, every_negative_control_is_there,
          every_example_is_valid, the_checks_that_count_by_default_are_listed)
