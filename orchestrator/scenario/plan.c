/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/plan.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/lacks.h"
#include "orchestrator/scenario/step_outlook.h"
#include "topologies/ha/blast_radius.h"

enum { VALUE_COLUMN = 11, LINE_WIDTH = 100 };
enum { RESTART_MS = 5000 }; /* assumed for what PostgreSQL or an HA manager starts again */

enum mark { MARK_NEW, MARK_OPEN, MARK_DONE };

struct planning {
    const struct scenario *scenario;
    struct plan_span *spans;
    enum mark *marks;
};

static int64_t length_ms(const struct step *step)
{
    if (step->ramp.of != NULL)
        return scenario_ramp_ms(step);
    if (step->flap.active_ms > 0) /* its last period may begin just before `for` has passed */
        return MAX(step->hold_ms, step->flap.active_ms + step->flap.pause_ms) +
               step->flap.active_ms;
    return step->kind == STEP_PAUSE ? step->pause_ms : step->hold_ms;
}

static enum status span_of(struct planning *planning, size_t index, struct error *err);

static enum status start_of(struct planning *planning, size_t index, int64_t *ret_start_ms,
                            struct error *err)
{
    const struct step *step = &planning->scenario->steps[index];
    size_t other = step->timing == STEP_IN_TURN ? index - 1 : step->reference;

    if (step->timing == STEP_AT_START || (step->timing == STEP_IN_TURN && index == 0)) {
        *ret_start_ms = step->offset_ms;
        return STATUS_OK;
    }
    TRY(span_of(planning, other, err));
    if (step->timing == STEP_AT_STEP)
        *ret_start_ms = planning->spans[other].start_ms + step->offset_ms;
    else
        *ret_start_ms = planning->spans[other].end_ms + step->offset_ms;
    return STATUS_OK;
}

static enum status span_of(struct planning *planning, size_t index, struct error *err)
{
    const struct step *step = &planning->scenario->steps[index];
    struct plan_span *span = &planning->spans[index];

    if (planning->marks[index] == MARK_DONE)
        return STATUS_OK;
    if (planning->marks[index] == MARK_OPEN)
        return error_set(err, STATUS_INVALID, "step %s waits for itself through other steps",
                         step->name);
    planning->marks[index] = MARK_OPEN;
    TRY(start_of(planning, index, &span->start_ms, err));
    span->end_ms = span->start_ms + length_ms(step);
    planning->marks[index] = MARK_DONE;
    return STATUS_OK;
}

/* Follows what a step waits for, back to the start. There are no cycles. */
static enum status check_until(const struct scenario *scenario, const struct step *step,
                               struct error *err)
{
    const char *name = step->name;

    while (step->timing != STEP_AT_START &&
           (step->timing != STEP_IN_TURN || step > scenario->steps)) {
        const struct step *other =
            step->timing == STEP_IN_TURN ? step - 1 : &scenario->steps[step->reference];

        if (step->timing != STEP_AT_STEP && other->until != NULL && strcmp(other->until, name) == 0)
            return error_set(err, STATUS_INVALID,
                             "step %s lasts until %s, which waits for its end; give %s `at: %s`",
                             other->name, name, step->name, other->name);
        step = other;
    }
    return STATUS_OK;
}

enum status plan_spans(struct arena *arena, const struct scenario *scenario,
                       struct plan_span **ret_spans, struct error *err)
{
    struct planning planning = {
        .scenario = scenario,
        .spans = arena_array(arena, scenario->step_count + 1, sizeof(struct plan_span)),
        .marks = arena_array(arena, scenario->step_count + 1, sizeof(enum mark))};

    for (size_t i = 0; i < scenario->step_count; i++) {
        TRY(span_of(&planning, i, err));
        TRY(check_until(scenario, &scenario->steps[i], err));
    }
    *ret_spans = planning.spans;
    return STATUS_OK;
}

