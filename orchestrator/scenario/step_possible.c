/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/step_possible.h"

#include "lib/base/owned.h"
#include "orchestrator/scenario/owners.h"

enum { ASK_MS = 15000, REDUNDANT_DCS_MEMBERS = 3 };

static const char *dcs_obstacle(const struct ha *ha, const struct step *step)
{
    size_t members = topology_dcs_hosts(ha->topology);

    for (size_t i = 0; i < ha->topology->node_count; i++)
        members += (ha->topology->nodes[i].roles & ROLE_DCS) != 0;
    if (!target_has_role(&step->target, "dcs") && (outlook_impact(step) & IMPACT_DCS_LINK) == 0)
        return NULL;
    if (!ha->driver->uses_dcs)
        return "Ordeal knows of no DCS that this HA manager uses";
    return target_has_role(&step->target, "dcs") && members < REDUNDANT_DCS_MEMBERS
               ? "the topology lists fewer than three DCS members, so none can be spared"
               : NULL;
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

/* A node that does not answer is no obstacle of this step: the run reports it. */
static const char *host_obstacle(struct arena *arena, const struct ha *ha, const struct step *step,
                                 const struct target_scope *scope, const struct topology_node *node)
{
    const struct fault_supported_reply *reply = NULL;
    OWNED_JSON json_t *params = NULL;
    struct error error = {0};

    if (outlook_params(arena, step, scope, &(struct target_nodes){.count = 1, .nodes = &node},
                       &params, &error) != STATUS_OK)
        return NULL;
    enum status status =
        CLUSTER_CALL(arena, ha->cluster, node->name, fault_supported, ASK_MS, &reply, &error,
                     .fault = step->fault->name, .params = {params});
    if (status == STATUS_OK && !reply->supported)
        return arena_printf(arena, "on %s, %s", node->name, reply->reason);
    if (status == STATUS_OK && reply->revision.value < step->fault->revision)
        return arena_printf(arena, "on %s, %s needs a newer agent", node->name, step->fault->name);
    /* An older agent does not know the fault, or one of its parameters. */
    return status == STATUS_NOT_FOUND || status == STATUS_INVALID
               ? arena_strdup(arena, error.message)
               : NULL;
}

/* A daemon is chosen by use when the step starts, so it is enough that one node runs it. */
static const char *daemon_obstacle(struct arena *arena, const struct ha *ha,
                                   const struct step *step)
{
    const struct topology *topology = ha->topology;
    const struct target_scope scope = {.topology = topology,
                                       .connections = usage_ask(arena, ha->cluster, topology)};

    for (size_t i = 0; i < topology->node_count; i++)
        if (target_may_be(&step->target, &topology->nodes[i]) &&
            usage_of(&step->target, &scope, &topology->nodes[i]) != USAGE_NO_DAEMON)
            return NULL;
    return "its daemon does not run on any node that it may hit";
}

/* By the roles as they are now. */
static const char *target_obstacle(struct arena *arena, struct ha *ha, const struct step *step)
{
    struct ha_state state = {0};
    uint64_t random = 0;
    const struct target_scope scope = {
        .topology = ha->topology, .state = &state, .random = &random};
    struct target_nodes nodes = {0};
    struct error ignored;
    const char *text = NULL;

    if (step->fault->executor != EXECUTE_NODE ||
        ha_await(ha, arena, &state, &ignored) != STATUS_OK ||
        target_resolve(arena, &step->target, &scope, &nodes, &ignored) != STATUS_OK)
        return NULL;
    for (size_t i = 0; text == NULL && i < nodes.count; i++)
        text = host_obstacle(arena, ha, step, &scope, nodes.nodes[i]);
    return text;
}

const char *step_obstacle(struct arena *arena, struct ha *ha, struct step *step)
{
    struct first_refusal first = {arena, outlook_lack(step, ha->topology, ha->driver)};

    if (first.text == NULL)
        first.text = dcs_obstacle(ha, step);
    if (first.text == NULL)
        owners_ask(arena, ha->cluster, ha->topology,
                   &(struct scenario){.step_count = 1, .steps = step, .where_possible = true},
                   note_refusal, &first);
    if (first.text != NULL)
        return first.text;
    return usage_matters(&step->target) ? daemon_obstacle(arena, ha, step)
                                        : target_obstacle(arena, ha, step);
}
