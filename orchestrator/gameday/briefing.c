/* SPDX-License-Identifier: MIT */
#include "orchestrator/gameday/briefing.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/wrap.h"
#include "orchestrator/scenario/plan.h"
#include "orchestrator/scenario/step_outlook.h"
#include "topologies/ha/role_text.h"

enum { TEXT_BYTES = 65536, INDENT = 11, WIDTH = 100 };

static const struct step *step_of(const struct briefing *briefing)
{
    return &briefing->scenario->steps[briefing->index];
}

static const char *duration_text(const struct briefing *briefing, int64_t ms)
{
    char words[32];

    return arena_strdup(briefing->arena, units_duration_text(ms, words, sizeof words));
}

static void write_entry(struct buffer *text, const char *label, const char *words)
{
    buffer_printf(text, "  %-8s ", label);
    wrap_text(text, words, INDENT, WIDTH);
}

/* The plan's lines have the same labels, but any length. */
static void write_action(const struct briefing *briefing, struct buffer *text)
{
    OWNED_BUFFER struct buffer lines = BUFFER(TEXT_BYTES);

    plan_step_text(briefing->arena, briefing->scenario, briefing->index, briefing->ha->topology,
                   briefing->nodes, &lines);
    for (char *rest = lines.data, *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (strlen(line) <= INDENT)
            continue;
        buffer_append(text, line, INDENT);
        wrap_text(text, line + INDENT, INDENT, WIDTH);
    }
}

/* ---- the expected effect ---- */

static const char *effect_text(const struct briefing *briefing)
{
    static const char *const failovers[] = {[FAILOVER_ANY] = "a failover is allowed",
                                            [FAILOVER_YES] = "another node becomes the primary",
                                            [FAILOVER_NO] = "no failover"};
    static const char *const writes[] = {
        [WRITES_ANY] = "writes may be interrupted, within the limit",
        [WRITES_CONTINUE] = "writes continue",
        [WRITES_STALL] = "writes stall until the fault ends",
        [WRITES_MAY_STALL] = "writes may stall until the fault ends",
        [WRITES_RETURN] = "writes return within the limit"};
    const struct step *step = step_of(briefing);
    enum expect_writes expected = step->expect.writes;

    if (step->kind == STEP_PAUSE)
        return "nothing changes";
    if (expected == WRITES_AUTO)
        expected = briefing->nodes->count > 0
                       ? outlook_writes(step, briefing->ha, briefing->state, briefing->nodes)
                       : WRITES_ANY;
    return arena_printf(briefing->arena, "%s; %s", failovers[step->expect.failover],
                        writes[expected]);
}

/* ---- its place among the other steps ---- */

static void write_cluster(const struct briefing *briefing, struct buffer *text)
{
    OWNED_BUFFER struct buffer members = BUFFER(TEXT_BYTES);

    for (size_t i = 0; i < briefing->state->count; i++)
        buffer_printf(&members, "%s%s %s", i == 0 ? "" : ", ",
                      briefing->state->members[i].node->name,
                      role_text_of_member(&briefing->state->members[i]));
    write_entry(text, "cluster", buffer_text(&members));
}

static void write_timing(const struct briefing *briefing, struct buffer *text)
{
    const struct step_group *group = briefing->group;
    int64_t delay_ms = briefing->spans[briefing->index].start_ms - group->start_ms;
    OWNED_BUFFER struct buffer words = BUFFER(TEXT_BYTES);
    size_t asked = 0;

    for (size_t i = group->first; i < group->end; i++)
        if (group_asks(briefing->scenario, i))
            buffer_printf(&words, "%s%s", asked++ == 0 ? "steps " : ", ",
                          briefing->scenario->steps[i].name);
    if (asked < 2)
        return;
    buffer_puts(&words, " are timed together: none starts before you have decided on all");
    if (delay_ms > 0)
        buffer_printf(&words, ". This one follows after %s, on the nodes that match then",
                      duration_text(briefing, delay_ms));
    write_entry(text, "timing", buffer_text(&words));
}

static void write_pauses(const struct briefing *briefing, struct buffer *text)
{
    const struct scenario *scenario = briefing->scenario;

    for (size_t i = briefing->index + 1; i < scenario->step_count && !group_asks(scenario, i); i++)
        buffer_printf(text, "  then     a pause %s (step %zu, %s)\n",
                      plan_length_text(briefing->arena, &scenario->steps[i], "of "), i + 1,
                      scenario->steps[i].name);
}

/* ---- all of it ---- */

const char *briefing_text(const struct briefing *briefing)
{
    const struct scenario *scenario = briefing->scenario;
    const struct step *step = step_of(briefing);
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_BYTES);

    buffer_printf(&text, "Step %zu of %zu: %s\n", briefing->index + 1, scenario->step_count,
                  step->name);
    write_cluster(briefing, &text);
    write_action(briefing, &text);
    if (step->kind == STEP_FAULT)
        write_entry(&text, "effect", step->fault->summary);
    write_entry(&text, "expect", effect_text(briefing));
    plan_step_outlook(briefing->arena, scenario, briefing->index, briefing->ha, briefing->state,
                      briefing->seed, &text);
    write_timing(briefing, &text);
    write_pauses(briefing, &text);
    if (step->kind != STEP_PAUSE && step->kind != STEP_POWER)
        write_entry(&text, "detect",
                    "type note TEXT when the team notices it: the first note after the fault, and "
                    "before the next go, gives the time to detect");
    return arena_strndup(briefing->arena, buffer_text(&text), text.length - 1);
}

const char *briefing_line(const struct briefing *briefing)
{
    const struct step *step = step_of(briefing);
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_BYTES);

    buffer_puts(&text, outlook_action(step));
    for (size_t i = 0; i < briefing->nodes->count; i++)
        buffer_printf(&text, "%s%s", i == 0 ? " on " : ", ", briefing->nodes->nodes[i]->name);
    buffer_printf(&text, ". Expected: %s", effect_text(briefing));
    return arena_strdup(briefing->arena, buffer_text(&text));
}
