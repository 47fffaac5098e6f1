/* SPDX-License-Identifier: MIT */
/*
 * One step of a method: begins when its time has come, resolves its targets by a fresh survey of
 * the cluster, acts, ends. Everything runs in callbacks of the loop.
 */
#include <assert.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/engine/steps/data_gate.h"
#include "orchestrator/engine/steps/last_copy.h"
#include "orchestrator/engine/steps/step_end.h"
#include "orchestrator/scenario/step_outlook.h"
#include "topologies/ha/blast_radius.h"

enum { SURVEY_MS = 1500, SURVEY_AGAIN_MS = 4000 };
enum { TARGET_MS = 30000, TARGET_PAUSE_MS = 100 }; /* for a target that is still to come */

/* The step from whose start or end it counts, or NULL. A trial of the power driver is none. */
static const struct step_run *predecessor(const struct step_run *run)
{
    const struct step *step = run->step;

    if (step->timing == STEP_AT_START || (step->timing == STEP_IN_TURN && run->index == 0))
        return NULL;
    const struct step_run *other =
        &run->engine->method.steps[step->timing == STEP_IN_TURN ? run->index - 1 : step->reference];
    return other->step->of_trial ? NULL : other;
}

/* The scenario's own steps are timed from the end of those trials. */
static int64_t origin_ns(const struct step_run *run)
{
    int64_t origin = run->engine->method.started_ns;

    for (const struct step_run *trial = run->engine->method.steps;
         !run->step->of_trial && trial->step->of_trial; trial++)
        origin = trial->ended_ns;
    return origin;
}

/* It waits for a step whose length the HA manager decides: no replay can pin it to an instant. */
static bool is_relative(const struct step_run *run)
{
    const struct step_run *other = predecessor(run);

    if (other == NULL)
        return false;
    bool open_ended = other->step->end->is_open_ended || other->step->kind == STEP_SWITCHOVER ||
                      other->step->kind == STEP_ACTION;
    return (open_ended && run->step->timing != STEP_AT_STEP) || is_relative(other);
}

/*
 * When it was to begin, from the start of the method: the same when the run is replayed. For a
 * relative step that is the planned time, with every hold before it at its limit.
 */
static int64_t offset_ms(const struct step_run *run)
{
    const struct step_run *other = predecessor(run);

    if (other == NULL || !is_relative(run))
        return (run->due_ns - origin_ns(run)) / NS_PER_MS;
    int64_t length_ms =
        run->step->timing == STEP_AT_STEP ? 0 : other->step->hold_ms + other->step->pause_ms;
    return offset_ms(other) + length_ms + run->step->offset_ms;
}

/* What was resolved, before any of it is done. */
static void schedule(const struct step_run *run, const char *node, const json_t *params)
{
    static const char *const actions[] = {[STEP_FAULT] = "inject",
                                          [STEP_POWER] = "power",
                                          [STEP_PAUSE] = "pause",
                                          [STEP_SWITCHOVER] = "switchover",
                                          [STEP_ACTION] = "action"};
    const struct step *step = run->step;
    struct journal *journal = run->engine->journal;
    OWNED_JSON json_t *none = json_object();

    if (step->of_trial)
        return; /* a replay makes its own */
    journal_schedule(journal, offset_ms(run), step->name, actions[step->kind],
                     step->kind == STEP_FAULT   ? step->fault->name
                     : step->kind == STEP_POWER ? "on"
                                                : "-",
                     node, params != NULL ? params : none);
    if (step->kind == STEP_FAULT && step->fault->holds)
        journal_schedule(journal, offset_ms(run) + step->hold_ms, step->name, "undo",
                         step->fault->name, node, none);
}

static void schedule_all(const struct step_run *run, const struct target_nodes *nodes,
                         const json_t *params)
{
    for (size_t i = 0; i < nodes->count; i++)
        schedule(run, nodes->nodes[i]->name, params);
}

/* The step's own nodes, and those on which a fault of another step is active or on its way. */
static enum expect_writes expected_writes(const struct step_run *run,
                                          const struct target_nodes *nodes,
                                          const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    struct target_nodes taken = {.nodes =
                                     arena_array(engine->arena, engine->topology->node_count + 1,
                                                 sizeof(struct topology_node *))};

    if (nodes == NULL)
        return WRITES_ANY;
    for (size_t i = 0; i < nodes->count; i++)
        taken.nodes[taken.count++] = nodes->nodes[i];
    bool certain = true;
    EACH_INJECTION (other, engine) {
        if (other->over || target_includes(&taken, other->node))
            continue;
        taken.nodes[taken.count++] = other->node;
        certain = certain && outlook_stops_replication(other->run->step);
    }
    enum expect_writes writes = outlook_writes(run->step, &engine->ha, state, &taken);
    return !certain && writes == WRITES_STALL ? WRITES_ANY : writes;
}

