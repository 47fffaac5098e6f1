/* SPDX-License-Identifier: MIT */
/* report.html of a run: the verdict first, then the timeline and all that the full report says. */
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/html/sections.h"

#ifndef DYGRAPHS /* the Makefile sets it */
#define DYGRAPHS "/usr/share/javascript/dygraphs/dygraph.min.js"
#endif

static const char dygraphs_js[] = {
#embed DYGRAPHS
    , 0};
static const char dygraphs_notice[] = {
#embed "dygraphs.notice"
    , 0};
static const char report_css[] = {
#embed "report.css"
    , 0};
static const char common_js[] = {
#embed "common.js"
    , 0};
static const char lanes_js[] = {
#embed "lanes.js"
    , 0};
static const char charts_js[] = {
#embed "charts.js"
    , 0};
static const char log_js[] = {
#embed "log.js"
    , 0};
static const char live_js[] = {
#embed "live.js"
    , 0};
static const char timeline_js[] = {
#embed "timeline.js"
    , 0};

enum { REFRESH_SECONDS = 2 };

double html_seconds(const struct text *text, int64_t client_ns)
{
    return result_ms(text->result, client_ns).value / 1000;
}

void html_left_out(const struct text *text, size_t shown, size_t count, const char *what)
{
    if (count > shown)
        page_printf(text->out,
                    "<p class=\"muted\">Only %zu of %zu %s are shown; result.json has all.</p>\n",
                    shown, count, what);
}

void html_certificate_link(const char *directory, struct buffer *out)
{
    page_printf(out,
                "<p class=\"muted screen-only\">Part of a <a id=\"certificate\" "
                "href=\"%s/certificate.html\">certificate</a>.</p>\n",
                directory);
}

/* --- the top ---------------------------------------------------------------------------------- */

struct headline {
    enum tone tone;
    const char *word;
};

/* A scenario that its profile skips has that word on every page. */
static struct headline headline_of(const struct text *text)
{
    const struct result *result = text->result;

    if (result->running)
        return result->live.outage_ns.known ? (struct headline){TONE_FAIL, "OUTAGE"}
                                            : (struct headline){TONE_NEUTRAL, "RUNNING"};
    if (result->ending.unsupported && result->run->skippable && result->ending.failure == NULL)
        return (struct headline){TONE_NEUTRAL, "SKIPPED"};
    return (struct headline){tone_of_exit_code(result->exit_code),
                             verdict_word(text->arena, run_verdict_name(result->verdict))};
}

static void put_verdict(const struct text *text)
{
    const struct result *result = text->result;
    const struct event_run_start *run = result->run;
    const struct headline headline = headline_of(text);

    page_verdict(text->out, headline.tone, headline.word, run->scenario.title,
                 arena_printf(text->arena, "%s%s", result->reason,
                              result->verdict == RUN_REFUSED ? "; nothing was changed" : ""));
    EACH (stress, result->stresses)
        page_printf(text->out, "<p class=\"result\"><strong>%s</strong></p>\n", stress->text);
    page_printf(text->out, "<p class=\"muted\">Scenario %s on cluster %s, started %s, %.0f s</p>\n",
                run->scenario.name, run->topology.name, run->wall,
                in_ms(result->duration_ns) / 1000);
    if (run->certifying)
        html_certificate_link("../..", text->out);
}

/* What the reader must know besides the reason. An empty list takes no room. */
static void put_remarks(const struct text *text)
{
    const struct result *result = text->result;

    buffer_puts(text->out, "<dl class=\"facts remarks\">");
    text_reasons(text, HTML_MOST_ITEMS);
    text_leftovers(text, HTML_MOST_ITEMS);
    text_list(text, "skipped", result->skipped_steps, HTML_MOST_ITEMS);
    text_list(text, "warning", result->warnings, HTML_MOST_ITEMS);
    if (result->advice != NULL)
        text_entry(text, "advice", "%s", result->advice);
    buffer_puts(text->out, "</dl>\n");
}

/* --- details ---------------------------------------------------------------------------------- */

