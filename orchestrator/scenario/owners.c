/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/owners.h"

#include "lib/base/owned.h"
#include "orchestrator/scenario/data_risk.h"

enum { ASK_MS = 15000 };

/* `steps` gets those that may hit or affect the node, in the order of the request. */
static json_t *permits_request(struct arena *arena, const char *run,
                               const struct topology *topology, const struct topology_node *node,
                               const struct scenario *scenario, const struct step **steps)
{
    struct node_permits_request request = {
        .run = run, .change = (node->roles & ROLE_DATABASE) != 0, .faults.items = schema_no_items};

    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (step->kind != STEP_FAULT ||
            !(target_may_be(&step->target, node) || risk_affects(step, topology, node)))
            continue;
        *steps++ = step;
        LIST_ADD(arena, request.faults, .fault = step->fault->name, .params = {step->params},
                 .hold_ms = KNOWN(step->hold_ms));
    }
    return JSON_FROM(node_permits_request, &request);
}

void owners_ask(struct arena *arena, struct cluster *cluster, const struct topology *topology,
                const struct scenario *scenario,
                void (*refused)(void *argument, const struct owner_refusal *refusal),
                void *argument)
{
    size_t count = topology->node_count, most = scenario->step_count;
    struct cluster_request *requests = arena_array(arena, count, sizeof *requests);
    const struct step **steps = arena_array(arena, count * most + 1, sizeof(struct step *));

    for (size_t i = 0; i < count; i++)
        requests[i] = (struct cluster_request){
            .node = topology->nodes[i].name,
            .method = "node.permits",
            .params = permits_request(arena, cluster_run(cluster), topology, &topology->nodes[i],
                                      scenario, &steps[i * most]),
            .timeout_ms = ASK_MS};
    cluster_call_all(cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        OWNED_JSON json_t *result = requests[i].result;
        const char *node = requests[i].node;

        if (requests[i].status != STATUS_OK) {
            refused(argument, &(struct owner_refusal){node, requests[i].error.message, "", NULL});
            continue;
        }
        const struct node_permits_reply *reply = REPLY_OF(arena, node_permits, result);
        /* Only a step needs such a node to be a target: a shared DCS member often is none. */
        size_t usual =
            scenario->where_possible && (topology->nodes[i].roles & ROLE_DATABASE) == 0 ? 0 : most;
        EACH (refusal, reply->refusals) {
            size_t index = refusal->fault.known ? (size_t) refusal->fault.value : usual;

            refused(argument,
                    &(struct owner_refusal){node, refusal->message, refusal->hint,
                                            index < most ? steps[i * most + index] : NULL});
        }
    }
}

enum status owners_answer(const json_t *result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct node_permits_reply *reply = REPLY_OF(arena, node_permits, result);

    if (reply->refusals.count == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s", reply->refusals.items[0].message);
    error_hint(err, "%s", reply->refusals.items[0].hint);
    return STATUS_REFUSED;
}

const char *owners_halt_text(struct arena *arena, const struct emergency_stop *stop)
{
    return arena_printf(arena, "halted by %s since %s%s%s", stop->by, stop->since,
                        stop->reason[0] != '\0' ? ": " : "", stop->reason);
}

stored_status owners_halt_reason(const char *node, const json_t *halted, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct node_halted_reply *told = REPLY_OF(arena, node_halted, halted);
    const struct emergency_stop stop = {
        .reason = told->reason, .by = told->by, .since = told->since};

    error_set(err, STATUS_ABORTED, "node %s was %s", node, owners_halt_text(arena, &stop));
    error_hint(err, "Run `ordeal resume` to release the emergency stop when testing may continue.");
    return STATUS_ABORTED;
}
