/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Each fault has a page in docs/faults, whose parameters and example match the descriptor.
 * Run from the top of the source tree, as tests/run does.
 */
#include <check.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "tests/support/suite.h"

#define FOLDER "docs/faults"

enum { PAGE_MAX = 64 * 1024 };

/* What README.md says once for several faults, their pages replace with these links. */
#define CONNECTION_LINK "- [`tls`, `port`](README.md#connection-parameters) "
#define STRESS_LINK "(README.md#stress-workloads)"

static const struct {
    const char *heading;
    bool shared_by_stress_workloads;
} sections[] = {
    {"\n## Effect\n", false},
    {"\n## Verification\n", false},
    {"\n## In real outages\n", false},
    {"\n## Parameters\n", false},
    {"\n## Example\n", false},
    {"\n## Requirements\n", true},
    {"\n## Undo\n", true},
    {"\n## Similar faults\n", false},
};

/* The text is valid until the next call. */
static const char *read_page(const char *name)
{
    static char page[PAGE_MAX];
    char path[128];

    snprintf(path, sizeof path, FOLDER "/%s.md", name);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    ck_assert_msg(fd >= 0, "there is no %s", path);
    ssize_t length = read(fd, page, sizeof page - 1);
    ck_assert(length > 0 && (size_t) length < sizeof page - 1);
    page[length] = '\0';
    return page;
}

/* The first list under a heading, on one line; each item is followed by a space. */
static void read_list(const char *name, const char *heading, struct buffer *list)
{
    const char *section = strstr(read_page(name), heading);

    ck_assert_msg(section != NULL, FOLDER "/%s.md lacks the heading%s", name, heading);
    const char *start = strstr(section, "\n- "), *next = strstr(section + 1, "\n## ");
    if (start == NULL || (next != NULL && next < start))
        return;
    for (const char *c = start + 1; *c != '\0' && (*c != '\n' || c[-1] != '\n'); c++) {
        if (*c == '\n')
            buffer_puts(list, " ");
        else if (*c != ' ' || (c[-1] != ' ' && c[-1] != '\n'))
            buffer_printf(list, "%c", *c);
    }
}

/* With its unit, as a scenario would give it. */
static void write_limit(const struct param *param, int64_t limit, struct buffer *row)
{
    OWNED_JSON json_t *value = json_integer(limit);
    char text[32];

    if (param->type == PARAM_DURATION)
        buffer_puts(row, units_duration_text(limit, text, sizeof text));
    else
        param_text(param, value, row);
}

static void write_type(const struct param *param, struct buffer *row)
{
    buffer_puts(row, param_type_name(param->type));
    if (param->type == PARAM_CHOICE) {
        buffer_puts(row, ": ");
        for (const char *c = param->choices; *c != '\0'; c++)
            buffer_printf(row, "%s%.1s", *c == '|' ? ", " : "", *c == '|' ? "" : c);
    }
    if (param->minimum == 0 && param->maximum == 0)
        return;
    buffer_puts(row, param->maximum == INT64_MAX ? ", at least " : ", ");
    write_limit(param, param->minimum, row);
    if (param->maximum != INT64_MAX) {
        buffer_puts(row, " to ");
        write_limit(param, param->maximum, row);
    }
}

static void write_item(const struct param *param, struct buffer *list)
{
    buffer_printf(list, "- `%s` (", param->name);
    write_type(param, list);
    if (param->required)
        buffer_puts(list, "; required");
    else if (param->fallback != NULL)
        buffer_printf(list, "; default %s", param->fallback);
    buffer_printf(list, "): %s ", param->help);
}

START_TEST(the_parameters_are_those_of_the_descriptor)
{
    OWNED_BUFFER struct buffer shared = BUFFER(PAGE_MAX);

    read_list("README", "\n## Connection parameters\n", &shared);
    ck_assert_uint_gt(shared.length, 0);
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        OWNED_BUFFER struct buffer all = BUFFER(PAGE_MAX), found = BUFFER(PAGE_MAX);
        for (const struct param *param = (*fault)->params; param->type != PARAM_END; param++)
            write_item(param, &all);
        read_list((*fault)->name, "\n## Parameters\n", &found);

        const char *text = buffer_text(&all), *at = strstr(text, buffer_text(&shared));
        OWNED_BUFFER struct buffer expected = BUFFER(PAGE_MAX);
        if (at == NULL)
            buffer_puts(&expected, text);
        else
            buffer_printf(&expected, "%.*s%s" CONNECTION_LINK, (int) (at - text), text,
                          at + shared.length);
        ck_assert_msg(strcmp(buffer_text(&found), buffer_text(&expected)) == 0,
                      FOLDER "/%s.md must list:\n%s", (*fault)->name, buffer_text(&expected));
    }
}
END_TEST

