/* SPDX-License-Identifier: MIT */
/* report.md of a profile or of repeats. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/profile/sequence_reports.h"
#include "orchestrator/profile/spread.h"
#include "orchestrator/reports/baseline_report.h"
#include "orchestrator/reports/markdown.h"
#include "orchestrator/reports/text.h"

static void put_run(struct arena *arena, const struct part *part, const char *reason,
                    struct buffer *out)
{
    bool passed = part->exit_code == EXIT_PASS;
    const char *remark = passed && part->skipped == NULL ? ""
                         : part_is_reason(part, reason)  ? "see above"
                                                         : part->reason;

    EACH (outcome, part->outcomes)
        remark = arena_printf(arena, "%s%s%s", remark,
                              remark[0] == '\0'                 ? ""
                              : outcome == part->outcomes.items ? ". "
                                                                : " ",
                              *outcome);
    markdown_row(out,
                 CELLS(path_base(part->folder),
                       passed ? part->verdict : verdict_word(arena, part->verdict),
                       part_outage(arena, part), part_seconds(arena, part->failover),
                       part_seconds(arena, part->recovery),
                       part->has_lost ? arena_printf(arena, "%" PRId64, part->lost) : "-", remark));
}

static void put_spread(const struct sequence *sequence, struct buffer *out)
{
    OWNED_BUFFER struct buffer lines = BUFFER(REPORT_BYTES);
    char *rest = NULL;

    spread_text(sequence->arena, sequence->parts, sequence->count, &lines);
    for (char *line = strtok_r(lines.data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest))
        markdown_item(out, "repeats", line);
}

static void render(const struct sequence *sequence, struct buffer *out)
{
    markdown_verdict(out, verdict_word(sequence->arena, exit_code_verdict(sequence->exit_code)),
                     sequence->title != NULL ? sequence->title : sequence->name,
                     sequence_reason(sequence));
    markdown_table(out,
                   CELLS("Run", "Verdict", "Outage", "Failover", "Recovery", "Lost", "Reason"));
    for (size_t i = 0; i < sequence->count; i++)
        put_run(sequence->arena, &sequence->parts[i], sequence_reason(sequence), out);
    for (size_t i = sequence->count; i < sequence->wanted; i++)
        markdown_row(
            out, CELLS(path_base(sequence->parts[i].folder), "not run", "-", "-", "-", "-", ""));
    limit_table_markdown(part_limits(sequence->arena, sequence->parts, sequence->count), out);
    buffer_puts(out, "\n");
    const char *conditions = part_conditions(sequence->arena, sequence->parts, sequence->count);
    if (conditions != NULL)
        markdown_item(out, "longest outage", conditions);
    const struct texts lines = archive_report_lines(sequence->arena, &sequence->archive.report);
    EACH (line, lines)
        markdown_item(out, "archive", *line);
    markdown_item(out, "version",
                  arena_printf(sequence->arena, "Ordeal %s", sequence_version(sequence)));
    if (sequence->repeats)
        put_spread(sequence, out);
    baseline_markdown(sequence->baseline, out);
}

const struct sequence_format sequence_markdown = {&report_markdown, true, render};
