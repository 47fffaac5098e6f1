/* SPDX-License-Identifier: MIT */
/* The frame of the timeline and the data for its scripts, which describe the JSON; and events. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/ledger/loss.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/base/words.h"
#include "orchestrator/reports/html/sections.h"

enum { MOST_OUTAGES = 1000, MOST_TERMS = 500, EVENT_BYTES = 300 };

/* --- lanes ------------------------------------------------------------------------------------ */

struct span {
    const char *lane, *class, *label;
    int64_t from_ns, to_ns;
};

static void add_span(const struct text *text, json_t *list, struct span span)
{
    json_array_append_new(list, json_pack("{s:s, s:s, s:o, s:f, s:f}", "lane", span.lane, "tone",
                                          span.class, "label", json_lossy_string(span.label),
                                          "from", html_seconds(text, span.from_ns), "to",
                                          html_seconds(text, span.to_ns)));
}

/* A fault without an undo lasted until its node was reset, which is not timed, or to the end. */
int64_t html_fault_end_ns(const struct result *result, const struct injected *fault)
{
    if (!fault->holds || (fault->reset && fault->undone_ns == 0))
        return fault->f1_ns;
    return fault->undone_ns != 0 ? fault->undone_ns : result->start_ns.value + result->duration_ns;
}

static void add_faults(const struct text *text, json_t *list)
{
    const struct result *result = text->result;

    for (size_t i = 0; i < result->faults.count && i < HTML_MOST_FAULTS; i++) {
        const struct injected *fault = &result->faults.items[i];

        if (fault->placed)
            add_span(text, list,
                     (struct span){"fault", "warn",
                                   arena_printf(text->arena, "%s %s %s", fault->fault,
                                                fault->switchover ? "from" : "on", fault->node),
                                   fault->f0_ns, html_fault_end_ns(result, fault)});
    }
}

/* Outages that overlap become one span; if there are very many, also those that are close. */
static void add_outages(const struct text *text, json_t *list)
{
    const struct availability *writes = &text->result->figures.availability;
    const struct outage_span *items = writes->outages.items;
    size_t count = writes->outages.count;
    int64_t near_ns =
        count > MOST_OUTAGES ? (items[count - 1].begin_ns - items[0].begin_ns) / MOST_OUTAGES : 0;

    for (size_t i = 0; i < count;) {
        struct outage_span span = items[i];
        bool several = false;

        while (++i < count && items[i].begin_ns < span.end_ns + near_ns) {
            several |= items[i].begin_ns >= span.end_ns;
            span.until_undo |= items[i].until_undo;
            span.end_ns = items[i].end_ns > span.end_ns ? items[i].end_ns : span.end_ns;
        }
        int64_t ns = span.end_ns - span.begin_ns;
        const char *label = several           ? "several outages"
                            : span.until_undo ? words_until_undo(text->arena, in_ms(ns))
                                              : text_seconds(text, ns);
        add_span(text, list, (struct span){"outage", "fail", label, span.begin_ns, span.end_ns});
    }
}

static void add_phases(const struct text *text, json_t *list)
{
    enum { PHASE_COLORS = 8 };
    size_t count = 0;

    EACH (outage, text->result->figures.availability.outages) {
        if (outage->phases == NULL)
            continue;
        EACH (span, outage->phases->spans)
            if (count++ < MOST_OUTAGES)
                add_span(text, list,
                         (struct span){"phase",
                                       span->phase == OUTAGE_UNATTRIBUTED
                                           ? "unattributed"
                                           : arena_printf(text->arena, "series-%d",
                                                          ((int) span->phase - 1) % PHASE_COLORS),
                                       outage_phase_label(span->phase), span->from_ns,
                                       span->to_ns});
    }
}

static void add_primaries(const struct text *text, json_t *list)
{
    const struct primary_terms *terms = &text->result->primaries;

    for (size_t i = 0; i < terms->count && i < MOST_TERMS; i++) {
        const struct primary_term *term = &terms->items[i];

        add_span(text, list,
                 (struct span){"primary",
                               arena_printf(text->arena, "series-%zu",
                                            html_node_color(text->result, term->node)),
                               text->result->run->topology.connection != NULL
                                   ? term->node
                                   : arena_printf(text->arena, "%s, timeline %" PRIu32, term->node,
                                                  term->timeline),
                               term->from_ns, term->to_ns});
    }
}