START_TEST(each_page_has_its_title_and_sections)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        const char *text = read_page((*fault)->name), *at = text;
        bool stress = strstr(text, STRESS_LINK) != NULL;
        char title[64];
        snprintf(title, sizeof title, "# %s\n", (*fault)->name);
        ck_assert_int_eq(strncmp(text, title, strlen(title)), 0);
        for (size_t i = 0; i < countof(sections); i++) {
            if (stress && sections[i].shared_by_stress_workloads)
                continue;
            at = strstr(at, sections[i].heading);
            ck_assert_msg(at != NULL, "%s: missing or misplaced:%s", (*fault)->name,
                          sections[i].heading);
        }
        ck_assert_msg((strstr(at, "\n## Observed from another node\n") != NULL) ==
                          ((*fault)->witness != NULL),
                      "%s: page and descriptor disagree on whether another node observes it",
                      (*fault)->name);
    }
}
END_TEST

START_TEST(the_example_is_that_of_the_descriptor)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        OWNED_BUFFER struct buffer expected = BUFFER(PAGE_MAX);
        const char *section = strstr(read_page((*fault)->name), "## Example");
        struct error err = {0};

        buffer_puts(&expected, "\nordeal ");
        ck_assert_msg(fault_example_command(*fault, EXAMPLE_DOCUMENTED, &expected, &err) ==
                          STATUS_OK,
                      "%s", err.message);
        buffer_puts(&expected, "\n");
        ck_assert_ptr_nonnull(section);
        const char *line = strstr(section, buffer_text(&expected)),
                   *next = strstr(section, "\n## ");
        ck_assert_msg(line != NULL && next != NULL && line < next,
                      FOLDER "/%s.md lacks the example:%s", (*fault)->name, buffer_text(&expected));
    }
}
END_TEST

START_TEST(no_page_is_of_a_fault_that_is_not_there)
{
    OWNED_DIR DIR *folder = opendir(FOLDER);

    ck_assert_ptr_nonnull(folder);
    for (struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        char *end = strstr(entry->d_name, ".md");
        if (end == NULL || strcmp(entry->d_name, "README.md") == 0)
            continue;
        *end = '\0';
        ck_assert_msg(fault_find(entry->d_name) != NULL, "unknown fault %s", entry->d_name);
    }
}
END_TEST

START_TEST(the_safety_page_lists_the_faults_that_endanger_application_data)
{
    OWNED_BUFFER struct buffer rows = BUFFER(PAGE_MAX);
    const char *section = strstr(read_page("../safety"), "\n## Application data\n");
    size_t listed = 0, expected = 0;

    ck_assert_ptr_nonnull(section);
    const char *end = strstr(section + 1, "\n## ");
    for (const char *at = section; (at = strstr(at + 1, "\n| `")) != NULL && at < end;)
        listed++;
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        ck_assert((*fault)->destroys != DESTROYS_DATA || (*fault)->application_data != NULL);
        if ((*fault)->application_data == NULL)
            continue;
        expected++;
        buffer_reset(&rows);
        buffer_printf(&rows, "\n| `%s` | %s | %s |\n", (*fault)->name,
                      fault_cost_text((*fault)->cost), (*fault)->application_data);
        ck_assert_msg(strstr(section, buffer_text(&rows)) != NULL, "docs/safety.md lacks:%s",
                      buffer_text(&rows));
    }
    ck_assert_uint_eq(listed, expected);
}
END_TEST

TEST_MAIN("fault pages", 20, NULL, NULL, the_parameters_are_those_of_the_descriptor,
          each_page_has_its_title_and_sections, the_example_is_that_of_the_descriptor,
          no_page_is_of_a_fault_that_is_not_there,
          the_safety_page_lists_the_faults_that_endanger_application_data)