/* Two holding faults of one group whose spans overlap. */
static bool exclude(const struct scenario *scenario, const struct plan_span *spans, size_t a,
                    size_t b)
{
    const struct step *left = &scenario->steps[a], *right = &scenario->steps[b];

    return spans[a].start_ms < spans[b].end_ms && spans[b].start_ms < spans[a].end_ms &&
           left->hold_ms > 0 && right->hold_ms > 0 && left->kind == STEP_FAULT &&
           right->kind == STEP_FAULT && left->fault->excludes != NULL &&
           right->fault->excludes != NULL &&
           strcmp(left->fault->excludes, right->fault->excludes) == 0;
}

/* The same words name the same nodes; anything else is known only when the step starts. */
static const char **target_texts(struct arena *arena, const struct scenario *scenario)
{
    const char **texts = arena_array(arena, scenario->step_count + 1, sizeof *texts);

    for (size_t i = 0; i < scenario->step_count; i++)
        texts[i] = target_text(arena, &scenario->steps[i].target);
    return texts;
}

void plan_check(struct arena *arena, const struct scenario *scenario, struct yaml_errors *errors)
{
    struct plan_span *spans;
    struct error error = {0};

    if (plan_spans(arena, scenario, &spans, &error) != STATUS_OK) {
        yaml_complain(errors, scenario->step_count > 0 ? scenario->steps[0].at : NULL, "%s",
                      error.message);
        return;
    }
    const char **targets = target_texts(arena, scenario);
    for (size_t a = 0; a < scenario->step_count; a++)
        for (size_t b = a + 1; b < scenario->step_count; b++)
            if (exclude(scenario, spans, a, b) && strcmp(targets[a], targets[b]) == 0)
                yaml_complain(errors, scenario->steps[b].at,
                              "steps %s and %s would be active on the same node at the same time, "
                              "and their faults exclude each other (%s)",
                              scenario->steps[a].name, scenario->steps[b].name,
                              scenario->steps[a].fault->excludes);
}

/* ---- text ---- */

struct writing {
    struct arena *arena;
    const struct scenario *scenario;
    const struct topology *topology;
    const struct ha_state *state;
    uint64_t random;
    struct target_nodes *targets; /* a step each */
    const json_t **params;        /* likewise, with the names of its peers */
    struct plan_span *spans;
    struct buffer *text;
};

static const char *lack_of(const struct writing *writing, const struct step *step)
{
    const char *lack = outlook_lack(step, writing->topology,
                                    ha_of(writing->topology, writing->scenario->manager_must));

    return lack != NULL ? lack : outlook_state_lack(step, writing->state);
}

static enum status resolve_step(struct writing *writing, size_t index, struct error *err)
{
    const struct step *step = &writing->scenario->steps[index];
    struct target_scope scope = {
        .topology = writing->topology, .state = writing->state, .random = &writing->random};
    enum status status =
        target_resolve(writing->arena, &step->target, &scope, &writing->targets[index], err);

    if (status != STATUS_OK)
        return error_context(err, "step %s", step->name);
    uint64_t random = writing->random;
    json_t *params = NULL;
    scope.random = &random;
    if (outlook_params(writing->arena, step, &scope, &writing->targets[index], &params, NULL) ==
        STATUS_OK)
        writing->params[index] = json_own(writing->arena, params);
    return STATUS_OK;
}

static void write_names(struct buffer *text, const struct target_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        buffer_printf(text, "%s%s", i == 0 ? "" : ", ", nodes->nodes[i]->name);
}

/* Durations are in ms in the model; people read them as they wrote them. */
static void write_param(struct buffer *text, const struct param *param, const json_t *value)
{
    char words[32];
    OWNED_MEMORY char *json = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

    if (param != NULL && param->type == PARAM_DURATION)
        buffer_puts(text, units_duration_text(json_integer_value(value), words, sizeof words));
    else if (param != NULL && param->type == PARAM_SIZE)
        buffer_puts(text, units_size_text(json_integer_value(value), words, sizeof words));
    else if (param != NULL && param->type == PARAM_THROUGHPUT)
        buffer_puts(text, units_throughput_text(json_integer_value(value), words, sizeof words));
    else if (param != NULL && param->type == PARAM_PERCENTAGE)
        buffer_printf(text, "%g%%", json_number_value(value));
    else if (json_is_string(value))
        buffer_puts(text, json_string_value(value));
    else
        buffer_puts(text, json != NULL ? json : "?");
}

