/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/step_possible.h"

#include "lib/base/owned.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/owners.h"
#include "topologies/lab/lab.h"

enum { ASK_MS = 15000, REDUNDANT_DCS_MEMBERS = 3 };

static const char *dcs_obstacle(const struct ha *ha, const struct step *step)
{
    size_t members = topology_dcs_members(ha->topology);

    if (!target_has_role(&step->target, "dcs") && (outlook_impact(step) & IMPACT_DCS_LINK) == 0)
        return NULL;
    if (!ha->driver->uses_dcs)
        return "Ordeal knows of no DCS that this HA manager uses";
    return target_has_role(&step->target, "dcs") && members < REDUNDANT_DCS_MEMBERS
               ? "the topology lists fewer than three DCS members, so none can be spared"
               : NULL;
}

static const char *erase_obstacle(struct arena *arena, const struct ha *ha, const struct step *step)
{
    if (!risk_erases(step))
        return NULL;
    if (ha_list_members(ha->topology, arena).count < 2)
        return "no other member could take over";
    return ha_may(ha->driver, HA_REPOINT) || ha->driver->rebuild_command != NULL ||
                   topology_action(ha->topology, REBUILD_ACTION) != NULL
               ? NULL
               : "nothing is known to rebuild the member; state the action " REBUILD_ACTION;
}

struct first_refusal {
    struct arena *arena;
    const char *text;
};

static void note_refusal(void *argument, const struct owner_refusal *refusal)
{
    struct first_refusal *first = argument;

    if (first->text == NULL && refusal->step != NULL)
        first->text = arena_printf(first->arena, "on %s, %s", refusal->node, refusal->text);
}

/* STATUS_UNSUPPORTED if the agent says no; otherwise the question has failed. */
static enum status ask_host(struct arena *arena, const struct ha *ha, const struct step *step,
                            const struct target_scope *scope, const struct topology_node *node,
                            struct error *err)
{
    const struct topology_node *agent =
        step->fault->executor == EXECUTE_POWER ? topology_first(ha->topology, ROLE_POWER) : node;
    const struct fault_supported_reply *reply = NULL;
    OWNED_JSON json_t *params = NULL;

    if (agent == NULL ||
        outlook_params(arena, step, scope, &(struct target_nodes){.count = 1, .nodes = &node},
                       &params, err) != STATUS_OK)
        return STATUS_OK;
    if (step->fault->executor == EXECUTE_POWER)
        json_object_set_new(params, "node", json_string(node->name));
    TRY(CLUSTER_CALL(arena, ha->cluster, agent->name, fault_supported, ASK_MS, &reply, err,
                     .fault = step->fault->name, .params = {params}, .in_advance = true));
    return fault_check_answer(reply->source.json, err);
}

const char *step_ask_hosts(struct arena *arena, const struct ha *ha, const struct ha_state *state,
                           const struct step *step, struct error *err)
{
    uint64_t random = 0;
    const struct target_scope scope = {.topology = ha->topology, .state = state, .random = &random};
    struct target all = step->target;
    struct target_nodes nodes = {0};

    all.mode = TARGET_ALL;
    if (target_resolve(arena, &all, &scope, &nodes, err) != STATUS_OK)
        return NULL;
    for (size_t i = 0; i < nodes.count; i++) {
        enum status status = ask_host(arena, ha, step, &scope, nodes.nodes[i], err);

        /* A node that does not answer is no obstacle of this step: the run reports it. */
        if (status == STATUS_UNSUPPORTED || status == STATUS_NOT_FOUND || status == STATUS_INVALID)
            return nodes.nodes[i]->name;
    }
    return NULL;
}

/* Nothing would undo the kill of a proxy that no supervisor starts again. A lab has its own. */
static bool is_started_again(struct arena *arena, const struct ha *ha, const struct step *step,
                             const struct topology_node *node)
{
    const struct node_facts_reply *host = NULL;

    if (step->fault->holds || !choice_is(step->target.process, "haproxy") || lab_owns(ha->topology))
        return true;
    return CLUSTER_CALL(arena, ha->cluster, node->name, node_facts, ASK_MS, &host,
                        &(struct error){0}) == STATUS_OK &&
           host->haproxy != NULL && host->haproxy->restarts;
}

/* A daemon is chosen by use when the step starts, so it is enough that one node runs it. */
static const char *daemon_obstacle(struct arena *arena, const struct ha *ha,
                                   const struct step *step)
{
    const struct topology *topology = ha->topology;
    const struct target_scope scope = {.topology = topology,
                                       .connections = usage_ask(arena, ha->cluster, topology)};
    const char *obstacle = "its daemon does not run on any node that it may hit";

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        if (!target_may_be(&step->target, node) ||
            usage_of(&step->target, &scope, node) == USAGE_NO_DAEMON)
            continue;
        if (!is_started_again(arena, ha, step, node))
            return arena_printf(arena, "on %s, no systemd unit would start HAProxy again",
                                node->name);
        obstacle = NULL;
    }
    return obstacle;
}

static const char *target_obstacle(struct arena *arena, struct ha *ha, const struct step *step)
{
    struct ha_state state = {0};
    struct error error = {0};
    const char *node = ha_await(ha, arena, &state, &error) == STATUS_OK
                           ? step_ask_hosts(arena, ha, &state, step, &error)
                           : NULL;

    if (node == NULL)
        return NULL;
    /* The error of a request names the node already. */
    return error.code == STATUS_UNSUPPORTED ? arena_printf(arena, "on %s, %s", node, error.message)
                                            : arena_strdup(arena, error.message);
}

const char *step_obstacle(struct arena *arena, struct ha *ha, struct step *step)
{
    struct first_refusal first = {arena, outlook_lack(step, ha->topology, ha->driver)};

    if (first.text == NULL)
        first.text = dcs_obstacle(ha, step);
    if (first.text == NULL)
        first.text = erase_obstacle(arena, ha, step);
    if (first.text == NULL)
        owners_ask(arena, ha->cluster, ha->topology,
                   &(struct scenario){.step_count = 1, .steps = step, .where_possible = true},
                   note_refusal, &first);
    if (first.text != NULL)
        return first.text;
    return usage_matters(&step->target) ? daemon_obstacle(arena, ha, step)
                                        : target_obstacle(arena, ha, step);
}
