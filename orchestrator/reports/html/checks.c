/* SPDX-License-Identifier: MIT */
/* The checks with their value, limit, method and evidence; and the commits that were lost. */
#include <inttypes.h>
#include <stdcountof.h>

#include "lib/pg/pg.h"
#include "orchestrator/analysis/ledger/loss.h"
#include "orchestrator/reports/html/sections.h"

enum { FIRST_COMMITS = 10 }; /* the others are folded away */

/* --- checks ----------------------------------------------------------------------------------- */

enum tone tone_of_check(enum verdict verdict)
{
    static const enum tone tones[] = {[VERDICT_INCONCLUSIVE] = TONE_WARN,
                                      [VERDICT_PASS] = TONE_PASS,
                                      [VERDICT_FAIL] = TONE_FAIL,
                                      [VERDICT_SKIPPED] = TONE_NEUTRAL};

    return tones[verdict];
}

static void put_number(const struct text *text, const char *name, const json_t *json,
                       const char *unit)
{
    struct opt_real number = check_number(json);

    page_printf(text->out, "<div><dt>%s</dt><dd>%s</dd></div>", name,
                number.known ? figure_text(text->arena, number, unit) : "none");
}

static void put_values(const struct text *text, const struct check_result *found)
{
    page_printf(text->out, "<dl><div><dt>Value</dt><dd>%s</dd></div>",
                check_number(found->value).known ? check_value_text(text->arena, found) : "none");
    put_number(text, "Limit", found->bound, found->unit);
    if (check_number(found->resolution).value > 0)
        put_number(text, "Resolution", found->resolution, found->unit);
    buffer_puts(text->out, "<div><dt>Evidence</dt><dd>");
    if (found->evidence == NULL)
        buffer_puts(text->out, "none");
    else
        page_link(text->out, found->evidence, found->evidence);
    buffer_puts(text->out, "</dd></div></dl>\n");
}

static void put_check(const struct text *text, const struct result_check *slot,
                      enum verdict verdict)
{
    const struct check_result *found = &slot->result;
    struct texts unjudged = check_texts(text->arena, found->unjudged);

    page_printf(text->out, "<article class=\"check\" id=\"check-%s\">\n<h3>%s ", slot->check->name,
                slot->check->name);
    page_badge(text->out, tone_of_check(verdict), verdict_name(verdict));
    page_printf(text->out, "</h3>\n<div><p>%s</p>\n", found->text);
    for (size_t i = 0; i < unjudged.count && i < HTML_MOST_ITEMS; i++)
        page_printf(text->out, "<p>Not evaluated: %s</p>\n", unjudged.items[i]);
    page_printf(text->out, "<p class=\"muted\">Passes if %s. Method: %s</p></div>\n",
                slot->check->summary, slot->check->method);
    put_values(text, found);
    buffer_puts(text->out, "</article>\n");
}

void html_checks(const struct text *text)
{
    static const enum verdict order[] = {VERDICT_FAIL, VERDICT_INCONCLUSIVE, VERDICT_PASS,
                                         VERDICT_SKIPPED};

    if (text->result->checks.count == 0)
        return;
    page_heading(text->out, "checks", "Checks");
    for (size_t i = 0; i < countof(order); i++)
        EACH (slot, text->result->checks)
            if (slot->counts && result_check_verdict(text->result, slot) == order[i])
                put_check(text, slot, order[i]);
}

/* --- lost commits ----------------------------------------------------------------------------- */

static const char *timeline_word(const struct text *text)
{
    return text->result->run->topology.connection != NULL ? "Server" : "Timeline";
}

static void put_commits(const struct text *text, const struct lost_commit *commits, size_t count)
{
    page_printf(text->out,
                "<div class=\"scroll\"><table class=\"commits\">\n<thead><tr>"
                "<th>Acknowledged at<th>By<th>%s<th>Client<th>Sequence"
                "<th>WAL position<th>synchronous_commit</thead>\n",
                timeline_word(text));
    for (const struct lost_commit *commit = commits; commit < commits + count; commit++) {
        char lsn[PG_LSN_TEXT_SIZE];

        pg_lsn_text(commit->lsn, lsn);
        page_printf(text->out,
                    "<tr><td>%.3f s<td>%s<td>%" PRId64 "<td>%" PRId64 "<td>%" PRId64
                    "<td>%s<td>%s\n",
                    html_seconds(text, commit->acked_ns), commit->node, (int64_t) commit->timeline,
                    (int64_t) commit->client, (int64_t) commit->seq,
                    commit->lsn == 0 ? "unknown" : lsn, ledger_level_name(commit->level));
    }
    buffer_puts(text->out, "</table></div>\n");
}

static void put_spans(const struct text *text, const struct loss *loss)
{
    for (size_t i = 0; i < loss->spans.count && i < HTML_MOST_ITEMS; i++) {
        const struct commit_span *span = &loss->spans.items[i].commits;

        page_printf(text->out,
                    "<p>%s %" PRId64 ": %" PRId64
                    " acknowledged from %.3f s to %.3f s, and missing on the final primary.</p>\n",
                    timeline_word(text), (int64_t) loss->spans.items[i].timeline,
                    (int64_t) span->count, html_seconds(text, span->first_ns),
                    html_seconds(text, span->last_ns));
    }
}

void html_lost_commits(const struct text *text)
{
    const struct commit_figures *commits = &text->result->figures.commits;
    size_t count = commits->loss == NULL ? 0 : commits->loss->oldest.count;

    if (count == 0)
        return;
    page_heading(text->out, "lost", "Lost commits");
    put_spans(text, commits->loss);
    put_commits(text, commits->loss->oldest.items, count < FIRST_COMMITS ? count : FIRST_COMMITS);
    if (count > FIRST_COMMITS) {
        page_printf(text->out, "<details><summary>%zu more</summary>\n", count - FIRST_COMMITS);
        put_commits(text, commits->loss->oldest.items + FIRST_COMMITS, count - FIRST_COMMITS);
        buffer_puts(text->out, "</details>\n");
    }
    if (commits->lost > (int64_t) count)
        page_printf(text->out,
                    "<p class=\"muted\">Only the oldest %zu of %" PRId64
                    " lost commits are listed; ledger/ has all.</p>\n",
                    count, commits->lost);
}
