/* SPDX-License-Identifier: MIT */
/* What the steps of a scenario would do on each host that they may hit: fault.forecast. */
#include <stdio.h>

#include "lib/data/json.h"
#include "orchestrator/scenario/step_outlook.h"
#include "orchestrator/scenario/step_possible.h"

enum { ASK_MS = 30000 };

/* An agent that does not answer has nothing to add. */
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

/* An agent finds out only at the injection that a daemon does not run. */
static bool lacks_manager(const struct ha *ha, const struct step *step)
{
    return outlook_impact(step) == IMPACT_MANAGER && ha->driver->process == NULL;
}

void outlook_ask_hosts(struct arena *arena, struct ha *ha, struct scenario *scenario)
{
    struct cluster *cluster = ha->cluster;
    const struct topology *topology = ha->topology;

    for (struct step *step = scenario->steps; step < scenario->steps + scenario->step_count;
         step++) {
        if (step->kind != STEP_FAULT)
            continue;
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
        }
    }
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
