/* SPDX-License-Identifier: MIT */
/* A game day: time to detect beside time to recover, and the operator's decisions and notes. */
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
    if (!text->result->gameday.played)
        return;
    page_heading(text->out, "gameday", "Game day");
    if (text->result->gameday.responses.count > 0)
        put_responses(text);
    buffer_puts(text->out, "<dl class=\"facts\">\n");
    text_gameday_log(text);
    buffer_puts(text->out, "</dl>\n");
}
