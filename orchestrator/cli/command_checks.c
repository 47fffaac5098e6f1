/* SPDX-License-Identifier: MIT */
/* `ordeal checks [NAME]` */
#include <stdcountof.h>
#include <stdio.h>

#include "lib/base/owned.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/cli/help_layout.h"

static const char *counts_when(const struct check *check)
{
    if (check->counts != NULL)
        return check->counts;
    if (check->by_name)
        return "only when the scenario names it";
    if (check->guards_data)
        return "when the scenario names it or names no check, and whenever it fails";
    if (check->judges_expectations)
        return "when the scenario names it or names no check, or a step has `expect`";
    if (check->judges_faults)
        return "when the scenario names it or names no check, or a fault was injected";
    if (check->judges_steady_state)
        return "when the scenario names it or names no check, or declares a steady state";
    return "when the scenario names it or names no check";
}

/* As in a scenario: "restore: { at: time, max: 10m }" */
static void put_example(struct buffer *text, const struct check *check)
{
    buffer_printf(text, "%-13s%s: { ", "example", check->name);
    for (const char *at = check->example; *at != '\0'; at++)
        if (*at == '=' || *at == ' ')
            buffer_puts(text, *at == '=' ? ": " : ", ");
        else
            buffer_append(text, at, 1);
    buffer_puts(text, " }\n");
}

static void print_one(const struct check *check)
{
    OWNED_BUFFER struct buffer text = BUFFER(64 * 1024);

    buffer_printf(&text, "%s\n  %s\n\n", check->name, check->summary);
    help_entry(&text, "method", check->method);
    help_entry(&text, "", check->details);
    help_entry(&text, "counts", counts_when(check));
    if (check->needs == CHECK_NEEDS_ARCHIVE)
        help_entry(&text, "needs", "an archive in the topology");
    help_entry(&text, "if it fails", check->advice);
    help_entry(&text, "limitation", check->limitation);
    help_entry(&text, "tested by", check->negative_control);
    if (check->params->type != PARAM_END) {
        put_example(&text, check);
        buffer_puts(&text, "\nparameters\n");
        param_help(check->params, &text);
    }
    fputs(buffer_text(&text), stdout);
}

static int unknown_check(const char *name)
{
    const struct check *const *list = check_list();
    const char *names[64] = {NULL};
    struct error err = {0};

    for (size_t i = 0; list[i] != NULL && i + 1 < countof(names); i++)
        names[i] = list[i]->name;
    const char *nearest = nearest_word(name, names);
    error_set(&err, STATUS_USAGE, "there is no check %s", name);
    if (nearest != NULL)
        error_hint(&err, "Did you mean %s?", nearest);
    else
        error_hint(&err, "See `ordeal checks` for their names.");
    return command_fail(&err);
}

static int run_checks(const struct invocation *invocation)
{
    const struct check *const *list = check_list();

    if (invocation_count(invocation) == 1) {
        const struct check *check = check_find(invocation_argument(invocation, 0));
        if (check == NULL)
            return unknown_check(invocation_argument(invocation, 0));
        print_one(check);
        return EXIT_PASS;
    }
    for (size_t i = 0; list[i] != NULL; i++)
        printf("%-14s  %s\n", list[i]->name, list[i]->summary);
    return EXIT_PASS;
}

static const struct command_option no_options[] = {{.name = NULL}};

const struct command command_checks = {
    .name = "checks",
    .arguments = "[NAME]",
    .minimum = 0,
    .maximum = 1,
    .summary = "list the checks, or describe one",
    .text = NULL,
    .options = no_options,
    .run = run_checks,
};
