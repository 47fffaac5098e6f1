/* SPDX-License-Identifier: MIT */
/* report.html of a profile or of repeats. It makes sense without the pages of its runs. */
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "lib/base/path.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/profile/distributions.h"
#include "orchestrator/profile/sequence_reports.h"
#include "orchestrator/profile/small_timeline.h"
#include "orchestrator/reports/html/sections.h"

static const char sequence_css[] = {
#embed "sequence.css"
    , 0};

enum { MOST_ROWS = 2000, MOST_DETAILS = 100, MOST_FAULTS = 20 }; /* details: of passes; of others */

static enum tone tone_of(const struct part *part)
{
    return part->skipped != NULL && part->exit_code == EXIT_PASS
               ? TONE_NEUTRAL
               : tone_of_exit_code(part->exit_code);
}

/* ---- the top ---- */

struct totals {
    size_t passed, skipped, verified;
    int64_t lost;
    double seconds, without_writes_ms;
    const struct part *longest;    /* the one with the longest outage, or NULL */
    const struct part *first;      /* that was evaluated, or NULL */
    const char *quorum, *archiver; /* of the first run that tells, or NULL */
    bool has_timeline;
};

static struct totals totals_of(const struct sequence *sequence)
{
    struct totals totals = {0};

    for (const struct part *part = sequence->parts; part < sequence->parts + sequence->count;
         part++) {
        totals.passed += part->exit_code == EXIT_PASS && part->skipped == NULL;
        totals.skipped += part->skipped != NULL;
        totals.verified += part->has_lost;
        totals.lost += part->has_lost ? part->lost : 0;
        totals.seconds += part->seconds;
        totals.without_writes_ms += part->without_writes_ms;
        totals.has_timeline |= part->timeline != NULL;
        totals.quorum = totals.quorum != NULL ? totals.quorum : part->quorum;
        totals.archiver = totals.archiver != NULL ? totals.archiver : part->archiver;
        if (totals.first == NULL && part->cluster != NULL)
            totals.first = part;
        if (part->outage.known && !part->uninterrupted &&
            (totals.longest == NULL || part->outage.ms > totals.longest->outage.ms))
            totals.longest = part;
    }
    return totals;
}

static void put_cluster(const struct sequence *sequence, const struct totals *totals,
                        struct buffer *out)
{
    page_printf(out, "<p class=\"muted\">%s %s on cluster %s, started %s</p>\n",
                sequence->repeats ? "Repeats of" : "Profile", sequence->name,
                totals->first->cluster, totals->first->started);
    if (totals->first->certifying)
        html_certificate_link("..", out);
    buffer_puts(out, "<dl class=\"facts\" id=\"cluster\">\n");
    if (totals->first->nodes != NULL)
        page_fact(out, "database nodes", totals->first->nodes);
    if (totals->quorum != NULL)
        page_fact(out, "quorum", totals->quorum);
    if (totals->archiver != NULL)
        page_fact(out, "archiver", totals->archiver);
    const struct texts lines = archive_report_lines(sequence->arena, &sequence->archive.report);
    EACH (line, lines)
        page_fact(out, "archive", *line);
    buffer_puts(out, "</dl>\n");
}

static void put_figures(const struct sequence *sequence, const struct totals *totals,
                        struct buffer *out)
{
    struct arena *arena = sequence->arena;

    buffer_puts(out, "<dl class=\"figures\">\n");
    page_figure(out, TONE_NEUTRAL, "Runs passed",
                arena_printf(arena, "%zu of %zu", totals->passed, sequence->wanted),
                arena_printf(arena, "%zu skipped, %zu not run", totals->skipped,
                             sequence->wanted - sequence->count));
    if (totals->longest != NULL)
        page_figure(out, TONE_NEUTRAL, "Longest write outage", part_outage(arena, totals->longest),
                    path_base(totals->longest->folder));
    if (totals->longest != NULL)
        page_figure(out, TONE_NEUTRAL, "Without writes",
                    arena_printf(arena, "%.1f s", totals->without_writes_ms / 1000),
                    "in all runs together");
    if (totals->verified > 0)
        page_figure(
            out, totals->lost > 0 ? TONE_FAIL : TONE_NEUTRAL, "Lost commits",
            arena_printf(arena, "%" PRId64, totals->lost),
            arena_printf(arena, "verified in %zu of %zu runs", totals->verified, sequence->wanted));
    page_figure(out, TONE_NEUTRAL, "Duration",
                arena_printf(arena, "%.1f min", totals->seconds / 60), NULL);
    buffer_puts(out, "</dl>\n");
}

