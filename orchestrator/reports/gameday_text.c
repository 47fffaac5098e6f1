/* SPDX-License-Identifier: MIT */
/* A game day in the summary and in the full report. */
#include "orchestrator/reports/text.h"

static const char *response_text(const struct text *text, const struct gameday_response *response)
{
    const char *step = "";

    if (text->result->gameday.responses.count > 1)
        step = arena_printf(text->arena, "step %s: ", response->fault->step);
    if (response->alert != NULL)
        step = arena_printf(text->arena, "%stime to alert: %s; ", step,
                            gameday_alert_text(text->arena, response));
    return arena_printf(text->arena, "%stime to detect: %s; time to recover: %s%s", step,
                        gameday_detect_text(text->arena, response),
                        gameday_recover_text(text->arena, response),
                        response->detection == NULL ? ""
                                                    : arena_printf(text->arena, "; first note: %s",
                                                                   response->detection->text));
}

void text_responses(const struct text *text, size_t most)
{
    const struct gameday *gameday = &text->result->gameday;
    const char **lines = arena_array(text->arena, gameday->responses.count, sizeof *lines);
    size_t count = 0;

    EACH (response, gameday->responses)
        lines[count++] = response_text(text, response);
    struct text whole = *text;
    whole.lines += text->lines == 1 && text->result->alerts.watch != NULL; /* for all three times */
    text_list(&whole, "game day", (struct texts){count, lines}, most);
}

static void put_decision(const struct text *text, const struct gameday_decision *made)
{
    const char *word = decision_words[made->decision];
    double at_s = in_ms(made->since_start_ns) / 1000;

    if (made->step == NULL)
        text_entry(text, "decision", "at %.1f s: %s", at_s, word);
    else
        text_entry(text, "decision", "at %.1f s: %s for step %s, after waiting %.1f s", at_s, word,
                   made->step, (double) made->waited_ms / 1000);
}

static void put_note(const struct text *text, const struct gameday_note *note)
{
    text_entry(text, note->comment ? "comment" : "note", "at %.1f s: %s",
               in_ms(note->since_start_ns) / 1000, note->text);
}

void text_gameday_log(const struct text *text)
{
    const struct gameday *gameday = &text->result->gameday;
    size_t noted = 0;

    EACH (made, gameday->decisions) {
        while (noted < gameday->notes.count &&
               gameday->notes.items[noted].since_start_ns <= made->since_start_ns)
            put_note(text, &gameday->notes.items[noted++]);
        put_decision(text, made);
    }
    while (noted < gameday->notes.count)
        put_note(text, &gameday->notes.items[noted++]);
    EACH (response, gameday->responses)
        if (response->healthy_ns.known)
            text_entry(text, "members", "all had recovered %.1f s after the fault of step %s",
                       in_ms(response->healthy_ns.value) / 1000, response->fault->step);
}
