/* SPDX-License-Identifier: MIT */
/* What the steps of a scenario would do on each host that they may hit: fault.forecast. */
#include <stdio.h>

#include "lib/data/json.h"
#include "orchestrator/scenario/step_outlook.h"
#include "orchestrator/scenario/step_possible.h"

enum { ASK_MS = 30000 };

/* An agent that does not know the method, or does not answer, has nothing to add. */
static bool ask(struct arena *arena, struct cluster *cluster, const struct topology *topology,
                struct step *step)
{
    struct cluster_request *requests = arena_array(arena, topology->node_count, sizeof *requests);
    struct forecast *forecasts = arena_array(arena, topology->node_count, sizeof *forecasts);
    bool lacks_swap = false;
    size_t count = 0;

    for (size_t i = 0; i < topology->node_count; i++)
        if (target_may_be(&step->target, &topology->nodes[i]))
            requests[count++] = (struct cluster_request){
                .node = topology->nodes[i].name,
                REQUEST_OF(fault_forecast, .fault = step->fault->name, .params = {step->params}),
                .timeout_ms = ASK_MS};
    cluster_call_all(cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        struct forecast *forecast =
            &forecasts[topology_node(topology, requests[i].node) - topology->nodes];

        *forecast = forecast_from_json(requests[i].result);
        lacks_swap = lacks_swap || forecast->lacks_swap;
        json_decref(requests[i].result);
    }
    step->forecasts = forecasts;
    return lacks_swap;
}

/* By the roles as they are now. */
static bool target_lacks_swap(struct arena *arena, struct ha *ha, const struct step *step)
{
    struct ha_state state = {0};
    uint64_t random = 0;
    const struct target_scope scope = {
        .topology = ha->topology, .state = &state, .random = &random};
    struct target_nodes nodes = {0};
    struct error ignored;

    if (ha_await(ha, arena, &state, &ignored) != STATUS_OK ||
        target_resolve(arena, &step->target, &scope, &nodes, &ignored) != STATUS_OK)
        return false;
    for (size_t i = 0; i < nodes.count; i++)
        if (outlook_on(step, ha->topology, nodes.nodes[i])->lacks_swap)
            return true;
    return false;
}

/* The parameters are valid, so an agent that rejects them does not know one. */
static bool an_agent_rejects(struct arena *arena, const struct ha *ha, const struct step *step)
{
    for (size_t i = 0; i < ha->topology->node_count; i++) {
        const struct topology_node *node = &ha->topology->nodes[i];
        const struct fault_supported_reply *reply;
        struct error ignored = {0};

        if (target_may_be(&step->target, node) &&
            CLUSTER_CALL(arena, ha->cluster, node->name, fault_supported, ASK_MS, &reply, &ignored,
                         .fault = step->fault->name, .params = {step->params}) == STATUS_INVALID)
            return true;
    }
    return false;
}

/* What agents up to 85985b58 get instead of a parameter, or of one of its values. */
static const struct fallback {
    const char *key, *value, *old_key, *old_value;
} fallbacks[] = {
    {"swapped", NULL, "swap-in", "10MiB/s"}, {"reach", "exhaustion", "reach", "crash"}, {0}};

static const struct fallback *fallback_for(struct values params)
{
    for (const struct fallback *each = fallbacks; each->key != NULL; each++)
        if (each->value != NULL ? choice_is(values_text(params, each->key), each->value)
                                : values_has(params, each->key))
            return each;
    return NULL;
}

/* Returns the one that was applied. A step that is too short for it stays as it is. */
static const struct fallback *fall_back(struct arena *arena, const struct ha *ha, struct step *step)
{
    const struct fallback *fallback = fallback_for((struct values){step->params});
    json_t *value = NULL;

    if (fallback == NULL || !an_agent_rejects(arena, ha, step) ||
        param_parse(param_find(step->fault->params, fallback->old_key), fallback->old_value, &value,
                    NULL) != STATUS_OK)
        return NULL;
    json_t *params = json_own(arena, json_deep_copy(step->params));
    json_object_del(params, fallback->key);
    json_object_set_new(params, fallback->old_key, value);
    if (fault_validate(step->fault, params, NULL) != STATUS_OK ||
        fault_check_settled(step->fault, params, step->hold_ms, NULL) != STATUS_OK)
        return NULL;
    step->params = params;
    step->settle_ms = fault_settle_ms(step->fault, params);
    return fallback;
}

/* An agent finds out only at the injection that a daemon does not run. */
static bool lacks_manager(const struct ha *ha, const struct step *step)
{
    return outlook_impact(step) == IMPACT_MANAGER && ha->driver->process == NULL;
}

const char *outlook_ask_hosts(struct arena *arena, struct ha *ha, struct scenario *scenario)
{
    struct cluster *cluster = ha->cluster;
    const struct topology *topology = ha->topology;
    const char *warning = NULL;

    for (struct step *step = scenario->steps; step < scenario->steps + scenario->step_count;
         step++) {
        if (step->kind != STEP_FAULT)
            continue;
        const struct fallback *fallback = fall_back(arena, ha, step);
        if (scenario->where_possible)
            step->lack = lacks_manager(ha, step)
                             ? "ha.manager in the topology is not the HA manager that it acts on"
                             : step_obstacle(arena, ha, step);
        if (step->fault->forecast != NULL && ask(arena, cluster, topology, step) &&
            step->without_swap != NULL && target_lacks_swap(arena, ha, step)) {
            step->params = step->without_swap;
            step->shares = NULL;
            step->expect = (struct run_expect){.failover = FAILOVER_ANY, .writes = WRITES_ANY};
            ask(arena, cluster, topology, step);
        } else if (fallback != NULL) {
            warning = arena_printf(arena,
                                   "step %s uses `%s: %s`, because an agent is too old "
                                   "for `%s`; run `ordeal deploy` to upgrade the agents",
                                   step->name, fallback->old_key, fallback->old_value,
                                   fallback->value != NULL ? fallback->value : fallback->key);
        }
    }
    return warning;
}

const char *outlook_stays_down(struct arena *arena, const struct scenario *scenario,
                               const struct topology *topology)
{
    for (size_t i = 0; i < scenario->step_count; i++)
        for (size_t j = 0; j < topology->node_count; j++) {
            const struct step *step = &scenario->steps[i];
            const struct forecast *forecast = outlook_on(step, topology, &topology->nodes[j]);

            if ((forecast->impact & IMPACT_LASTING) != 0 &&
                (forecast->impact & IMPACT_MANAGER) != 0)
                return arena_printf(
                    arena, "if step %s hits %s: %s; `ordeal doctor` prints the lines for the unit",
                    step->name, topology->nodes[j].name, forecast->text);
        }
    return NULL;
}

const struct forecast *outlook_on(const struct step *step, const struct topology *topology,
                                  const struct topology_node *node)
{
    static const struct forecast none;

    return step->forecasts != NULL ? &step->forecasts[node - topology->nodes] : &none;
}

unsigned outlook_impact_on(const struct step *step, const struct topology *topology,
                           const struct topology_node *node)
{
    unsigned more = outlook_on(step, topology, node)->impact;

    return more == 0 ? outlook_impact(step)
                     : (outlook_impact(step) & ~(unsigned) IMPACT_BRIEF) | more;
}