static void write_params(struct writing *writing, const struct step *step)
{
    const char *key, *separator = "";
    json_t *value;

    json_object_foreach(step->params, key, value)
    {
        buffer_printf(writing->text, "%s%s ", separator, key);
        write_param(writing->text, param_find(step->fault->params, key), value);
        if (json_object_get(step->shares, key) != NULL)
            buffer_printf(writing->text, " (%s)", json_text(step->shares, key, ""));
        separator = ", ";
    }
    for (size_t i = 0; i < step->node_count; i++) {
        buffer_printf(writing->text, "%s%s %s", separator, step->nodes[i].name,
                      target_text(writing->arena, &step->nodes[i].target));
        separator = ", ";
    }
}

bool plan_needs_power(const struct step *step)
{
    return step->kind == STEP_POWER ||
           (step->kind == STEP_FAULT && step->fault->executor == EXECUTE_POWER);
}

static void write_unsupported(struct writing *writing, const struct step *step)
{
    const char *lack = plan_needs_power(step) && !topology_has_power(writing->topology)
                           ? "the topology has no power driver"
                           : lack_of(writing, step);
    const char *outcome = lack != NULL ? "the run is refused" : "the run cannot pass";

    if (lack == NULL)
        lack = lacks_on_target(writing->arena, step, writing->topology);
    if (lack != NULL)
        buffer_printf(writing->text, "  cannot   %s: %s\n", lack,
                      step->optional ? "the step is skipped" : outcome);
}

static void write_target(struct writing *writing, const struct step *step,
                         const struct target_nodes *nodes)
{
    buffer_puts(writing->text, target_text(writing->arena, &step->target));
    if (usage_matters(&step->target) && step->target.nodes == NULL &&
        step->target.mode != TARGET_ALL)
        buffer_puts(writing->text, ", chosen by use when the step starts; for example: ");
    else if (nodes->count > 0)
        buffer_puts(writing->text, ", now: ");
    write_names(writing->text, nodes);
}

static void write_forecasts(struct writing *writing, const struct step *step,
                            const struct target_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++) {
        const char *text = outlook_on(step, writing->topology, nodes->nodes[i])->text;

        if (text[0] == '\0')
            continue;
        buffer_puts(writing->text, "  host     ");
        wrap_text(writing->text,
                  arena_printf(writing->arena, "%s: %s%s", nodes->nodes[i]->name,
                               step->params == step->without_swap ? "PostgreSQL cannot swap; " : "",
                               text),
                  VALUE_COLUMN, LINE_WIDTH);
    }
}

const char *plan_length_text(struct arena *arena, const struct step *step, const char *plain)
{
    const char *const *text = step->end->text;
    const char *name = step->wait.probe != NULL ? step->wait.probe->name : step->until;
    char words[32];

    units_duration_text(step->hold_ms + step->pause_ms, words, sizeof words);
    if (text[0] == NULL)
        return arena_printf(arena, "%s%s", plain, words);
    return arena_printf(arena, "until %s%s%s, at most %s", text[0], name != NULL ? name : "",
                        text[1], words);
}

static void write_ramp(struct buffer *text, const struct step *step)
{
    const struct param *param = param_find(step->fault->params, step->ramp.of->param);
    OWNED_JSON json_t *last = share_json(param, step->ramp.last);

    buffer_printf(text, "\n  ramp     %s in steps of %g%% to ", param->name, step->ramp.by_percent);
    param_text(param, last, text);
    buffer_puts(text, ", until the server gives way; it may crash");
}

static void write_flap(struct buffer *text, const struct step_flap *flap)
{
    char active[32], pause[32];

    buffer_printf(text, "\n  flap     on for %s, then off for %s",
                  units_duration_text(flap->active_ms, active, sizeof active),
                  units_duration_text(flap->pause_ms, pause, sizeof pause));
    if (flap->vary_percent > 0)
        buffer_printf(text, "; the seed varies each period by up to %g%%", flap->vary_percent);
}

