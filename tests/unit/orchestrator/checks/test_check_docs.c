/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Every registered check has its section in docs/verdicts.md with all four parts, and its negative
 * control is there: the file that it names, with the words that it names.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/checks/check.h"
#include "tests/support/runs/run_result.h"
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

/* The part of the page from its heading to the next one; ends the text there. */
static char *section_of(char *page, const char *check)
{
    char heading[80];

    snprintf(heading, sizeof heading, "\n## %s\n", check);
    char *begin = strstr(page, heading);
    if (begin == NULL)
        return NULL;
    char *end = strstr(begin + strlen(heading), "\n## ");
    if (end != NULL)
        *end = '\0';
    return begin;
}

START_TEST(every_check_has_its_section)
{
    static const char *const parts[] = {"**Meaning.**", "**Method.**", "**Limitations.**"};
    static char page[TEXT_MAX];

    for (const struct check *const *list = check_list(); *list != NULL; list++) {
        read_text("docs/verdicts.md", page);
        char *section = section_of(page, (*list)->name);
        ck_assert_msg(section != NULL, "docs/verdicts.md has no section %s", (*list)->name);
        for (size_t i = 0; i < countof(parts); i++)
            ck_assert_msg(strstr(section, parts[i]) != NULL, "section %s lacks %s", (*list)->name,
                          parts[i]);
        expect_words(section, (*list)->limitation);
    }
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

/* A page without the section is told apart from one with it. */
START_TEST(a_missing_section_is_seen)
{
    char page[] = "# Verdicts\n\n## durability\n\n**Means.**\n\n## recovery\n\nnothing\n";

    ck_assert_ptr_null(section_of(page, "integrity"));
    char *section = section_of(page, "durability");
    ck_assert_ptr_nonnull(strstr(section, "**Means.**"));
    ck_assert_ptr_null(strstr(section, "recovery"));
}
END_TEST

TEST_MAIN("check docs", 20, NULL, NULL, every_check_has_its_section,
          every_negative_control_is_there, every_example_is_valid,
          the_checks_that_count_by_default_are_listed, a_missing_section_is_seen)