static void put_outcome(const struct text *text)
{
    const struct result *result = text->result;

    for (size_t i = 0; i < result->faults.count && i < HTML_MOST_FAULTS; i++)
        text_fault(text, &result->faults.items[i]);
    text_figures(text);
    text_availability(text);
    text_conditions(text, HTML_MOST_FAULTS);
    text_stated_load(text, result);
    EACH (load, result->loads)
        text_load_details(text, load);
    if (result->probes != NULL)
        text_entry(text, "probes", "%s", result->probes);
    if (result->samples != NULL)
        text_entry(text, "samples", "%s", result->samples);
}

static void put_details(const struct text *text)
{
    const struct event_run_start *run = text->result->run;

    page_heading(text->out, "details", "Details");
    buffer_puts(text->out, "<dl class=\"facts\">\n");
    if (!text->result->running)
        text_identity(text);
    if (run->scenario.description != NULL)
        text_entry(text, "description", "%s", run->scenario.description);
    text_versions(text);
    text_entry(text, "promise", "durability %s%s", promise_words[run->topology.promise.durability],
               run->topology.promise.failover_ms == 0
                   ? ""
                   : arena_printf(text->arena, ", failover within %g s",
                                  (double) run->topology.promise.failover_ms / 1000));
    if (text->result->verdict != RUN_REFUSED)
        put_outcome(text);
    buffer_puts(text->out, "</dl>\n");
    html_left_out(text, HTML_MOST_FAULTS, text->result->faults.count, "faults");
}

static void put_limitations(const struct text *text)
{
    if (text->result->limitations.count == 0)
        return;
    page_heading(text->out, "limitations", "Limitations");
    buffer_puts(text->out, "<ul class=\"muted\">\n");
    EACH (limitation, text->result->limitations)
        page_printf(text->out, "<li>%s</li>\n", *limitation);
    buffer_puts(text->out, "</ul>\n");
}

/* --- all of it -------------------------------------------------------------------------------- */

static void put_sections(const struct text *text)
{
    html_live(text);
    html_figures(text);
    html_gameday(text);
    html_timeline(text);
    html_alerts(text);
    html_gameday_log(text);
    if (text->result->figures.limit != NULL)
        html_limits((struct server_limits){1, text->result->figures.limit}, text->out);
    html_failover(text);
    html_checks(text);
    html_lost_commits(text);
    html_measurements(text);
    put_details(text);
    put_limitations(text);
}

static void put_footer(const struct text *text, bool charts)
{
    page_printf(text->out, "<footer>Recorded by Ordeal %s as run %s.\n",
                text->result->versions.ordeal, text->result->run->run);
    if (charts)
        page_printf(text->out,
                    "<details class=\"screen-only\"><summary>Charts by dygraphs, under the MIT "
                    "license</summary><pre>%s</pre></details>\n",
                    dygraphs_notice);
    buffer_puts(text->out, "</footer>\n");
}

/* Without its last line, which makes a browser's debugger ask for a source map. */
static const char *library(struct arena *arena)
{
    const char *map = strstr(dygraphs_js, "\n//# sourceMappingURL");

    return map == NULL ? dygraphs_js
                       : arena_strndup(arena, dygraphs_js, (size_t) (map - dygraphs_js));
}

static void render(const struct result *result, bool color, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct text text = {result, arena, out, color, HTML_MOST_ITEMS, page_fact};
    const char *const scripts[] = {library(arena),
                                   common_js,
                                   lanes_js,
                                   charts_js,
                                   log_js,
                                   timeline_js,
                                   result->running ? live_js : NULL,
                                   NULL};
    bool ran = result->verdict != RUN_REFUSED;
    const struct page page = {.title = arena_printf(arena, "%s: %s", headline_of(&text).word,
                                                    result->run->scenario.title),
                              .style = report_css,
                              .scripts = ran ? scripts : NULL,
                              .refresh_seconds = result->running ? REFRESH_SECONDS : 0};

    page_begin(out, &page);
    html_stale_warning(&text);
    put_verdict(&text);
    put_remarks(&text);
    html_baseline(result->baseline, out);
    (ran ? put_sections : put_details)(&text);
    html_events(&text);
    put_footer(&text, ran);
    page_end(out, &page);
}

const struct report_format report_html = {"html", "report.html", render};
