/* SPDX-License-Identifier: MIT */
/* `ordeal report RUN` */
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "orchestrator/certificate/state.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/compare/baseline.h"
#include "orchestrator/profile/sequence_reports.h"
#include "orchestrator/record/recorded_verdict.h"
#include "orchestrator/reports/baseline_report.h"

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

struct request {
    struct arena *arena;
    const char *folder;
    const struct report_format *format;
    const struct sequence *baseline; /* or NULL */
    bool rewrite;                    /* not the evidence of a certificate */
};

/* JUnit XML has no place for the comparison, so it goes to stderr. */
static const struct baseline *compare(const struct request *request, const struct sequence *runs)
{
    const struct baseline *baseline = baseline_compare(request->baseline, runs);
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    if (request->format == &report_junit) {
        baseline_text(baseline, &text);
        fputs(buffer_text(&text), stderr);
    }
    return baseline;
}

static int report_sequence(const struct request *request)
{
    const struct sequence_format *format = NULL;
    struct sequence sequence;
    struct error err = {0};

    if (choose_sequence_format(request->format, &format, &err) != STATUS_OK)
        return command_fail(&err);
    if (sequence_load(request->arena, request->folder, request->rewrite, &sequence, &err) !=
        STATUS_OK) {
        if (request->rewrite)
            junit_write_unfinished(request->folder, "ordeal", err.message);
        return command_fail(&err);
    }
    enum status written = request->rewrite ? sequence_write_reports(&sequence, &err) : STATUS_OK;
    if (written != STATUS_OK)
        junit_write_unfinished(request->folder, "ordeal", err.message);
    if (request->baseline != NULL) {
        sequence.description = state_description(request->arena, request->folder);
        sequence.baseline = compare(request, &sequence);
    }
    enum status shown = sequence_print(&sequence, format, written == STATUS_OK ? &err : NULL);
    return written == STATUS_OK && shown == STATUS_OK ? sequence.exit_code : command_fail(&err);
}

static int report_run(const struct request *request)
{
    const char *earlier = arena_printf(request->arena, "%s/result.json", request->folder);
    struct result *result = NULL;
    struct error err = {0};

    if (result_evaluate(request->arena, request->folder, &result, &err) != STATUS_OK) {
        if (request->rewrite && access(earlier, F_OK) == 0) /* it was a run */
            junit_write_unfinished(request->folder, "ordeal", err.message);
        return command_fail(&err);
    }
    result->recorded_verdict =
        recorded_verdict_unless(request->arena, request->folder, run_verdict_name(result->verdict));
    enum status written = request->rewrite ? report_deliver(result, NULL, &err) : STATUS_OK;
    if (request->baseline != NULL) {
        const struct sequence single = baseline_single(request->arena, result);

        result->baseline = compare(request, &single);
    }
    enum status shown = report_show(result, request->format, written == STATUS_OK ? &err : NULL);
    return written == STATUS_OK && shown == STATUS_OK ? result->exit_code : command_fail(&err);
}

static int run_report(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *folder = state_runs(arena, invocation_argument(invocation, 0)),
               *earlier = invocation_option(invocation, "baseline");
    struct sequence baseline;
    struct request request = {arena, folder, &report_summary, earlier != NULL ? &baseline : NULL,
                              !state_holds(folder)};
    struct error err = {0};

    if (choose_format(invocation, &request.format, &err) != STATUS_OK ||
        (earlier != NULL &&
         baseline_load(arena, state_runs(arena, earlier), &baseline, &err) != STATUS_OK))
        return command_fail(&err);
    if (earlier != NULL)
        baseline.description = state_description(arena, earlier);
    if (!request.rewrite)
        fprintf(stderr, "%s is evidence of a certificate, so its files are not rewritten\n",
                folder);
    return sequence_is_in(folder) ? report_sequence(&request) : report_run(&request);
}

static const struct command_option options[] = {
    {.name = "format",
     .value = "NAME",
     .help = "what to print: text (the summary), full, json, junit, markdown or html"},
    {.name = "baseline",
     .value = "RUN",
     .help = "also list the settings, figures and checks that differ from an earlier run"},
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
    .text =
        "Evaluates the checks of the run's scenario from the run directory alone, writes "
        "summary.txt, report.txt, result.json, junit.xml, report.md and report.html into it, "
        "and exits "
        "with the run's exit code. If the run was recorded with another verdict, the report "
        "says so.\n\n"
        "RUN may also be the directory of a profile, of repeats or of a certificate. Then every "
        "run in it is evaluated again, and the whole is reported in any format but full.\n\n"
        "--baseline takes the same kinds of directory. It lists the settings of PostgreSQL and "
        "of the HA manager that have changed, and each scenario's figures before and now, with "
        "the phase of the outage that moved. A difference is called better or worse only with "
        "at least 3 runs on each side. The comparison is only printed. It changes neither the "
        "exit code nor any file.",
    .options = options,
    .run = run_report,
};
