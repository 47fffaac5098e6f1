/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/owners.h"

#include <inttypes.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { ASK_MS = 15000 };

/* ---- asking ---- */

/* What one node is asked for: the steps that may hit it, in the order of the question. */
struct question {
    size_t count;
    const struct step **steps;
};

static json_t *pose(struct arena *arena, const char *run, const struct topology_node *node,
                    const struct scenario *scenario, struct question *question)
{
    json_t *faults = json_array();

    question->steps = arena_array(arena, scenario->step_count + 1, sizeof(struct step *));
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (step->kind != STEP_FAULT || !target_may_be(&step->target, node))
            continue;
        question->steps[question->count++] = step;
        json_array_append_new(faults,
                              json_pack("{s:s, s:O?, s:I}", "fault", step->fault->name, "params",
                                        step->params, "hold_ms", (json_int_t) step->hold_ms));
    }
    return json_pack("{s:s, s:b, s:o}", "run", run, "change", (node->roles & ROLE_DATABASE) != 0,
                     "faults", faults);
}

struct asking {
    struct arena *arena;
    void (*refused)(void *argument, const struct owner_refusal *refusal);
    void *argument;
};

static void tell(const struct asking *asking, const char *node, const struct question *question,
                 const json_t *result)
{
    const json_t *refusals = json_object_get(result, "refusals");

    for (size_t i = 0; i < json_array_size(refusals); i++) {
        const json_t *refusal = json_array_get(refusals, i);
        size_t index = (size_t) json_number(refusal, "fault", -1);
        const struct owner_refusal told = {
            .node = node,
            .text = arena_strdup(asking->arena, json_text(refusal, "message", "refused")),
            .hint = arena_strdup(asking->arena, json_text(refusal, "hint", "")),
            .step = index < question->count ? question->steps[index] : NULL};

        asking->refused(asking->argument, &told);
    }
}

void owners_ask(struct arena *arena, struct cluster *cluster, const struct topology *topology,
                const struct scenario *scenario,
                void (*refused)(void *argument, const struct owner_refusal *refusal),
                void *argument)
{
    const struct asking asking = {.arena = arena, .refused = refused, .argument = argument};
    size_t count = topology->node_count;
    struct cluster_request *requests = arena_array(arena, count, sizeof *requests);
    struct question *questions = arena_array(arena, count, sizeof *questions);

    for (size_t i = 0; i < count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        requests[i] = (struct cluster_request){
            .node = node->name,
            .method = "node.permits",
            .params = pose(arena, cluster_run(cluster), node, scenario, &questions[i]),
            .timeout_ms = ASK_MS};
    }
    cluster_call_all(cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        const struct owner_refusal silent = {
            .node = requests[i].node, .text = requests[i].error.message, .hint = ""};

        if (requests[i].status == STATUS_OK)
            tell(&asking, requests[i].node, &questions[i], requests[i].result);
        else
            refused(argument, &silent);
        json_decref(requests[i].result);
    }
}

enum status owners_answer(const json_t *result, struct error *err)
{
    const json_t *refusal = json_array_get(json_object_get(result, "refusals"), 0);

    if (refusal == NULL)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s", json_text(refusal, "message", "refused"));
    error_hint(err, "%s", json_text(refusal, "hint", ""));
    return STATUS_REFUSED;
}

/* ---- the lever ---- */

const char *owners_halt_text(struct arena *arena, const json_t *halted)
{
    const char *reason = json_text(halted, "reason", "");

    return arena_printf(arena, "halted by %s since %s%s%s", json_text(halted, "by", "?"),
                        json_text(halted, "since", "?"), reason[0] != '\0' ? ": " : "", reason);
}

enum status owners_halt_reason(const char *node, const json_t *halted, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    error_set(err, STATUS_ABORTED, "node %s was %s", node, owners_halt_text(arena, halted));
    error_hint(err, "Run `ordeal resume` to release the emergency stop when testing may continue.");
    return STATUS_ABORTED;
}
