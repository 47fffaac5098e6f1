/* SPDX-License-Identifier: MIT */
/* `ordeal report RUN` */
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "orchestrator/certificate/state.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/profile/sequence_reports.h"

static enum status choose_format(const struct invocation *invocation,
                                 const struct report_format **ret_format, struct error *err)
{
    const char *name = invocation_option(invocation, "format");
    OWNED_BUFFER struct buffer names = BUFFER(256);

    if (invocation_flag(invocation, "json"))
        *ret_format = &report_json;
    else if (invocation_flag(invocation, "verbose"))
        *ret_format = &report_full;
    if (name == NULL)
        return STATUS_OK;
    for (const struct report_format *const *format = report_formats(); *format != NULL; format++) {
        *ret_format = *format;
        if (strcmp((*format)->name, name) == 0)
            return STATUS_OK;
        buffer_printf(&names, "%s%s", names.length == 0 ? "" : ", ", (*format)->name);
    }
    error_set(err, STATUS_USAGE, "unknown report format \"%s\"", name);
    error_hint(err, "The formats are %s.", buffer_text(&names));
    return STATUS_USAGE;
}

static enum status choose_sequence_format(const struct report_format *wanted,
                                          const struct sequence_format **ret_format,
                                          struct error *err)
{
    for (const struct sequence_format *const *format = sequence_formats(); *format != NULL;
         format++) {
        *ret_format = *format;
        if ((*format)->of_run == wanted)
            return STATUS_OK;
    }
    error_set(err, STATUS_USAGE, "a profile or repeats have no report in the format \"%s\"",
              wanted->name);
    error_hint(err, "Name the directory of one of the runs, or choose another format.");
    return STATUS_USAGE;
}

static int report_sequence(struct arena *arena, const char *folder,
                           const struct report_format *wanted)
{
    const struct sequence_format *format = NULL;
    struct sequence sequence;
    struct error err = {0};

    if (choose_sequence_format(wanted, &format, &err) != STATUS_OK)
        return command_fail(&err);
    if (sequence_load(arena, folder, true, &sequence, &err) != STATUS_OK ||
        sequence_write_reports(&sequence, &err) != STATUS_OK) {
        junit_write_unfinished(folder, "ordeal", err.message);
        return command_fail(&err);
    }
    return sequence_print(&sequence, format, &err) == STATUS_OK ? sequence.exit_code
                                                                : command_fail(&err);
}

static int run_report(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct report_format *format = &report_summary;
    const char *folder = invocation_argument(invocation, 0);
    struct result *result = NULL;
    struct error err = {0};

    if (choose_format(invocation, &format, &err) != STATUS_OK)
        return command_fail(&err);
    if (sequence_is_in(folder))
        return report_sequence(arena, folder, format);
    bool signed_run = state_holds(folder);
    if (result_evaluate(arena, folder, &result, &err) != STATUS_OK) {
        if (!signed_run &&
            access(arena_printf(arena, "%s/result.json", folder), F_OK) == 0) /* it was a run */
            junit_write_unfinished(folder, "ordeal", err.message);
        return command_fail(&err);
    }
    if (signed_run)
        fprintf(stderr, "%s is evidence of a certificate, so its files are not rewritten\n",
                folder);
    if ((signed_run ? report_show : report_deliver)(result, format, &err) != STATUS_OK)
        return command_fail(&err);
    return result->exit_code;
}

static const struct command_option options[] = {
    {.name = "format",
     .value = "NAME",
     .help = "what to print: text (the summary), full, json, junit or html"},
    {.name = "verbose", .letter = 'v', .help = "same as --format full"},
    {.name = "json", .help = "same as --format json"},
    {.name = NULL},
};

const struct command command_report = {
    .name = "report",
    .arguments = "RUN",
    .minimum = 1,
    .maximum = 1,
    .summary = "evaluate a recorded run again",
    .text = "Evaluates the checks of the run's scenario from the run directory alone, writes "
            "summary.txt, report.txt, result.json, junit.xml and report.html into it, and exits "
            "with the run's exit code.\n\n"
            "RUN may also be the directory of a profile or of repeats. Then every run in it is "
            "evaluated again, and the whole is reported in any format but full.",
    .options = options,
    .run = run_report,
};
