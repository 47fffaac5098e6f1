/* SPDX-License-Identifier: MIT */
/* The alerts, and a game day: its current state, its times, decisions and notes. */
#include <inttypes.h>

#include "lib/base/clock.h"
#include "orchestrator/reports/alerts_report.h"
#include "orchestrator/reports/html/sections.h"

static void put_responses(const struct text *text)
{
    bool alerts = text->result->alerts.watch != NULL;

    buffer_printf(text->out,
                  "<div class=\"scroll\"><table>\n<thead><tr><th>Step%s<th>Time to detect"
                  "<th>Time to recover%s<th>First note</thead>\n",
                  alerts ? "<th>Time to alert" : "",
                  text->result->live.provisional ? " (provisional)" : "");
    EACH (response, text->result->gameday.responses) {
        page_printf(text->out, "<tr><td>%s <span class=\"muted\">%s on %s</span>",
                    response->fault->step, response->fault->fault, response->fault->node);
        if (alerts)
            page_printf(text->out, "<td>%s", gameday_alert_text(text->arena, response));
        page_printf(text->out, "<td>%s<td>%s<td>%s\n", gameday_detect_text(text->arena, response),
                    gameday_recover_text(text->arena, response),
                    response->detection == NULL ? NULL : response->detection->text);
    }
    buffer_puts(text->out, "</table></div>\n");
}

void html_alerts(const struct text *text)
{
    if (text->result->alerts.watch == NULL)
        return;
    page_heading(text->out, "alerts", "Alerts");
    buffer_puts(text->out, "<dl class=\"facts\">\n");
    text_alerts(text, HTML_MOST_FAULTS);
    buffer_puts(text->out, "</dl>\n");
}

void html_gameday(const struct text *text)
{
    if (text->result->gameday.responses.count == 0)
        return;
    page_heading(text->out, "gameday", "Game day");
    put_responses(text);
}

void html_gameday_log(const struct text *text)
{
    if (text->result->gameday.decisions.count + text->result->gameday.notes.count == 0)
        return;
    page_heading(text->out, "notes", "Decisions and notes");
    buffer_puts(text->out, "<dl class=\"facts\">\n");
    text_gameday_log(text);
    buffer_puts(text->out, "</dl>\n");
}

void html_live(const struct text *text)
{
    const struct result_live *live = &text->result->live;

    if (!text->result->running)
        return;
    buffer_puts(text->out, "<dl class=\"figures live\" id=\"steps\">");
    EACH (step, live->steps)
        page_figure(text->out, TONE_NEUTRAL, arena_printf(text->arena, "Step %s", step->name),
                    step->time, step->action);
    buffer_puts(text->out, "</dl>\n<dl class=\"figures live\" id=\"members\">");
    EACH (member, live->members) {
        bool runs = member->role != MEMBER_DOWN && member->role != MEMBER_UNKNOWN;

        page_figure(text->out,
                    member->healthy ? TONE_PASS
                    : runs          ? TONE_WARN
                                    : TONE_FAIL,
                    member->node, member_role_words[member->role], member->state);
    }
    buffer_puts(text->out, "</dl>\n");
    if (live->provisional)
        buffer_puts(
            text->out,
            "<p id=\"provisional\" class=\"muted\">The outages, the charts and the times to "
            "recover are provisional: they come from one reading a second.</p>\n");
}

void html_stale_warning(const struct text *text)
{
    if (text->result->running)
        page_printf(text->out,
                    "<p id=\"stale\" role=\"alert\" data-written=\"%" PRId64 "\" hidden></p>\n",
                    clock_wall_ns() / NS_PER_MS);
}
