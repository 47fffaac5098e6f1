/* SPDX-License-Identifier: MIT */
/* A game day: time to detect beside time to recover, and the operator's decisions and notes. */
#include <inttypes.h>

#include "lib/base/clock.h"
#include "orchestrator/reports/html/sections.h"

static void put_responses(const struct text *text)
{
    buffer_puts(text->out, "<div class=\"scroll\"><table>\n<thead><tr><th>Step<th>Time to detect"
                           "<th>Time to recover<th>First note</thead>\n");
    EACH (response, text->result->gameday.responses)
        page_printf(
            text->out, "<tr><td>%s <span class=\"muted\">%s on %s</span><td>%s<td>%s<td>%s\n",
            response->fault->step, response->fault->fault, response->fault->node,
            gameday_detect_text(text->arena, response), gameday_recover_text(text->arena, response),
            response->detection == NULL ? NULL : response->detection->text);
    buffer_puts(text->out, "</table></div>\n");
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

void html_stale_warning(const struct text *text)
{
    if (text->result->running)
        page_printf(text->out,
                    "<p id=\"stale\" role=\"alert\" data-written=\"%" PRId64 "\" hidden></p>\n",
                    clock_wall_ns() / NS_PER_MS);
}
