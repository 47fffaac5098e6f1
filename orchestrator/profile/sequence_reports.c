/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/sequence_reports.h"

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/profile/spread.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/text.h"

const struct sequence_format *const *sequence_formats(void)
{
    static const struct sequence_format *const formats[] = {
        &sequence_text, &sequence_json, &sequence_junit, &sequence_markdown, &sequence_html, NULL};

    return formats;
}

enum status sequence_print(const struct sequence *sequence, const struct sequence_format *format,
                           struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    format->render(sequence, &text);
    return report_print(&text, err);
}

/* Without a record of the plan, the junit.xml that is there knows more than the sequence. */
enum status sequence_write_reports(const struct sequence *sequence, struct error *err)
{
    enum status status = sequence->planned == NULL ? STATUS_OK : sequence_record(sequence, err);

    for (const struct sequence_format *const *format = sequence_formats();
         status == STATUS_OK && *format != NULL; format++) {
        OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

        if (!(*format)->written || (sequence->unrecorded && *format == &sequence_junit))
            continue;
        (*format)->render(sequence, &text);
        status = report_write_file(sequence->folder, (*format)->of_run->file, &text, err);
    }
    return status;
}

/* ---- text ---- */

static void render_text(const struct sequence *sequence, struct buffer *out)
{
    part_table(sequence->parts, sequence->count, sequence_reason(sequence), out);
    if (sequence->repeats)
        spread_text(sequence->arena, sequence->parts, sequence->count, out);
    limit_table_text(part_limits(sequence->arena, sequence->parts, sequence->count), out);
    const char *conditions = part_conditions(sequence->arena, sequence->parts, sequence->count);
    if (conditions != NULL) {
        buffer_puts(out, "\nlongest outage: ");
        wrap_text(out, terminal_plain(arena_strdup(sequence->arena, conditions)), 2, TEXT_WIDTH);
    }
    const struct texts lines = archive_report_lines(sequence->arena, &sequence->archive.report);
    EACH (line, lines) {
        buffer_puts(out, line == lines.items ? "\narchive: " : "archive: ");
        wrap_text(out, terminal_plain(arena_strdup(sequence->arena, *line)), 2, TEXT_WIDTH);
    }
    buffer_printf(out, "\nversion: Ordeal %s\n",
                  terminal_plain(arena_strdup(sequence->arena, sequence_version(sequence))));
    if (sequence->recorded_verdict != NULL)
        buffer_printf(out, "the overall verdict is %s; it was %s when the runs were recorded\n",
                      exit_code_verdict(sequence->exit_code), sequence->recorded_verdict);
    buffer_printf(out, "%s  ",
                  verdict_word(sequence->arena, exit_code_verdict(sequence->exit_code)));
    wrap_text(out, terminal_plain(arena_strdup(sequence->arena, sequence_reason(sequence))), 2,
              TEXT_WIDTH);
    buffer_printf(out, "full report: %s/%s\n", sequence->folder, report_html.file);
    baseline_text(sequence->baseline, out);
}

const struct sequence_format sequence_text = {&report_summary, false, render_text};

/* ---- JSON ---- */

static void render_json(const struct sequence *sequence, struct buffer *out)
{
    OWNED_JSON json_t *all = json_pack(
        "{s:s, s:s*, s:o, s:o, s:i, s:o, s:s*}", "ordeal", sequence_version(sequence), "profile",
        sequence->repeats ? NULL : sequence->name, "folder", json_lossy_string(sequence->folder),
        "runs", part_json(sequence->parts, sequence->count), "exit_code", sequence->exit_code,
        "reason", json_lossy_string(sequence_reason(sequence)), "recorded_verdict",
        sequence->recorded_verdict);

    if (sequence->repeats)
        json_object_update_new(all, spread_json(sequence->arena, sequence->parts, sequence->count));
    if (sequence->archive.report.schema != NULL)
        json_object_set_new(all, "archive", JSON_FROM(archive_report, &sequence->archive.report));
    baseline_json(sequence->baseline, all);
    OWNED_MEMORY char *text = json_document(all);
    buffer_puts(out, text == NULL ? "null\n" : text);
}

const struct sequence_format sequence_json = {&report_json, false, render_json};

/* ---- JUnit ---- */

static struct junit_suite suite_of(const struct sequence *sequence, size_t index)
{
    const struct part *part = &sequence->parts[index];
    struct junit_suite suite = part->junit;

    if (index >= sequence->count)
        suite =
            junit_skipped(sequence->arena, "", "not run, since an earlier run ended the profile");
    else if (suite.count == 0)
        suite = junit_of_exit_code(sequence->arena, "", part->exit_code, part->reason);
    suite.name = arena_printf(sequence->arena, "%s.%s", sequence->name, path_base(part->folder));
    return suite;
}

/* A suite for each run, also those of a profile that did not run, and one for the whole. */
static void render_junit(const struct sequence *sequence, struct buffer *out)
{
    size_t count = sequence->repeats ? sequence->count : sequence->wanted;
    struct junit_suite *suites = arena_array(sequence->arena, count + 1, sizeof *suites);

    for (size_t i = 0; i < count; i++)
        suites[i] = suite_of(sequence, i);
    suites[count] = junit_of_exit_code(sequence->arena, sequence->name, sequence->exit_code,
                                       sequence_reason(sequence));
    junit_render(out, sequence->name, suites, count + 1);
}

const struct sequence_format sequence_junit = {&report_junit, true, render_junit};