/* The survey for a step does not ask the HA manager, so its settings are those of the start. */
static void copy_settings(const struct ha_state *at_start, struct ha_member *members, size_t count)
{
    for (size_t i = 0; at_start != NULL && i < count; i++) {
        members[i].never_promoted = at_start->members[i].never_promoted;
        members[i].never_synchronous = at_start->members[i].never_synchronous;
    }
}

/* What earlier one-shot faults have left shows in `state`. */
static struct run_blast_radius predict_blast_radius(struct arena *arena, const struct step_run *run,
                                                    const struct target_nodes *nodes,
                                                    const json_t *params,
                                                    const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    LIST_OF(struct active_fault) faults = {0};

    for (size_t i = 0; i < nodes->count; i++)
        LIST_ADD(arena, faults, nodes->nodes[i],
                 outlook_impact_on(run->step, engine->topology, nodes->nodes[i]), params);
    EACH_INJECTION (other, engine)
        if (!other->over)
            LIST_ADD(arena, faults, other->node,
                     outlook_impact_on(other->run->step, engine->topology, other->node),
                     other->params);
    struct blast_radius radius =
        blast_radius_of(arena, &engine->ha, state, faults.items, faults.count);
    for (size_t i = 0; i < nodes->count; i++) {
        const struct forecast *forecast = outlook_on(run->step, engine->topology, nodes->nodes[i]);

        if (forecast->impact != 0)
            radius.reason = arena_printf(arena, "%s; on %s, %s", radius.reason,
                                         nodes->nodes[i]->name, forecast->text);
    }
    return (struct run_blast_radius){
        .writes = blast_writes_name(radius.writes),
        .data_at_risk = {radius.data_at_risk, radius.writes != BLAST_UNKNOWN},
        .reason = radius.reason};
}

/* `nodes`, `params` and `state` are NULL for a step that acts on no node. */
static void journal_begin(struct step_run *run, const struct target_nodes *nodes,
                          const json_t *params, const struct ha_state *state)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct event_step_start event = {.step = run->step->name,
                                     .fault = outlook_action(run->step),
                                     .offset_ms = offset_ms(run),
                                     .params = {params},
                                     .relative = is_relative(run)};
    struct run_blast_radius radius;
    struct run_resolved_expect expect;

    for (size_t i = 0; nodes != NULL && i < nodes->count; i++)
        LIST_ADD(arena, event.targets, nodes->nodes[i]->name);
    if (run->step->kind == STEP_FAULT && nodes != NULL && run->engine->access->names_members) {
        radius = predict_blast_radius(arena, run, nodes, params, state);
        event.blast_radius = &radius;
    }
    if (run->step->expect.writes == WRITES_AUTO) {
        expect.writes = expected_writes(run, nodes, state);
        event.expect = &expect;
    }
    JOURNAL_FROM(run->engine->journal, step_start, &event);
    samples_keep_now(run->engine);
}

void step_ended(struct step_run *run)
{
    if (run->state == STEP_ENDED)
        return;
    run->state = STEP_ENDED;
    run->ended_ns = clock_boot_ns();
    JOURNAL(run->engine->journal, step_end, .step = run->step->name);
    samples_keep_now(run->engine);
    if (run->engine->method.failed.code == STATUS_OK) /* else nothing more is begun */
        steps_advance(run->engine);
}

void step_skip(struct step_run *run, const char *node, const char *reason)
{
    struct engine *engine = run->engine;
    bool optional =
        (run->step->optional || outlook_lacks_standby(run->step, engine->method.at_start)) &&
        !engine->options->strict && !run->declined && !engine->method.refused;

    engine->method.skipped = true;
    JOURNAL(engine->journal, step_skipped, .step = run->step->name, .node = node, .reason = reason,
            .optional = optional);
}

static void skip_whole(struct step_run *run, const char *lack)
{
    journal_begin(run, NULL, NULL, NULL);
    step_skip(run, "-", lack);
    step_ended(run);
}

static void fail_step(struct step_run *run, const struct error *error)
{
    struct error reason = *error;

    error_context(&reason, "step %s", run->step->name);
    engine_fail(run->engine, &reason);
    step_ended(run);
}

/* ---- the predicted failover time ---- */