static void write_cost(struct writing *writing, const struct step *step)
{
    const char *condition =
        risk_condition(writing->arena, step, writing->topology,
                       ha_of(writing->topology, writing->scenario->manager_must));

    if (step->cost != COST_NOTHING) {
        buffer_puts(writing->text, "  caution  ");
        wrap_text(writing->text,
                  arena_printf(writing->arena, "puts %s at risk: %s", fault_cost_text(step->cost),
                               step->fault->application_data),
                  VALUE_COLUMN, LINE_WIDTH);
    }
    if (condition != NULL) {
        buffer_puts(writing->text, "  needs    ");
        wrap_text(writing->text, condition, VALUE_COLUMN, LINE_WIDTH);
    }
}

static void write_fault(struct writing *writing, const struct step *step,
                        const struct target_nodes *nodes)
{
    const struct fault *fault = step->fault;
    struct buffer *text = writing->text;

    buffer_printf(text, "  fault    %s", fault->name);
    if (step->hold_ms > 0)
        buffer_printf(text, " %s", plan_length_text(writing->arena, step, "for "));
    buffer_puts(text, step->optional ? " (optional)\n  with     " : "\n  with     ");
    size_t before = text->length;
    write_params(writing, step);
    if (step->ramp.of != NULL)
        write_ramp(text, step);
    buffer_puts(text, text->length == before ? "no parameters" : "");
    if (step->flap.active_ms > 0)
        write_flap(text, &step->flap);
    buffer_puts(text, "\n  target   ");
    write_target(writing, step, nodes);
    buffer_printf(
        text, "\n  undo     %s\n",
        fault->reversible
            ? fault->holds
                  ? "by the agent when the step ends, or when the lease expires if the run dies"
                  : "nothing to undo"
        : fault->restores != NULL ? fault->restores
                                  : "by the HA manager");
    buffer_printf(text, "  at risk  %s\n", fault->loses != NULL ? fault->loses : "nothing");
    write_cost(writing, step);
}

static void write_switchover(struct writing *writing, const struct step *step,
                             const struct target_nodes *nodes)
{
    buffer_puts(writing->text, "  switch   over from the primary");
    if (nodes->count > 0)
        buffer_printf(writing->text, " (now: %s)", nodes->nodes[0]->name);
    buffer_printf(writing->text, " to %s\n",
                  step->node_count > 0 ? target_text(writing->arena, &step->nodes[0].target)
                                       : "the standby that the HA manager picks");
}

static void write_action(struct writing *writing, const struct step *step,
                         const struct target_nodes *nodes)
{
    if (step->kind == STEP_PAUSE) {
        buffer_printf(writing->text, "  pause    %s\n", plan_length_text(writing->arena, step, ""));
        if (step->expected_ms > 0)
            buffer_printf(writing->text,
                          "  takes    about %" PRId64 " min, from a checkpoint at its start\n",
                          (step->expected_ms + 59999) / 60000);
    } else if (step->kind == STEP_POWER) {
        buffer_puts(writing->text, "  power    on, ");
        write_target(writing, step, nodes);
        buffer_puts(writing->text, "\n");
    } else if (step->action != NULL) {
        const struct topology_action *action = topology_action(writing->topology, step->action);

        buffer_printf(writing->text, "  action   %s, on this host, %s an undo command\n",
                      step->action, action != NULL && action->undo != NULL ? "with" : "without");
        if (outlook_has_own_target(step)) {
            buffer_puts(writing->text, "  for      ");
            write_target(writing, step, nodes);
            buffer_puts(writing->text, "\n");
        }
    } else if (step->kind == STEP_SWITCHOVER) {
        write_switchover(writing, step, nodes);
    } else {
        write_fault(writing, step, nodes);
        write_forecasts(writing, step, nodes);
    }
}

