/* SPDX-License-Identifier: MIT */
/*
 * Which faults work on which node. The agents answer, with the checks that precede an injection,
 * for the parameters of each fault's example.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/doctor/doctor.h"
#include "orchestrator/scenario/owners.h"

enum { ASK_MS = 15000, FAULTS_AT_ONCE = 6 /* each is a process on the node */ };

/* ---- the parameters ---- */

static const char *peer_of(const struct topology *topology, const struct topology_node *node)
{
    for (size_t i = 0; i < topology->node_count; i++)
        if (&topology->nodes[i] != node && (topology->nodes[i].roles & ROLE_DATABASE) != 0)
            return topology->nodes[i].name;
    return topology->nodes[node == &topology->nodes[0] ? topology->node_count - 1 : 0].name;
}

/* Only where the example has that parameter, and the fault accepts the value. */
static void replace(const struct fault *fault, json_t *params, const char *name, const char *text)
{
    const struct param *param = param_find(fault->params, name);
    struct error ignored = {0};
    json_t *value = NULL;

    if (param != NULL && values_has((struct values){params}, name) &&
        param_parse(param, text, &value, &ignored) == STATUS_OK)
        json_object_set_new(params, name, value);
}

/* The examples name the lab's volumes and PostgreSQL's processes. */
static void adapt(const struct fault *fault, const struct topology_node *node, json_t *params)
{
    const char *volume = values_text((struct values){params}, "volume");

    if (node->volume_count > 0 && volume != NULL && !topology_has_volume(node, volume))
        replace(fault, params, "volume", node->volumes[0].name);
    if ((node->roles & ROLE_DATABASE) == 0 && (node->roles & (ROLE_DCS | ROLE_PROXY)) != 0)
        replace(fault, params, "process", (node->roles & ROLE_DCS) != 0 ? "etcd" : "haproxy");
}

/* ---- questions and answers ---- */

struct question {
    struct support *support;
    const char *node, *method;
    struct arena *arena;
    size_t *open;
};

static void settle(const struct question *question, enum support_state state, const char *reason,
                   const char *hint)
{
    *question->support = (struct support){.state = state,
                                          .reason = arena_strdup(question->arena, reason),
                                          .hint = arena_strdup(question->arena, hint)};
}

/* The report names the node itself, and the method means nothing to its reader. */
static const char *without_context(const struct question *question, const char *message)
{
    const char *context =
        arena_printf(question->arena, "%s: %s: ", question->node, question->method);

    return strncmp(message, context, strlen(context)) == 0 ? message + strlen(context) : message;
}

static void on_answer(void *argument, enum status status, const json_t *result,
                      const struct error *error)
{
    const struct question *question = argument;
    bool silent = status == STATUS_TIMEOUT || status == STATUS_UNREACHABLE;
    struct error refusal = {0};

    (*question->open)--;
    if (question->support->state == SUPPORT_UNAVAILABLE)
        return; /* the other of two agents has refused */
    if (status != STATUS_OK)
        settle(question, silent ? SUPPORT_NOT_CHECKED : SUPPORT_UNAVAILABLE,
               without_context(question, error->message), error->hint);
    else if ((strcmp(question->method, "node.permits") == 0
                  ? owners_answer(result, &refusal)
                  : fault_check_answer(result, &refusal)) != STATUS_OK)
        settle(question, SUPPORT_UNAVAILABLE, refusal.message, refusal.hint);
}

static void post(const struct facts *facts, struct question question, const char *method,
                 json_t *params)
{
    struct question *kept = arena_alloc(facts->arena, sizeof *kept);

    *kept = question;
    kept->method = method;
    (*kept->open)++;
    cluster_post(facts->ha->cluster, kept->node, kept->method, params, ASK_MS, on_answer, kept);
}

/* The power agent carries the fault out, and the target's policy must allow it. */
static void ask_power(const struct facts *facts, const struct fault *fault, json_t *params,
                      struct question question)
{
    if (!topology_has_power(facts->topology)) {
        settle(&question, SUPPORT_UNAVAILABLE, "the topology has no power driver",
               "Add a power section and a node with the role power to the topology.");
        return;
    }
    const struct planned_fault plan = {.fault = fault->name, .params = {params}};
    post(facts, question,
         REQUEST_OF(node_permits, .run = cluster_run(facts->ha->cluster), .faults = {1, &plan}));
    question.node = topology_first(facts->topology, ROLE_POWER)->name;
    post(facts, question, REQUEST_OF(fault_supported, .fault = fault->name, .params = {params}));
}

/* It works unless an answer says otherwise. */
static void ask(const struct facts *facts, const struct node_facts *target,
                const struct fault *fault, struct question question)
{
    const struct topology_node *node = target->node;
    const struct example_nodes nodes = {node->name, peer_of(facts->topology, node)};
    OWNED_JSON json_t *params = NULL;
    struct error error = {0};

    if (target->no_session != NULL ||
        fault_example_params(fault, EXAMPLE_QUICK, nodes, &params, &error) != STATUS_OK) {
        settle(&question, SUPPORT_NOT_CHECKED,
               target->no_session != NULL ? target->no_session : error.message, "");
        return;
    }
    adapt(fault, node, params);
    if (facts->topology->url != NULL &&
        (fault->fit_url == NULL ||
         fault_fit_url(fault, params, facts->topology->url->connections, &error) != STATUS_OK)) {
        settle(&question, SUPPORT_UNAVAILABLE,
               fault->fit_url == NULL ? "needs agents on the database hosts" : error.message,
               error.hint);
        return;
    }
    question.support->state = SUPPORT_WORKS;
    if (fault->executor == EXECUTE_POWER)
        ask_power(facts, fault, params, question);
    else
        post(facts, question,
             REQUEST_OF(fault_supported, .fault = fault->name, .params = {params}));
}

static bool all_answered(void *argument)
{
    return *(const size_t *) argument == 0;
}

/* Every request ends by its own deadline. */
static void await_answers(const struct facts *facts, size_t *open)
{
    struct error ignored = {0};

    while (*open > 0)
        if (cluster_wait(facts->ha->cluster, all_answered, open, deadline_in_ms(ASK_MS),
                         &ignored) != STATUS_TIMEOUT)
            return;
}

void diagnosis_ask_faults(struct diagnosis *diagnosis)
{
    const struct facts *facts = diagnosis->facts;
    size_t *open = arena_alloc(facts->arena, sizeof *open);

    for (size_t fault = 0; fault < diagnosis->fault_count; fault++) {
        for (size_t node = 0; node < facts->topology->node_count; node++)
            ask(facts, &facts->nodes[node], fault_list()[fault],
                (struct question){.support = diagnosis_support(diagnosis, node, fault),
                                  .node = facts->nodes[node].node->name,
                                  .arena = facts->arena,
                                  .open = open});
        /* one agent answers for all nodes about a fault of the power driver */
        if ((fault + 1) % FAULTS_AT_ONCE == 0 || fault_list()[fault]->executor == EXECUTE_POWER)
            await_answers(facts, open);
    }
    await_answers(facts, open);
}