/* With the manager's daemon hung, nothing restarts PostgreSQL: the node is as good as lost. */
static bool manager_hangs(const struct engine *engine, const struct topology_node *node)
{
    EACH_INJECTION (other, engine)
        if (other->node == node && !other->over &&
            outlook_failure(other->run->step, other->params, engine->topology, node) ==
                FAILURE_MANAGER)
            return true;
    return false;
}

static void journal_prediction(const struct step_run *run, const struct target_nodes *nodes,
                               const json_t *params, const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    struct ha_window window = {0};

    if (engine->ha.driver->predict == NULL || !target_includes(nodes, state->primary))
        return;
    enum fault_failure failure =
        outlook_failure(run->step, params, engine->topology, state->primary);
    if (failure == FAILURE_POSTGRES && manager_hangs(engine, state->primary))
        failure = FAILURE_NODE;
    if (failure == FAILURE_OTHER || !engine->ha.driver->predict(&engine->ha, failure, &window))
        return;
    struct event_ha_prediction event = {.step = run->step->name,
                                        .node = state->primary->name,
                                        .failure = outlook_failure_name(failure),
                                        .min_ms = window.min_ms,
                                        .max_ms = window.max_ms};
    for (size_t i = 0; i < window.count; i++)
        LIST_ADD(engine->arena, event.phases, .name = window.phases[i].name,
                 .min_ms = window.phases[i].min_ms, .max_ms = window.phases[i].max_ms);
    JOURNAL_FROM(engine->journal, ha_prediction, &event);
}

/* ---- faults and switchovers ---- */

static void announce(struct step_run *run, const struct target_nodes *nodes, const json_t *params,
                     const struct ha_state *state)
{
    run->writer = load_writer(run->engine, state);
    journal_begin(run, nodes, params, state);
    journal_prediction(run, nodes, params, state);
    schedule_all(run, nodes, params);
}

static void inject_all(struct step_run *run, const struct target_nodes *nodes, json_t *params,
                       const struct target_scope *scope)
{
    const struct target *target = &run->step->target;
    const char *process = usage_process(target, scope->connections, nodes->nodes[0]);
    const struct ha_state *state = scope->state;

    if (process != NULL && usage_matters(target))
        json_object_set_new(params, "process", json_string(process));
    run->unused = usage_lack(target, scope, nodes);
    /* with another member down, any member may decide the quorum */
    EACH_INJECTION (other, run->engine)
        if (!other->over && (other->node->roles & nodes->nodes[0]->roles & ROLE_DCS) != 0 &&
            (outlook_impact(run->step) & outlook_impact(other->run->step) & IMPACT_DCS) != 0)
            run->unused = NULL;
    announce(run, nodes, params, state);
    step_end_driver(run)->inject(run, nodes, params, state);
}

static void switch_over(struct step_run *run, const struct target_nodes *nodes,
                        const json_t *params, const struct ha_state *state)
{
    const char *to = values_first_text((struct values){params}, "to");
    struct error error = {0};

    if (state->primary == NULL) {
        error_set(&error, STATUS_FAILED, "%zu nodes are primary", state->primary_count);
        fail_step(run, &error);
        return;
    }
    announce(run, nodes, params, state);
    const struct topology_node *node = to != NULL ? topology_node(run->engine->topology, to) : NULL;
    if ((run->step->action != NULL ? action_start(run, NULL, to, state, &error)
                                   : switchover_start(run, node, state, &error)) != STATUS_OK)
        fail_step(run, &error);
}

/* Without `nodes` it needs no primary: the command may be what promotes one. */
static void act(struct step_run *run, const struct target_nodes *nodes,
                const struct ha_state *state)
{
    const char *node = nodes != NULL ? nodes->nodes[0]->name : NULL;
    struct error error = {0};

    run->writer = load_writer(run->engine, state);
    journal_begin(run, nodes, NULL, state);
    schedule(run, node != NULL ? node : "-", NULL);
    if (action_start(run, node, NULL, state, &error) != STATUS_OK)
        fail_step(run, &error);
}

/* ---- power ---- */

static void on_power(void *argument, enum status status, const json_t *, const struct error *error)
{
    struct step_run *run = argument;

    if (status != STATUS_OK)
        engine_fail(run->engine, error);
    if (--run->open == 0)
        step_ended(run);
}