/* Without an HA manager's daemon, nothing starts PostgreSQL again before the recovery phase. */
static bool lasts_until(const struct writing *writing, const struct ha *ha, size_t index,
                        unsigned impact, int64_t at_ms)
{
    const struct step *step = &writing->scenario->steps[index];
    const struct plan_span *span = &writing->spans[index];

    if (step->kind != STEP_FAULT || writing->params[index] == NULL || span->start_ms > at_ms)
        return false;
    if ((impact & IMPACT_LASTING) != 0)
        return true;
    if (step->fault->reversible)
        return at_ms < span->end_ms || at_ms == span->start_ms;
    return at_ms < span->end_ms + RESTART_MS ||
           (ha->driver->process == NULL && (impact & IMPACT_BRIEF) == 0);
}

static void write_blast_radius(struct writing *writing, int64_t at_ms)
{
    const struct scenario *scenario = writing->scenario;
    const struct ha ha = {.driver = ha_of(writing->topology, false), .topology = writing->topology};
    struct active_fault *faults = arena_array(
        writing->arena, scenario->step_count * writing->topology->node_count, sizeof *faults);
    size_t count = 0;

    for (size_t i = 0; i < scenario->step_count; i++)
        for (size_t j = 0; j < writing->targets[i].count; j++) {
            const struct topology_node *node = writing->targets[i].nodes[j];
            unsigned impact = outlook_impact_on(&scenario->steps[i], writing->topology, node);

            if (lasts_until(writing, &ha, i, impact, at_ms))
                faults[count++] = (struct active_fault){node, impact, writing->params[i]};
        }
    const struct blast_radius radius =
        blast_radius_of(writing->arena, &ha, writing->state, faults, count);
    buffer_puts(writing->text, "  cluster  ");
    wrap_text(writing->text, blast_radius_text(writing->arena, &radius), VALUE_COLUMN, LINE_WIDTH);
}

static void write_step(struct writing *writing, size_t index)
{
    const struct step *step = &writing->scenario->steps[index];

    buffer_printf(writing->text, "%8.3f s  %s\n", (double) writing->spans[index].start_ms / 1000,
                  step->name);
    if (step->or_at != NULL)
        buffer_printf(writing->text, "  or at    the %s, if that comes first\n", step->or_at);
    write_action(writing, step, &writing->targets[index]);
    if (step->kind == STEP_FAULT && writing->params[index] != NULL &&
        writing->topology->url == NULL)
        write_blast_radius(writing, writing->spans[index].start_ms);
    if (step->kind != STEP_PAUSE && step->kind != STEP_POWER)
        buffer_printf(writing->text, "  expect   failover %s, writes %s\n",
                      expect_failover_words[step->expect.failover],
                      expect_writes_words[step->expect.writes]);
    write_unsupported(writing, step);
}

void plan_step_text(struct arena *arena, const struct scenario *scenario, size_t index,
                    const struct topology *topology, const struct target_nodes *nodes,
                    struct buffer *text)
{
    struct writing writing = {
        .arena = arena, .scenario = scenario, .topology = topology, .text = text};

    write_action(&writing, &scenario->steps[index], nodes);
    write_unsupported(&writing, &scenario->steps[index]);
}

static void write_stops(const struct scenario *scenario, struct buffer *text)
{
    char words[32];

    for (size_t i = 0; i < scenario->stop_count; i++)
        buffer_printf(text, "stop     when %s is not met for %s\n", scenario->stops[i].probe->name,
                      units_duration_text(scenario->stops[i].false_for_ms, words, sizeof words));
    for (size_t i = 0; i < scenario->queries.count; i++) {
        buffer_puts(text, "stop     ");
        prometheus_query_text(&scenario->queries.items[i], text);
        buffer_puts(text, "\n");
    }
}

static bool share_node(const struct target_nodes *left, const struct target_nodes *right,
                       const char **ret_name)
{
    for (size_t i = 0; i < left->count; i++) {
        for (size_t j = 0; j < right->count; j++) {
            if (left->nodes[i] == right->nodes[j]) {
                *ret_name = left->nodes[i]->name;
                return true;
            }
        }
    }
    return false;
}

static enum status refuse_overlap(const struct writing *writing, struct error *err)
{
    const struct scenario *scenario = writing->scenario;
    const char *name;

