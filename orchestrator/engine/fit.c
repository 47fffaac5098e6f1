/* SPDX-License-Identifier: MIT */
/*
 * Does the scenario fit this cluster? What the topology lacks is known before the preflight; the
 * limits, and what they ask of the nodes' policies, are known after it.
 */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/step_outlook.h"
#include "orchestrator/scenario/step_possible.h"

/* ---- before the preflight ---- */

/* An optional step is skipped when its time comes, as long as something else is done at all. */
static void refuse_lacks(struct engine *engine)
{
    const struct scenario *scenario = engine->scenario;
    bool rest = false;

    for (size_t i = 0; i < scenario->step_count; i++)
        rest = rest ||
               (scenario->steps[i].kind != STEP_PAUSE &&
                outlook_lack(&scenario->steps[i], engine->topology, engine->ha.driver) == NULL);
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];
        const char *lack = outlook_lack(step, engine->topology, engine->ha.driver);

        if (step->lacks_memory)
            preflight_warn_of_limit(engine, "connection-memory", step->lack,
                                    "Lower max_connections, or add memory; a pool that leaks "
                                    "connections could cause an OOM kill.");
        if (lack != NULL && !(step->optional && rest))
            preflight_refuse(engine, step->kind == STEP_SWITCHOVER ? "no-switchover" : "no-role",
                             NULL, step->action != NULL ? NULL : engine->access->lack_hint,
                             "step %s: %s", step->name, lack);
    }
}

/* The member that would be erased may have the only intact copy of what is damaged. */
static void refuse_erases(struct engine *engine)
{
    const struct scenario *scenario = engine->scenario;

    for (size_t i = 0; engine->options->damage != NULL && i < scenario->step_count; i++)
        if (risk_erases(&scenario->steps[i]))
            preflight_refuse(engine, "known-damage", NULL, "Repair that first.",
                             "step %s would erase a volume, but %s", scenario->steps[i].name,
                             engine->options->damage);
}

/* It is asked again after the preflight, whose findings can add steps and change their times. */
static void refuse_risk(struct engine *engine)
{
    const char *risk = risk_refusal(engine->arena, engine->scenario, engine->topology,
                                    engine->options->risk_all_data);

    if (risk != NULL)
        preflight_refuse(engine, "data-risk", NULL, RISK_OPTION_HINT, "%s", risk);
    engine->preflight.too_risky = risk != NULL;
}

enum status fit_topology(struct engine *engine, struct error *err)
{
    const char *loss =
        risk_unrecoverable(engine->arena, engine->scenario, engine->topology, engine->ha.driver);

    if (loss != NULL)
        preflight_refuse(
            engine, "no-restore", NULL,
            "This scenario needs an archive, and an HA driver that lets Ordeal restore from it.",
            "%s", loss);
    refuse_risk(engine);
    refuse_lacks(engine);
    EACH_PART_WITH (part, engine, fit)
        part->fit(engine);
    engine->preflight.too_risky |= loss != NULL;
    engine->preflight.refused_lack = engine->preflight.refusals > 0;
    refuse_erases(engine);
    return preflight_outcome(engine, err);
}

/* ---- after the preflight ---- */

static void on_reset_refused(void *argument, const struct owner_refusal *refusal)
{
    struct engine *engine = argument;
    char after[32];

    if (refusal->step == NULL) {
        preflight_not_permitted(argument, refusal);
        return;
    }
    preflight_refuse(engine, "watchdog", refusal->node, refusal->hint,
                     "step %s may make the watchdog reset this host within %s, so its policy "
                     "must allow node.reboot: %s",
                     refusal->step->name,
                     units_duration_text(engine->ha.settings.watchdog_ms, after, sizeof after),
                     refusal->text);
}

static struct scenario no_steps(const struct engine *engine)
{
    return (struct scenario){
        .steps = arena_array(engine->arena, engine->scenario->step_count + 1, sizeof(struct step))};
}

static bool was_asked(const struct scenario *asked, const struct step *step)
{
    for (size_t i = 0; i < asked->step_count; i++)
        if (strcmp(asked->steps[i].name, step->name) == 0)
            return asked->steps[i].hold_ms >= step->hold_ms;
    return false;
}

/* The preflight asked for the fewest steps and shortest holds that its findings could lead to. */
static void ask_additions(struct engine *engine, const struct scenario *asked)
{
    struct scenario longer = no_steps(engine);

    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (!was_asked(asked, &engine->scenario->steps[i]))
            longer.steps[longer.step_count++] = engine->scenario->steps[i];
    if (longer.step_count > 0)
        owners_ask(engine->arena, engine->cluster, engine->topology, &longer,
                   preflight_not_permitted, engine);
}

static void on_outage_refused(void *argument, const struct owner_refusal *refusal)
{
    struct step *step = argument;

    step->outage_refused |= refusal->step != NULL;
}

/* Such a step still runs. The evaluation notices if its undo has ended an outage. */
static void ask_outages(struct engine *engine, struct scenario *scenario)
{
    for (struct step *step = scenario->steps; step < scenario->steps + scenario->step_count;
         step++) {
        struct step longer = *step;

        longer.hold_ms += step->outage_ms;
        if (step->outage_ms > 0)
            owners_ask(engine->arena, engine->cluster, engine->topology,
                       &(struct scenario){.step_count = 1, .steps = &longer}, on_outage_refused,
                       step);
    }
}

/* Each database node that such a step may hit is asked as if the step rebooted it. */
static void ask_resets(struct engine *engine)
{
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
                              .end = &end_conditions[END_AT_TIME],
                              .target = {.nodes = nodes}};
    }
    if (resets.step_count > 0)
        owners_ask(engine->arena, engine->cluster, topology, &resets, on_reset_refused, engine);
}