static void power_all(struct step_run *run, const struct target_nodes *nodes,
                      const struct ha_state *state)
{
    struct engine *engine = run->engine;
    const struct topology_node *power = topology_first(engine->topology, ROLE_POWER);

    journal_begin(run, nodes, NULL, state);
    if (!topology_has_power(engine->topology)) {
        for (size_t i = 0; i < nodes->count; i++)
            step_skip(run, nodes->nodes[i]->name, "the topology has no power driver");
        step_ended(run);
        return;
    }
    schedule_all(run, nodes, NULL);
    run->open = nodes->count;
    for (size_t i = 0; i < nodes->count; i++)
        cluster_post(
            engine->cluster, power->name,
            REQUEST_OF(power, .run = engine->run, .node = nodes->nodes[i]->name, .word = "on"),
            POWER_MS, on_power, run);
}

/* ---- beginning ---- */

/* A member that has not answered yet may be the target. */
static bool has_late_member(const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].late)
            return true;
    return false;
}

bool step_may_wait(const struct ha_state *state, int64_t waited_ms)
{
    bool coming = state->primary == NULL;

    for (size_t i = 0; i < state->count; i++)
        coming = coming || ha_starting(&state->members[i]);
    return coming && waited_ms < TARGET_MS;
}

void step_survey(struct step_run *run)
{
    run->surveyed_ns = clock_boot_ns();
    survey_start(&run->engine->ha, SURVEY_MS, step_surveyed, run);
}

static void survey_anew(void *argument)
{
    struct step_run *run = argument;

    run->timer = 0;
    if (run->state == STEP_RUNNING)
        step_survey(run);
}

static void survey_soon(struct step_run *run)
{
    run->timer = loop_at(cluster_loop(run->engine->cluster), deadline_in_ms(TARGET_PAUSE_MS),
                         survey_anew, run);
}

/* `nodes`: its targets, or NULL if it has none yet. A step that overlaps another keeps its time. */
static bool awaits_boot(struct step_run *run, const struct target_nodes *nodes)
{
    const struct boots *boots = engine_injector(run->engine)->boots;
    bool booting = nodes == NULL && boots_pending(boots, NULL);

    for (size_t i = 0; nodes != NULL && i < nodes->count; i++)
        booting = booting || boots_pending(boots, nodes->nodes[i]);
    if (!booting || run->step->kind == STEP_POWER || run->step->timing == STEP_AT_STEP)
        return false;
    run->booted_ns = clock_boot_ns();
    return true;
}

/* An action on an erased member may rebuild it. */
static bool awaits_erase(const struct step_run *run, const struct target_nodes *nodes,
                         const struct ha_state *state)
{
    const struct ha_member *member = ha_member_of(state, nodes->nodes[0]);

    return run->step->kind == STEP_ACTION && member != NULL && member->server.blocked &&
           !deadline_passed(run->started_ns + run->engine->scenario->recovery_ms * NS_PER_MS);
}

static bool survey_again(struct step_run *run, const struct ha_state *state)
{
    struct engine *engine = run->engine;
    int64_t waited_ms = (clock_boot_ns() - MAX(run->started_ns, run->booted_ns)) / NS_PER_MS;
    bool just_booted = run->booted_ns != 0 && waited_ms < TARGET_MS;

    if (waited_ms < TARGET_MS && has_late_member(state)) {
        survey_start(&engine->ha, SURVEY_AGAIN_MS, step_surveyed, run);
        return true;
    }
    if (!awaits_boot(run, NULL) && !just_booted && !step_may_wait(state, waited_ms))
        return false;
    survey_soon(run);
    return true;
}

/* A step that overlaps another keeps its time. */
static bool awaits_standby(const struct step_run *run, const struct ha_state *state)
{
    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        if (member->running && !member->primary && !member->streaming)
            return run->step->timing != STEP_AT_STEP &&
                   !deadline_passed(run->started_ns + TARGET_MS * NS_PER_MS);
    return false;
}

/* A member that is late, boots, starts or reconnects may yet turn out to be healthy. */
static void inject_if_safe(struct step_run *run, const struct target_nodes *nodes, json_t *params,
                           const struct target_scope *scope)
{
    const struct gate_answer answer = data_gate_ask(run, nodes, scope->state);

    if (answer.reason == NULL) {
        run->holds_quorum = answer.holds_quorum;
        if (answer.keep != NULL)
            last_copy_choose(run, answer.keep, scope->state);
        inject_all(run, nodes, params, scope);
    } else if (answer.unproven && awaits_standby(run, scope->state)) {
        survey_soon(run);
    } else if (!answer.unproven || !survey_again(run, scope->state)) {
        run->engine->method.refused |= answer.unproven;
        skip_whole(run, answer.reason);
    }
}