    for (size_t a = 0; a < scenario->step_count; a++)
        for (size_t b = a + 1; b < scenario->step_count; b++)
            if (exclude(scenario, writing->spans, a, b) &&
                share_node(&writing->targets[a], &writing->targets[b], &name))
                return error_set(err, STATUS_REFUSED,
                                 "steps %s and %s would both be active on %s, and their faults "
                                 "exclude each other (%s)",
                                 scenario->steps[a].name, scenario->steps[b].name, name,
                                 scenario->steps[a].fault->excludes);
    return STATUS_OK;
}

/* A database node fills its file of kernel samples in 3 to 5 hours. */
static void write_length(const struct writing *writing)
{
    enum { HOUR_MS = 3600000, THINNED_MS = 3 * HOUR_MS, MANY_COMMITS = 10000000 };
    enum { COMMIT_BYTES = 90, ASSUMED_RATE = 10000 };
    const struct scenario *scenario = writing->scenario;
    double rate = json_number_value(json_object_get(scenario->workload, "rate"));
    int64_t ms = scenario->baseline_ms;

    for (size_t i = 0; i < scenario->step_count; i++)
        ms = MAX(ms, scenario->baseline_ms + writing->spans[i].end_ms);
    rate = rate > 0 ? rate : ASSUMED_RATE;
    double commits = rate * (double) ms / 1000;
    if (ms >= THINNED_MS)
        buffer_printf(
            writing->text,
            "warning: in a run of %.1f hours, samples and logs may be thinned between the steps\n",
            (double) ms / HOUR_MS);
    if (commits >= MANY_COMMITS)
        buffer_printf(
            writing->text,
            "warning: at %.0f/s the ledger holds %.0f million commits, about %.1f GB to evaluate\n",
            rate, commits / 1e6, commits * COMMIT_BYTES / 1e9);
    if (ms >= THINNED_MS || commits >= MANY_COMMITS)
        buffer_puts(writing->text,
                    "hint: Use shorter runs, with `ordeal run --repeat N` or `ordeal explore`.\n");
}

enum status plan_text(struct arena *arena, const struct scenario *scenario,
                      const struct topology *topology, const struct ha_state *state, uint64_t seed,
                      struct buffer *text, struct error *err)
{
    struct writing writing = {.arena = arena,
                              .scenario = scenario,
                              .topology = topology,
                              .state = state,
                              .random = seed,
                              .text = text};
    char baseline[32], recovery[32];

    writing.targets = arena_array(arena, scenario->step_count + 1, sizeof *writing.targets);
    writing.params = arena_array(arena, scenario->step_count + 1, sizeof(json_t *));
    enum status status = plan_spans(arena, scenario, &writing.spans, err);
    for (size_t i = 0; status == STATUS_OK && state != NULL && i < scenario->step_count; i++)
        if (scenario->steps[i].kind != STEP_PAUSE && lack_of(&writing, &scenario->steps[i]) == NULL)
            status = resolve_step(&writing, i, err);
    if (status != STATUS_OK)
        return status;
    buffer_printf(text, "%s\nworkload %" PRId64 " clients at %s; baseline %s; recovery within %s\n",
                  scenario->title,
                  (int64_t) json_integer_value(json_object_get(scenario->workload, "clients")),
                  scenario->rate_text,
                  units_duration_text(scenario->baseline_ms, baseline, sizeof baseline),
                  units_duration_text(scenario->recovery_ms, recovery, sizeof recovery));
    scenario_loads_text(scenario, topology, text);
    scenario_wal_text(scenario, topology, state, text);
    if (check_needing(scenario->checks, CHECK_NEEDS_CONSUMER) != NULL)
        buffer_printf(
            text, "consumer with the fault postgres.consumer-slot on every member%s\n",
            promises_permanent_slots(&topology->consumers) ? "; the standbys restart for it" : "");
    const char *lack = lacks_for_checks(arena, scenario, topology);
    if (lack != NULL)
        buffer_printf(text, "cannot   %s: the run is refused\n", lack);
    write_stops(scenario, text);
    for (size_t i = 0; i < scenario->step_count; i++)
        write_step(&writing, i);
    write_length(&writing);
    return refuse_overlap(&writing, err);
}

