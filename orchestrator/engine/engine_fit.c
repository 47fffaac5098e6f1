/* SPDX-License-Identifier: MIT */
/*
 * Does the scenario fit this cluster? What the topology lacks is known before the preflight; the
 * limits, and what they ask of the nodes' policies, are known after it.
 */
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/step_outlook.h"

struct fitting {
    struct engine *engine;
    struct error first; /* every refusal is journaled; the first one is the reason */
};

static void refuse(struct fitting *fitting, const char *finding, const char *node, const char *text,
                   const char *hint)
{
    preflight_find(fitting->engine, "refuse", finding, node, text, hint);
    if (fitting->first.code != STATUS_OK)
        return;
    error_set(&fitting->first, STATUS_REFUSED, "%s%s%s", node != NULL ? node : "",
              node != NULL ? ": " : "", text);
    error_hint(&fitting->first, "%s", hint);
}

static enum status conclude(const struct fitting *fitting, struct error *err)
{
    if (fitting->first.code != STATUS_OK)
        *err = fitting->first;
    return fitting->first.code;
}

/* ---- before the preflight ---- */

/* An optional step is skipped when its time comes, as long as something else is done at all. */
static void refuse_lacks(struct fitting *fitting)
{
    struct engine *engine = fitting->engine;
    const struct scenario *scenario = engine->scenario;
    bool rest = false;

    for (size_t i = 0; i < scenario->step_count; i++)
        rest = rest ||
               (scenario->steps[i].kind != STEP_PAUSE &&
                outlook_lack(&scenario->steps[i], engine->topology, engine->ha.driver) == NULL);
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];
        const char *lack = outlook_lack(step, engine->topology, engine->ha.driver);

        if (lack != NULL && !(step->optional && rest))
            refuse(fitting, step->kind == STEP_SWITCHOVER ? "no-switchover" : "no-role", NULL,
                   arena_printf(engine->arena, "step %s: %s", step->name, lack),
                   "Use a topology that has what the step needs, or leave the step out.");
    }
}

enum status fit_topology(struct engine *engine, struct error *err)
{
    struct fitting fitting = {.engine = engine};
    const char *loss =
        outlook_unrecoverable(engine->arena, engine->scenario, engine->topology, engine->ha.driver);

    if (loss != NULL)
        refuse(&fitting, "no-restore", NULL, loss,
               "The scenario needs an archive and an HA driver under which Ordeal restores it.");
    refuse_lacks(&fitting);
    engine->unrecoverable = loss != NULL;
    engine->refused_lack = fitting.first.code != STATUS_OK;
    return conclude(&fitting, err);
}

/* ---- after the preflight ---- */

static void on_hold_refused(void *argument, const struct owner_refusal *refusal)
{
    struct fitting *fitting = argument;
    const struct step *step = refusal->step;
    const char *text = step == NULL ? refusal->text
                                    : arena_printf(fitting->engine->arena, "step %s may hit it: %s",
                                                   step->name, refusal->text);

    if (step != NULL && step->optional)
        preflight_find(fitting->engine, "warn", "not-permitted", refusal->node, text, NULL);
    else
        refuse(fitting, "not-permitted", refusal->node, text, refusal->hint);
}

static void on_reset_refused(void *argument, const struct owner_refusal *refusal)
{
    struct fitting *fitting = argument;
    struct engine *engine = fitting->engine;
    char after[32];

    if (refusal->step == NULL) {
        on_hold_refused(argument, refusal);
        return;
    }
    refuse(fitting, "watchdog", refusal->node,
           arena_printf(engine->arena,
                        "step %s may make the watchdog reset this host within %s, so its policy "
                        "must allow node.reboot: %s",
                        refusal->step->name,
                        units_duration_text(engine->ha.settings.watchdog_ms, after, sizeof after),
                        refusal->text),
           refusal->hint);
}

static struct scenario no_steps(const struct engine *engine)
{
    return (struct scenario){
        .steps = arena_array(engine->arena, engine->scenario->step_count + 1, sizeof(struct step))};
}

/* The preflight asked for the shortest holds that the manager's settings could lead to. */
static void ask_longer_holds(struct fitting *fitting, const struct scenario *asked)
{
    struct engine *engine = fitting->engine;
    struct scenario longer = no_steps(engine);

    for (size_t i = 0; i < asked->step_count; i++)
        if (engine->scenario->steps[i].hold_ms > asked->steps[i].hold_ms)
            longer.steps[longer.step_count++] = engine->scenario->steps[i];
    if (longer.step_count > 0)
        owners_ask(engine->arena, engine->cluster, engine->topology, &longer, on_hold_refused,
                   fitting);
}

/* Each database node that such a step may hit is asked as if the step rebooted it. */
static void ask_resets(struct fitting *fitting)
{
    struct engine *engine = fitting->engine;
    const struct topology *topology = engine->topology;
    struct scenario resets = no_steps(engine);

    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];
        const char **nodes = arena_array(engine->arena, topology->node_count + 1, sizeof *nodes);
        size_t count = 0;

        for (size_t j = 0; j < topology->node_count; j++)
            if ((topology->nodes[j].roles & ROLE_DATABASE) != 0 &&
                target_may_be(&step->target, &topology->nodes[j]))
                nodes[count++] = topology->nodes[j].name;
        if (count > 0 && outlook_resets(step, &engine->ha.settings))
            resets.steps[resets.step_count++] =
                (struct step){.name = step->name,
                              .kind = STEP_FAULT,
                              .fault = fault_find("node.reboot"),
                              .params = scenario_own(engine->arena, json_object()),
                              .target = {.nodes = nodes}};
    }
    if (resets.step_count > 0)
        owners_ask(engine->arena, engine->cluster, topology, &resets, on_reset_refused, fitting);
}

/* Whoever reads the run later finds the resolved values where the scenario is recorded. */
static enum status record_limits(struct engine *engine, const struct scenario *recorded,
                                 struct error *err)
{
    OWNED_JSON json_t *before = scenario_json(recorded);
    OWNED_JSON json_t *now = scenario_json(engine->scenario);

    journal_event(engine->journal, "limits",
                  json_pack("{s:I, s:I, s:I}", "promise_ms", (json_int_t) engine->limits.promise_ms,
                            "failover_ms", (json_int_t) engine->limits.failover_ms, "recovery_ms",
                            (json_int_t) engine->limits.recovery_ms));
    if (json_equal(before, now))
        return STATUS_OK;
    return journal_amend_start(engine->journal, engine->options->folder, "scenario", now, err);
}

enum status fit_settings(struct engine *engine, struct error *err)
{
    struct fitting fitting = {.engine = engine};
    const struct scenario *before = engine->scenario;

    engine->limits = limits_of(engine->topology, &engine->ha.settings);
    engine->scenario = scenario_resolve(engine->arena, engine->options->scenario, engine->topology,
                                        &engine->ha.settings);
    enum status status = record_limits(engine, before, err);
    if (status != STATUS_OK)
        return status;
    ask_longer_holds(&fitting, before);
    ask_resets(&fitting);
    return conclude(&fitting, err);
}