void step_surveyed(void *argument, const struct ha_state *state)
{
    struct step_run *run = argument;
    struct engine *engine = run->engine;
    uint64_t random = run->random;
    struct target_scope scope = {.topology = engine->topology,
                                 .state = state,
                                 .at_start = engine->method.at_start,
                                 .connections = engine->method.connections,
                                 .random = run->has_random ? &random : &engine->method.random};
    const char *lack = outlook_state_lack(run->step, state);
    OWNED_JSON json_t *params = NULL;
    struct target_nodes nodes = {0};
    struct error error = {0};

    if (run->state != STEP_RUNNING || engine_aborted(engine))
        return; /* the run was wound up meanwhile */
    engine_journal_members(engine, state, false);
    copy_settings(engine->method.at_start, state->members, state->count);
    if (run->flap != NULL) {
        flap_surveyed(run, state);
        return;
    }
    /* after a fault, a member that does not answer may be its effect and must not delay the step */
    if ((engine->method.injections == NULL || run->step->risks_all_data) &&
        ha_awaits_answer(state) && survey_again(run, state))
        return;
    if (run->ramp == NULL && lack == NULL && stated_load_delays(run, state)) {
        survey_soon(run);
        return;
    }
    const char *obstacle = takeover_obstacle(run, &scope);
    if (obstacle == NULL && outlook_lacks_standby(run->step, engine->method.at_start))
        obstacle = outlook_state_lack(run->step, engine->method.at_start);
    if (run->ramp != NULL) { /* its later levels stay on the node of the first */
        ramp_inject(run, NULL, NULL, state);
    } else if (run->step->kind == STEP_ACTION && !outlook_has_own_target(run->step)) {
        act(run, NULL, state);
    } else if (obstacle != NULL) {
        skip_whole(run, obstacle);
    } else if (target_resolve(engine->arena, &run->step->target, &scope, &nodes, &error) !=
                   STATUS_OK ||
               outlook_params(engine->arena, run->step, &scope, &nodes, &params, &error) !=
                   STATUS_OK) {
        if (!survey_again(run, state))
            fail_step(run, &error);
    } else if (nodes.count == 0) { /* another step takes the rest of the zone */
        journal_begin(run, NULL, NULL, NULL);
        step_ended(run);
    } else if (awaits_boot(run, &nodes) || awaits_erase(run, &nodes, state)) {
        survey_soon(run);
    } else if (run->shown.count > 0 && !target_same_nodes(&nodes, &run->shown)) {
        error_set(&error, STATUS_ABORTED, "its target has changed since the operator's go");
        fail_step(run, &error);
    } else if (lack != NULL) {
        skip_whole(run, lack);
    } else if (run->step->kind == STEP_ACTION) {
        act(run, &nodes, state);
    } else if (run->step->kind == STEP_POWER) {
        power_all(run, &nodes, state);
    } else if (run->step->kind == STEP_SWITCHOVER) {
        switch_over(run, &nodes, params, state);
    } else {
        inject_if_safe(run, &nodes, params, &scope);
    }
}

/* Else one fault after the other would take every member down. */
static void release_earlier_units(const struct step_run *run)
{
    EACH_INJECTION (other, run->engine)
        if (other->over && run->step->timing != STEP_AT_STEP)
            units_release(run->engine, other->node);
}

void step_begin(void *argument)
{
    struct step_run *run = argument;
    struct engine *engine = run->engine;
    const char *lack = outlook_lack(run->step, engine->topology, engine->ha.driver);

    assert(run->state == STEP_SCHEDULED);
    run->state = STEP_RUNNING;
    run->started_ns = clock_boot_ns();
    if (run->step->kind == STEP_POWER || run->step->kind == STEP_PAUSE)
        run->effective_ns = run->started_ns;
    stated_load_require(engine);
    if (run->declined) {
        step_skip(run, "-",
                  engine->method.given_up != NULL ? engine->method.given_up
                                                  : "the operator said skip");
        step_ended(run);
    } else if (run->step->kind == STEP_PAUSE) {
        OWNED_JSON json_t *params = json_pack("{s:I}", "for_ms", (json_int_t) run->step->pause_ms);

        journal_begin(run, NULL, NULL, NULL);
        schedule(run, "-", params);
        if (step_end_driver(run)->pause != NULL)
            step_end_driver(run)->pause(run);
    } else if (lack != NULL) {
        skip_whole(run, lack);
    } else {
        release_earlier_units(run);
        engine->access->survey(run);
    }
    steps_advance(engine);
}
