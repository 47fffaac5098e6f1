/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/gameday/gate.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "orchestrator/gameday/briefing.h"
#include "orchestrator/scenario/step_outlook.h"

enum { SURVEY_MS = 1500, SURVEY_SOON_MS = 200, SURVEY_EVERY_MS = 1000 };
/* The workload goes on during a wait; so much of it fits the volumes of a lab. */
enum { MAX_WAIT_MS = 3600000, MAX_WAIT_COMMITS = 1200000, MINUTE_MS = 60000 };

static int64_t ms_since(int64_t ns)
{
    return (clock_boot_ns() - ns) / NS_PER_MS;
}

/* ---- from group to group ---- */

static void take_group(struct gate *gate, size_t first)
{
    gate->group = group_from(gate->engine->scenario, gate->spans, first);
    gate->index = first;
    gate->state = gate->group.end > first ? GATE_BLOCKED : GATE_IDLE;
    if (gate->state == GATE_IDLE)
        dialog_end_questions(gate->dialog);
}

static int64_t default_max_wait_ms(double rate)
{
    if (rate * MAX_WAIT_MS / 1000 <= MAX_WAIT_COMMITS)
        return MAX_WAIT_MS;
    return ((int64_t) (MAX_WAIT_COMMITS / rate * 1000) / MINUTE_MS + 1) * MINUTE_MS;
}

void gate_begin(struct gate *gate)
{
    struct engine *engine = gate->engine;
    char words[32];

    if (plan_spans(engine->arena, engine->scenario, &gate->spans, NULL) != STATUS_OK)
        abort(); /* the preflight has made the same plan */
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        engine->method.steps[i].withheld = true;
    gate->max_wait_ms = engine->options->max_wait_ms != 0 ? engine->options->max_wait_ms
                                                          : default_max_wait_ms(load_rate(engine));
    dialog_say(gate->dialog,
               "\nThe workload goes on while you decide, for up to %s in all (--max-wait). Type "
               "help for the commands.",
               units_duration_text(gate->max_wait_ms, words, sizeof words));
    take_group(gate, 0);
    if (gate->state == GATE_IDLE)
        gate->state = GATE_DECIDED;
}

/* The method's start moves by the wait, so that offsets stay those of the plan. */
void gate_release(struct gate *gate)
{
    struct engine *engine = gate->engine;
    const struct step_group *group = &gate->group;

    engine->method.started_ns = deadline_in_ms(group->end > group->first ? -group->start_ms : 0);
    for (size_t i = group->first; i < group->end; i++) {
        engine->method.steps[i].withheld = false;
        if (group_anchors(engine->scenario, group, i))
            engine->method.steps[i].fixed_ns =
                engine->method.started_ns + gate->spans[i].start_ms * NS_PER_MS;
    }
    gate->started = group->first;
    take_group(gate, group->end);
    steps_advance(engine);
}

bool gate_is_starting(const struct gate *gate)
{
    bool open = false;

    for (size_t i = gate->started; gate->state != GATE_DECIDED && i < gate->group.first; i++) {
        if (gate->engine->method.steps[i].effective_ns != 0)
            return false;
        open = open || gate->engine->method.steps[i].state != STEP_ENDED;
    }
    return open || gate->state == GATE_DECIDED;
}

void gate_end(struct gate *gate)
{
    gate->state = GATE_IDLE;
    dialog_end_questions(gate->dialog);
}

/* ---- targets ---- */

static bool starts_group(const struct gate *gate, size_t index)
{
    return gate->spans[index].start_ms == gate->group.start_ms;
}

static bool has_target(const struct engine *engine, const struct step *step)
{
    return step->kind != STEP_PAUSE &&
           outlook_lack(step, engine->topology, engine->ha.driver) == NULL;
}

/* Empty when no node matches. */
static struct target_nodes resolve(struct arena *arena, const struct step_run *run,
                                   const struct ha_state *state, uint64_t *random)
{
    const struct target_scope scope = {.topology = run->engine->topology,
                                       .state = state,
                                       .at_start = run->engine->method.at_start,
                                       .connections = run->engine->method.connections,
                                       .random = random};
    struct target_nodes nodes = {0};
    struct error ignored;

    if (!has_target(run->engine, run->step) ||
        target_resolve(arena, &run->step->target, &scope, &nodes, &ignored) != STATUS_OK)
        return (struct target_nodes){0};
    return nodes;
}

/* The first step of the group whose nodes are no longer those that were shown, or NULL. */
static const struct step_run *find_moved(const struct gate *gate, const struct ha_state *state)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = gate->group.first; i <= gate->index; i++) {
        const struct step_run *run = &gate->engine->method.steps[i];
        uint64_t random = run->random;
        struct target_nodes now = resolve(arena, run, state, &random);

        if (starts_group(gate, i) && !run->declined && now.count > 0 &&
            !target_same_nodes(&now, &run->shown))
            return run;
    }
    return NULL;
}

/* ---- questions ---- */

static void ask(struct gate *gate, const struct ha_state *state, const struct target_nodes *nodes)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine *engine = gate->engine;
    const char *name = engine->scenario->steps[gate->index].name;
    const struct briefing briefing = {
        arena, engine->scenario,     gate->spans, &gate->group, gate->index, &engine->ha, state,
        nodes, engine->options->seed};

    gate->state = GATE_ASKING;
    gate->asked_ns = clock_boot_ns();
    JOURNAL(engine->journal, operator_prompt, .step = name, .text = briefing_line(&briefing));
    dialog_ask(gate->dialog, name, briefing_text(&briefing));
}