static void add_failed_shares(const struct text *text, json_t *list)
{
    const struct first_attempts *found = text->result->figures.attempts;

    for (size_t i = 0; found != NULL && i < found->periods.count && i < MOST_TERMS; i++) {
        const struct failed_share *share = &found->periods.items[i];

        add_span(text, list,
                 (struct span){"errors", share->fails ? "fail" : "warn",
                               failed_share_text(share, "failed", text->arena), share->from_ns,
                               share->until_ns});
    }
}

static void add_losses(const struct text *text, json_t *list)
{
    const struct loss *loss = text->result->figures.commits.loss;

    for (size_t i = 0; loss != NULL && i < loss->spans.count && i < MOST_TERMS; i++) {
        const struct commit_span *span = &loss->spans.items[i].commits;

        add_span(text, list,
                 (struct span){"lost", "fail",
                               arena_printf(text->arena, "%" PRIu64 " commit%s lost", span->count,
                                            span->count == 1 ? "" : "s"),
                               span->first_ns, span->last_ns});
    }
}

static void add_lanes(const struct text *text, json_t *list)
{
    const struct figures *figures = &text->result->figures;

    for (size_t i = 0; i < figures->lane_spans.count && i < MOST_TERMS; i++) {
        const struct lane_span *span = &figures->lane_spans.items[i];

        add_span(text, list,
                 (struct span){span->lane, span->fails ? "fail" : "warn", span->label,
                               span->from_ns, span->to_ns});
    }
}

static void add_alerts(const struct text *text, json_t *list)
{
    const struct result *result = text->result;

    for (size_t i = 0; i < result->alerts.list.count && i < MOST_TERMS; i++) {
        const struct alert *alert = &result->alerts.list.items[i];
        int64_t end_ns =
            alert->ended_ns != 0 ? alert->ended_ns : result->start_ns.value + result->duration_ns;
        const char *lane = alert->before ? "earlier" : "alert";

        if (alert->fired_ns != alert->begun_ns)
            add_span(text, list,
                     (struct span){alert->before ? lane : "pending", "warn", alert->name,
                                   alert->begun_ns,
                                   alert->fired_ns != 0 ? alert->fired_ns : end_ns});
        if (alert->fired_ns != 0)
            add_span(text, list,
                     (struct span){lane, alert->before ? "unattributed" : "fail", alert->name,
                                   alert->fired_ns, end_ns});
    }
}

static void add_notes(const struct text *text, json_t *list)
{
    const struct gameday *gameday = &text->result->gameday;

    for (size_t i = 0; i < gameday->notes.count && i < MOST_TERMS; i++) {
        const struct gameday_note *note = &gameday->notes.items[i];
        int64_t at_ns = text->result->start_ns.value + note->since_start_ns;

        add_span(text, list, (struct span){"note", "series-3", note->text, at_ns, at_ns});
    }
}

static json_t *spans_json(const struct text *text)
{
    json_t *list = json_array();

    if (!text->result->start_ns.known)
        return list;
    add_faults(text, list);
    add_outages(text, list);
    add_phases(text, list);
    add_failed_shares(text, list);
    add_losses(text, list);
    add_lanes(text, list);
    add_primaries(text, list);
    add_alerts(text, list);
    add_notes(text, list);
    return list;
}

/* --- logs ------------------------------------------------------------------------------------- */

static json_t *log_json(const struct log_file *file)
{
    json_t *lines = json_array();

    EACH (line, *file)
        json_array_append_new(
            lines, json_pack("[o, i, o]",
                             line->since_start_ms.known ? json_integer(line->since_start_ms.value)
                                                        : json_null(),
                             line->severe + 2 * line->repeated, json_lossy_string(line->text)));
    return json_pack("{s:s?, s:s, s:o}", "node", file->node, "source", file->source, "lines",
                     lines);
}

static json_t *logs_json(const struct logs *logs)
{
    json_t *list = json_array();

    EACH (file, *logs)
        if (file->count > 0)
            json_array_append_new(list, log_json(file));
    return list;
}