/* Such as HAProxy where the proxies are poolers, or etcd where the DCS is ZooKeeper. */
static void refuse_missing_daemons(struct engine *engine)
{
    struct target_scope scope = {.topology = engine->topology};

    for (size_t i = 0; i < engine->scenario->step_count && engine->preflight.refusals == 0; i++) {
        const struct step *step = &engine->scenario->steps[i];
        bool runs = step->optional || !usage_matters(&step->target);

        if (!runs && scope.connections == NULL)
            scope.connections = usage_ask(engine->arena, engine->cluster, engine->topology);
        for (size_t j = 0; !runs && j < engine->topology->node_count; j++)
            runs = target_may_be(&step->target, &engine->topology->nodes[j]) &&
                   usage_of(&step->target, &scope, &engine->topology->nodes[j]) != USAGE_NO_DAEMON;
        const char *process = values_text((struct values){step->params}, "process");
        engine->preflight.refused_lack = !runs;
        if (!runs)
            preflight_refuse(engine, "no-daemon", NULL,
                             "Name the process that this cluster uses, or leave the scenario out.",
                             "step %s: %s does not run on any node that it may hit", step->name,
                             process != NULL ? process : "the daemon");
    }
}

/* An optional step is skipped when its time comes. Each step asks again then. */
static void refuse_unsupported(struct engine *engine)
{
    const struct scenario *scenario = engine->scenario;

    for (size_t i = 0; i < scenario->step_count && engine->preflight.refusals == 0; i++) {
        const struct step *step = &scenario->steps[i];
        struct error error = {0};

        if (step->kind != STEP_FAULT || step->optional)
            continue;
        const char *node =
            step_ask_hosts(engine->arena, &engine->ha, engine->preflight.state, step, &error);
        if (node == NULL || error.code != STATUS_UNSUPPORTED)
            continue;
        engine->preflight.refused_lack = true;
        preflight_refuse(engine, "unsupported", node, error.hint, "step %s cannot inject %s: %s",
                         step->name, step->fault->name, error.message);
    }
}

/* "checks.recovery", "checks.recovery.max" ... */
static struct texts given_keys(struct arena *arena, const struct scenario *scenario)
{
    const struct values checks = {scenario->checks};
    struct texts keys = {.items = schema_no_items};

    if (scenario->has_minimum_exposure)
        LIST_ADD(arena, keys, "minimum-exposure");
    if (scenario->loads != NULL)
        LIST_ADD(arena, keys, "loads");
    EACH_KEY (check, checks) {
        LIST_ADD(arena, keys, arena_printf(arena, "checks.%s", check));
        EACH_KEY (key, values_in(checks, check))
            LIST_ADD(arena, keys, arena_printf(arena, "checks.%s.%s", check, key));
    }
    return keys;
}

/* The resolved values replace those of the scenario in run.start, where the evaluation reads them.
 */
static enum status record_limits(struct engine *engine, const struct scenario *recorded,
                                 struct error *err)
{
    OWNED_JSON json_t *before = scenario_json(recorded);
    OWNED_JSON json_t *now = scenario_json(engine->scenario);

    JOURNAL(engine->journal, limits, .promise_ms = engine->limits.promise_ms,
            .failover_ms = engine->limits.failover_ms, .recovery_ms = engine->limits.recovery_ms,
            .recovery_warns = engine->limits.stated_recovery_ms == 0 &&
                              engine->scenario->check_max[0].name == LIMIT_RECOVERY,
            .given = given_keys(engine->arena, engine->scenario));
    if (json_equal(before, now))
        return STATUS_OK;
    return journal_amend_start(engine->journal, engine->options->folder, "scenario", now, err);
}

static void warn_of_oomd(struct engine *engine, const struct scenario *scenario)
{
    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];
        bool risks = false;

        for (size_t j = 0; j < scenario->step_count; j++)
            risks = risks || outlook_on(&scenario->steps[j], engine->topology, node)->risks_oomd;
        if (risks)
            preflight_warn_of_limit(
                engine, "systemd-oomd",
                arena_printf(engine->arena,
                             "under a memory fault on %s, systemd-oomd may kill all of "
                             "PostgreSQL's cgroup before the kernel acts",
                             node->name),
                "`oomctl` shows the watched units; ManagedOOMPreference=omit exempts a unit.");
    }
}

enum status fit_settings(struct engine *engine, struct error *err)
{
    const struct scenario *before = engine->scenario;

    engine->limits = limits_of(engine->topology, &engine->ha.settings);
    struct scenario *scenario =
        scenario_resolve_for(engine->arena, engine->options->scenario, engine->topology,
                             &engine->ha.settings, &engine->preflight.capacity);
    outlook_ask_hosts(engine->arena, &engine->ha, scenario);
    const char *stays_down = outlook_stays_down(engine->arena, scenario, engine->topology);
    if (stays_down != NULL)
        preflight_warn(engine, "manager-stays-down", NULL, stays_down, NULL);
    warn_of_oomd(engine, scenario);
    engine->scenario = scenario;
    TRY(record_limits(engine, before, err));
    refuse_risk(engine);
    refuse_lacks(engine);
    engine->preflight.refused_lack = engine->preflight.refusals > 0;
    ask_additions(engine, before);
    ask_outages(engine, scenario);
    ask_resets(engine);
    refuse_missing_daemons(engine);
    refuse_unsupported(engine);
    return preflight_outcome(engine, err);
}