/* During a failover the question waits for its target, as the step itself would. */
static void ask_when_resolved(struct gate *gate, const struct ha_state *state)
{
    struct engine *engine = gate->engine;
    struct step_run *run = &engine->method.steps[gate->index];
    uint64_t random = run->has_random ? run->random : engine->method.random;
    struct target_nodes nodes = resolve(engine->arena, run, state, &random);
    bool first = starts_group(gate, gate->index);

    if (first && nodes.count == 0 && has_target(engine, run->step) &&
        step_may_wait(state, ms_since(gate->ready_ns)))
        return;
    if (!run->has_random) {
        run->has_random = true;
        run->random = engine->method.random;
        engine->method.random = random;
    }
    run->shown = first ? nodes : (struct target_nodes){0};
    ask(gate, state, &nodes);
}

static void start_over(struct gate *gate, const struct step_run *moved)
{
    gate->waited_ms += ms_since(gate->asked_ns);
    gate->index = moved->index;
    gate->state = GATE_SURVEYING;
    dialog_withdraw(gate->dialog);
    journal_note(gate->engine->journal, "the target of step %s has changed", moved->step->name);
}

static bool is_complete(const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].late)
            return false;
    return true;
}

static void on_survey(void *argument, const struct ha_state *state)
{
    struct gate *gate = argument;
    const struct step_run *moved =
        gate->state == GATE_ASKING && is_complete(state) ? find_moved(gate, state) : NULL;

    gate->surveying = false;
    gate->surveyed_ns = clock_boot_ns();
    if (moved != NULL)
        start_over(gate, moved);
    if (gate->state == GATE_SURVEYING && !engine_aborted(gate->engine))
        ask_when_resolved(gate, state);
}

/* ---- answers ---- */

static void journal_decision(struct gate *gate, enum decision decision)
{
    bool asking = gate->state == GATE_ASKING;
    int64_t waited_ms = asking ? ms_since(gate->asked_ns) : 0;

    gate->waited_ms += waited_ms;
    JOURNAL(gate->engine->journal, operator_decision, .decision = decision,
            .step = asking ? gate->engine->scenario->steps[gate->index].name : NULL,
            .waited_ms = waited_ms);
}

static void stop(struct gate *gate, const char *why)
{
    struct error reason = {0};

    error_set(&reason, STATUS_ABORTED, "%s", why);
    if (gate->state == GATE_ASKING)
        error_set(&reason, STATUS_ABORTED, "%s before step %s", why,
                  gate->engine->scenario->steps[gate->index].name);
    engine_abort(gate->engine, &reason);
    gate_end(gate);
}

static void advance(struct gate *gate)
{
    do
        gate->index++;
    while (gate->index < gate->group.end && !group_asks(gate->engine->scenario, gate->index));
    gate->state = gate->index < gate->group.end ? GATE_SURVEYING : GATE_DECIDED;
    gate->surveyed_ns = 0;
    if (gate->state == GATE_DECIDED && gate->group.first > 0)
        gate_release(gate);
}

void gate_decide(struct gate *gate, enum decision decision, const char *why)
{
    journal_decision(gate, decision);
    if (decision == DECISION_STOP) {
        stop(gate, why);
        return;
    }
    gate->engine->method.steps[gate->index].declined = decision == DECISION_SKIP;
    advance(gate);
}

/* ---- waiting ---- */

static bool earlier_steps_are_over(const struct gate *gate)
{
    for (size_t i = 0; i < gate->group.first; i++) {
        const struct step_run *run = &gate->engine->method.steps[i];

        if (run->state != STEP_ENDED || ms_since(run->ended_ns) < gate->group.gap_ms)
            return false;
    }
    return true;
}

static void limit_wait(struct gate *gate)
{
    int64_t left_ms = gate->max_wait_ms - gate->waited_ms - ms_since(gate->asked_ns);
    struct error reason = {0};
    char words[32];

    if (!gate->warned && left_ms < gate->max_wait_ms / 10) {
        gate->warned = true;
        journal_note(gate->engine->journal, "the game day stops after %.0f s more of waiting",
                     (double) left_ms / 1000);
    }
    if (left_ms > 0)
        return;
    error_set(&reason, STATUS_ABORTED, "waited for the operator for more than %s in all",
              units_duration_text(gate->max_wait_ms, words, sizeof words));
    error_hint(&reason, "Raise --max-wait if the nodes have room for that much workload.");
    engine_abort(gate->engine, &reason);
    gate_end(gate);
}

void gate_poll(struct gate *gate)
{
    if (gate->state == GATE_BLOCKED && earlier_steps_are_over(gate)) {
        gate->state = GATE_SURVEYING;
        gate->ready_ns = clock_boot_ns();
    }
    if (gate->state == GATE_ASKING)
        limit_wait(gate);
    if (gate->surveying || (gate->state != GATE_SURVEYING && gate->state != GATE_ASKING) ||
        ms_since(gate->surveyed_ns) <
            (gate->state == GATE_ASKING ? SURVEY_EVERY_MS : SURVEY_SOON_MS))
        return;
    gate->surveying = true;
    survey_start(&gate->engine->ha, SURVEY_MS, on_survey, gate);
}