static void put_log_remark(const struct text *text)
{
    const struct logs *logs = &text->result->logs;
    size_t total = 0, kept = 0;

    EACH (file, *logs) {
        total += file->total;
        kept += file->count;
    }
    buffer_puts(text->out, "<p class=\"muted\" id=\"log-remark\">");
    if (total == 0 && !text->result->running)
        buffer_puts(text->out, "No log lines of the nodes were recorded. ");
    if (kept < total)
        page_printf(text->out,
                    "This page has %zu of %zu log lines: errors, rare messages and those nearest "
                    "to a fault. logs/ has all. ",
                    kept, total);
    if (logs->unread > 0)
        page_printf(text->out, "Files in logs/ that were not read: %zu.", logs->unread);
    buffer_puts(text->out, "</p>\n");
}

/* --- the section ------------------------------------------------------------------------------ */

static const char frame[] =
    "<noscript><p>The timeline needs JavaScript. The rest of the report does not.</p></noscript>\n"
    "<div class=\"timeline\" hidden>\n<div>\n<div class=\"pinned\">\n<div class=\"toolbar\">"
    "<span class=\"screen-only\">"
    "<button id=\"zoom-in\" aria-label=\"Zoom in\">+</button>"
    "<button id=\"zoom-out\" aria-label=\"Zoom out\">&minus;</button>"
    "<button id=\"earlier\" aria-label=\"Earlier\">&larr;</button>"
    "<button id=\"later\" aria-label=\"Later\">&rarr;</button>"
    "<button id=\"reset\">Whole run</button></span>"
    "<span id=\"range\"></span><b id=\"cursor-time\"></b></div>\n"
    "<div id=\"lanes\"></div>\n</div>\n"
    "<div id=\"charts\"><div id=\"cursor\" hidden></div><div id=\"selection\" hidden></div></div>\n"
    "<label class=\"screen-only muted\" hidden><input type=\"checkbox\" id=\"all-charts\"> "
    "<span></span></label>\n<p class=\"muted\" id=\"chart-remark\"></p>\n"
    "<p class=\"screen-only muted\">Drag or click a bar to zoom, and double-click to zoom out. "
    "Click a chart to find that moment in the log.</p>\n</div>\n"
    "<aside class=\"screen-only\" aria-label=\"Events and logs\"><div class=\"log\">\n"
    "<div class=\"toolbar\"><select id=\"log-source\" aria-label=\"Source\"></select>"
    "<input type=\"search\" id=\"log-search\" placeholder=\"Search\" aria-label=\"Search\">"
    "<label><input type=\"checkbox\" id=\"log-repeats\"> all lines</label></div>\n"
    "<div id=\"log-lines\" tabindex=\"0\"></div>\n";

void html_timeline(const struct text *text)
{
    const struct result *result = text->result;
    OWNED_JSON json_t *data =
        json_pack("{s:s, s:b, s:f, s:o, s:o, s:o}", "run", result->run->run, "running",
                  result->running, "end", in_ms(result->duration_ns) / 1000, "charts",
                  html_charts(text), "spans", spans_json(text), "logs", logs_json(&result->logs));

    page_heading(text->out, "timeline", "Timeline");
    buffer_puts(text->out, frame);
    put_log_remark(text);
    buffer_puts(text->out, "</div></aside>\n</div>\n");
    html_left_out(text, HTML_MOST_FAULTS, result->faults.count, "faults");
    html_left_out(text, MOST_TERMS, result->primaries.count, "terms of primaries");
    page_json(text->out, "timeline-data", data);
}

/* log.js reads this table. Of too many events, those in the middle are left out. */
void html_events(const struct text *text)
{
    size_t count = text->result->events.count;

    page_printf(
        text->out,
        "<details id=\"events\" class=\"screen-only\"><summary>%zu events</summary>\n"
        "<div class=\"scroll\"><table>\n<thead><tr><th>Seconds<th>Node<th>Event<th></thead>\n",
        count);
    for (size_t i = 0; i < count; i++) {
        const struct result_event *event = &text->result->events.items[i];

        if (i < HTML_MOST_EVENTS / 2 || count - i <= HTML_MOST_EVENTS / 2)
            page_printf(text->out, "<tr><td>%.3f<td>%s<td>%s<td>%s</tr>\n",
                        in_ms(event->since_start_ns) / 1000, event->node, event->name,
                        words_within(text->arena, event->text, EVENT_BYTES));
    }
    buffer_puts(text->out, "</table></div></details>\n");
    html_left_out(text, HTML_MOST_EVENTS, count, "events");
}