/* ---- a row for each run ---- */

static void put_outage(struct arena *arena, const struct part *part, const struct totals *totals,
                       struct buffer *out)
{
    if (!part->outage.known || part->uninterrupted || totals->longest == NULL) {
        page_printf(out, "<td class=\"number\">%s<td class=\"wide\">",
                    part->outage.known ? "none" : "-");
        return;
    }
    page_printf(out,
                "<td class=\"number\">%s<td class=\"wide\"><div class=\"meter\" "
                "style=\"width:%.1f%%\"></div>",
                part_outage(arena, part),
                100 * part->outage.ms / fmax(totals->longest->outage.ms, 1));
}

static void put_row(const struct sequence *sequence, size_t index, const struct totals *totals,
                    struct buffer *out)
{
    struct arena *arena = sequence->arena;
    const struct part *part = &sequence->parts[index];

    page_printf(out, "<tr><td class=\"muted wide\">%zu<td class=\"scenario\"><b>", index + 1);
    if (part->cluster != NULL)
        page_link(out, arena_printf(arena, "%s/%s", path_base(part->folder), report_html.file),
                  part->name);
    else
        page_printf(out, "%s", part->name);
    buffer_puts(out, "</b>");
    if (index >= sequence->count) {
        buffer_puts(out, "<td colspan=\"7\"><span class=\"badge neutral\">not run</span>\n");
        return;
    }
    page_printf(out, "<div class=\"muted\">%s</div>",
                (part->exit_code != EXIT_PASS || part->skipped != NULL) &&
                        !part_is_reason(part, sequence_reason(sequence))
                    ? part->reason
                : sequence->repeats ? NULL
                                    : part->title);
    EACH (outcome, part->outcomes)
        page_printf(out, "<div>%s</div>", *outcome);
    if (part->timeline != NULL)
        small_timeline_html(part->timeline, out);
    buffer_puts(out, "<td>");
    page_badge(out, tone_of(part), part->verdict);
    put_outage(arena, part, totals, out);
    page_printf(out,
                "<td class=\"number wide\">%s<td class=\"number wide\">%s<td "
                "class=\"number\">%s<td class=\"number wide\">%.0f s\n",
                part_seconds(arena, part->failover), part_seconds(arena, part->recovery),
                part->has_lost ? arena_printf(arena, "%" PRId64, part->lost) : "-", part->seconds);
}

static void put_table(const struct sequence *sequence, const struct totals *totals,
                      struct buffer *out)
{
    page_heading(out, "runs", "Runs");
    if (totals->has_timeline)
        buffer_puts(
            out,
            "<p class=\"muted\"><span class=\"key series-0\">commits/s</span> "
            "<span class=\"key warn\">fault</span> <span class=\"key fail\">write outage</span> "
            "A scenario's name opens the report of its run.</p>\n");
    buffer_puts(out,
                "<div class=\"scroll\"><table class=\"runs\">\n<thead><tr><th "
                "class=\"wide\"><th>Scenario<th>Verdict"
                "<th class=\"number\">Outage<th class=\"wide\"><th class=\"number wide\">Failover"
                "<th class=\"number wide\">Recovery<th class=\"number\">Lost<th class=\"number "
                "wide\">Took</thead>\n");
    for (size_t i = 0; i < sequence->wanted && i < MOST_ROWS; i++)
        put_row(sequence, i, totals, out);
    buffer_puts(out, "</table></div>\n");
    if (sequence->wanted > MOST_ROWS)
        page_printf(out, "<p class=\"muted\">Only the first %d of %zu runs are listed.</p>\n",
                    MOST_ROWS, sequence->wanted);
}