/* ---- what the HA manager's settings mean ---- */

static void write_window(const struct step *step, const struct ha *ha, enum fault_failure failure,
                         struct buffer *text)
{
    struct ha_window window = {0};

    if (failure == FAILURE_OTHER || ha->driver->predict == NULL)
        return;
    if (!ha->driver->predict(ha, failure, &window)) {
        if (failure == FAILURE_PARTIAL_HANG)
            buffer_printf(text,
                          "predicted  step %s: no failover by the HA manager alone, since its "
                          "queries still get answers\n",
                          step->name);
        return;
    }
    buffer_printf(text, "predicted  step %s (%s): writes return after %.1f to %.1f s\n", step->name,
                  outlook_failure_name(failure), (double) window.min_ms / 1000,
                  (double) window.max_ms / 1000);
    for (size_t i = 0; i < window.count; i++)
        buffer_printf(text, "           %5.1f to %5.1f s  %s\n",
                      (double) window.phases[i].min_ms / 1000,
                      (double) window.phases[i].max_ms / 1000, window.phases[i].name);
}

/* FAILURE_OTHER also for a step that would not hit the primary now. */
static enum fault_failure failure_now(struct arena *arena, const struct step *step,
                                      const struct target_scope *scope)
{
    OWNED_JSON json_t *params = NULL;
    struct target_nodes nodes;
    struct error ignored;

    if (step->kind == STEP_PAUSE ||
        target_resolve(arena, &step->target, scope, &nodes, &ignored) != STATUS_OK ||
        !target_includes(&nodes, scope->state->primary) ||
        outlook_params(arena, step, scope, &nodes, &params, &ignored) != STATUS_OK)
        return FAILURE_OTHER;
    return outlook_failure(step, params, scope->topology, scope->state->primary);
}

static bool may_hit_database(const struct step *step, const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (target_may_be(&step->target, state->members[i].node))
            return true;
    return false;
}

/* Of the steps from `first` on, and before `end`. */
static void write_outlook(struct arena *arena, const struct scenario *scenario, size_t first,
                          size_t end, const struct ha *ha, const struct target_scope *scope,
                          struct buffer *text)
{
    int64_t manager_until_ms = 0;
    struct plan_span *spans;
    struct error ignored;
    char after[32];

    if (plan_spans(arena, scenario, &spans, &ignored) != STATUS_OK)
        return;
    for (size_t i = 0; i < end; i++) {
        const struct step *step = &scenario->steps[i];
        enum fault_failure failure = failure_now(arena, step, scope);

        if (failure == FAILURE_MANAGER)
            manager_until_ms = spans[i].end_ms;
        else if (failure == FAILURE_POSTGRES && spans[i].start_ms < manager_until_ms)
            failure = FAILURE_NODE; /* nothing restarts PostgreSQL */
        if (i < first)
            continue;
        write_window(step, ha, failure, text);
        if (outlook_resets(step, &ha->settings) && may_hit_database(step, scope->state))
            buffer_printf(text,
                          "watchdog   step %s: the primary's host will be reset within %s; its "
                          "policy must allow node.reboot\n",
                          step->name,
                          units_duration_text(ha->settings.watchdog_ms, after, sizeof after));
    }
}

void plan_outlook(struct arena *arena, const struct scenario *scenario, const struct ha *ha,
                  const struct ha_state *state, uint64_t seed, struct buffer *text)
{
    const struct target_scope scope = {.topology = ha->topology, .state = state, .random = &seed};
    const char *loss = risk_unrecoverable(arena, scenario, ha->topology, ha->driver);

    write_outlook(arena, scenario, 0, scenario->step_count, ha, &scope, text);
    if (loss != NULL)
        buffer_printf(text, "cannot     %s: the run is refused\n", loss);
}

void plan_step_outlook(struct arena *arena, const struct scenario *scenario, size_t index,
                       const struct ha *ha, const struct ha_state *state, uint64_t seed,
                       struct buffer *text)
{
    const struct target_scope scope = {.topology = ha->topology, .state = state, .random = &seed};

    write_outlook(arena, scenario, index, index + 1, ha, &scope, text);
}