/* ---- faults and checks of each run ---- */

static void put_facts(struct arena *arena, const struct part *part, struct buffer *out)
{
    page_fact(out, "reason", part->reason);
    for (size_t i = 0; i < part->fault_count && i < MOST_FAULTS; i++)
        page_fact(out, "fault",
                  arena_printf(arena, "%s on %s: %s (%s)", part->faults[i].fault,
                               part->faults[i].target, part->faults[i].state,
                               part->faults[i].text));
    if (part->fault_count > MOST_FAULTS)
        page_fact(out, "", arena_printf(arena, "and %zu more", part->fault_count - MOST_FAULTS));
    if (part->conditions.size != NULL)
        page_fact(out, "conditions", part->conditions.size);
    if (part->conditions.at_fault != NULL)
        page_fact(out, "", part->conditions.at_fault);
    EACH (check, part->checks) {
        page_printf(out, "<dt>%s</dt><dd>", check->name);
        page_badge(out, tone_of_check(check->verdict), verdict_name(check->verdict));
        page_printf(out, " %s</dd>\n", check->text);
    }
    EACH (warning, part->warnings)
        page_fact(out, "warning", *warning);
}

static void put_run(struct arena *arena, const struct part *part, struct buffer *out)
{
    const char *directory = path_base(part->folder);

    page_printf(out, "<details class=\"run\"%s><summary>",
                part->exit_code == EXIT_PASS ? "" : " open");
    page_badge(out, tone_of(part), part->verdict);
    page_printf(out, " <b>%s</b> %s</summary>\n<dl class=\"facts\">\n", directory, part->title);
    put_facts(arena, part, out);
    buffer_puts(out, "<dt>timeline</dt><dd>");
    page_link(out, arena_printf(arena, "%s/%s", directory, report_html.file),
              arena_printf(arena, "%s/%s", directory, report_html.file));
    buffer_puts(out, "</dd>\n</dl></details>\n");
}

static void put_details(const struct sequence *sequence, struct buffer *out)
{
    size_t seen[2] = {0}, left_out = 0;

    page_heading(out, "checks", "Faults and checks");
    for (size_t i = 0; i < sequence->count; i++) {
        const struct part *part = &sequence->parts[i];

        if (part->cluster != NULL && seen[part->exit_code == EXIT_PASS]++ < MOST_DETAILS)
            put_run(sequence->arena, part, out);
        else
            left_out += part->cluster != NULL;
    }
    if (left_out > 0)
        page_printf(out, "<p class=\"muted\">%zu more are only in the reports of their runs.</p>\n",
                    left_out);
}

/* ---- all of it ---- */

static void render(const struct sequence *sequence, struct buffer *out)
{
    struct arena *arena = sequence->arena;
    const char *verdict = verdict_word(arena, exit_code_verdict(sequence->exit_code));
    const char *title = sequence->title != NULL ? sequence->title : sequence->name;
    const struct page page = {.title = arena_printf(arena, "%s: %s", verdict, title),
                              .style = sequence_css};
    const struct totals totals = totals_of(sequence);

    page_begin(out, &page);
    page_verdict(out, tone_of_exit_code(sequence->exit_code), verdict, title,
                 sequence_reason(sequence));
    if (totals.first != NULL)
        put_cluster(sequence, &totals, out);
    put_figures(sequence, &totals, out);
    html_limits(part_limits(sequence->arena, sequence->parts, sequence->count), out);
    html_baseline(sequence->baseline, out);
    if (sequence->repeats)
        distributions_html(sequence, out);
    put_table(sequence, &totals, out);
    if (!sequence->repeats)
        distributions_html(sequence, out);
    if (totals.first != NULL)
        put_details(sequence, out);
    page_printf(out,
                "<footer>Recorded by Ordeal %s. The links to runs work beside their "
                "directories.</footer>\n",
                sequence_version(sequence));
    page_end(out, &page);
}

const struct sequence_format sequence_html = {&report_html, true, render};
