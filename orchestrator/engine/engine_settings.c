/* SPDX-License-Identifier: MIT */
/*
 * Settings of PostgreSQL that a run is done with (--set): on every database node, from before the
 * load until the recovery. They are a condition of the run and none of its faults, so nothing is
 * judged by them; but a run that lost them on its way has tested something else, and says so. What
 * puts them back is the fault postgres.settings, with its lease and its record.
 */
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/plan.h"

enum { ASK_MS = 5000, SET_MS = 60000, SPARE_MS = 600000 };

#define FAULT "postgres.settings"

static json_t *params_json(const struct engine *engine)
{
    json_t *params = json_pack("{s:s}", "settings", engine->options->settings);
    struct error error = {0};

    if (fault_validate(fault_find(FAULT), params, &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message); /* the agent refuses it */
    return params;
}

/* Only the guardian needs it, for a run that nobody ends. */
static int64_t longest_ms(const struct engine *engine)
{
    const struct scenario *scenario = engine->scenario;
    int64_t longest = 0;
    struct plan_span *spans = NULL;
    struct error error = {0};

    if (plan_spans(engine->arena, scenario, &spans, &error) == STATUS_OK)
        for (size_t i = 0; i < scenario->step_count; i++)
            longest = spans[i].end_ms > longest ? spans[i].end_ms : longest;
    return scenario->baseline_ms + engine->options->delay_ms + longest + scenario->settle_ms +
           SPARE_MS;
}

static const char *uid_on(const struct engine *engine, size_t index)
{
    return arena_printf(engine->arena, "%s-set-%zu", engine->prefix, index + 1);
}

static bool is_database(const struct topology_node *node)
{
    return (node->roles & ROLE_DATABASE) != 0;
}

/* ---- may it be done? ---- */

static enum status check_steps(const struct engine *engine, struct error *err)
{
    const struct fault *fault = fault_find(FAULT);

    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];

        if (step->kind == STEP_FAULT && step->fault == fault) {
            error_set(err, STATUS_REFUSED, "step %s also changes settings", step->name);
            error_hint(err, "Remove either --set or that step.");
            return STATUS_REFUSED;
        }
    }
    return STATUS_OK;
}

static enum status check_node(struct engine *engine, const char *node, struct error *err)
{
    OWNED_JSON json_t *permitted = NULL, *supported = NULL;
    enum status status = cluster_call(
        engine->cluster, node, "node.permits",
        json_pack("{s:s, s:[{s:s, s:o, s:I}]}", "run", engine->run, "faults", "fault", FAULT,
                  "params", params_json(engine), "hold_ms", (json_int_t) longest_ms(engine)),
        ASK_MS, &permitted, err);

    if (status == STATUS_OK)
        status = owners_answer(permitted, err);
    if (status == STATUS_OK)
        status =
            cluster_call(engine->cluster, node, "fault.supported",
                         json_pack("{s:s, s:o}", "fault", FAULT, "params", params_json(engine)),
                         ASK_MS, &supported, err);
    if (status != STATUS_OK || json_flag(supported, "supported", false))
        return status;
    error_set(err, STATUS_REFUSED, "%s", json_text(supported, "reason", "unsupported"));
    error_hint(
        err, "--set cannot change settings that need a restart or that the HA manager depends on.");
    return STATUS_REFUSED;
}

enum status settings_check(struct engine *engine, struct error *err)
{
    const char *node = NULL;

    if (engine->options->settings == NULL)
        return STATUS_OK;
    enum status status = check_steps(engine, err);
    for (size_t i = 0; status == STATUS_OK && i < engine->topology->node_count; i++) {
        if (!is_database(&engine->topology->nodes[i]))
            continue;
        node = engine->topology->nodes[i].name;
        status = check_node(engine, node, err);
    }
    if (status == STATUS_OK)
        return STATUS_OK;
    preflight_refuse(engine, "settings", node, err->hint, "%s", err->message);
    return error_context(err, node != NULL ? "--set, %s" : "--set", node);
}

/* ---- set ---- */

/* A value that the server had already makes no difference, and would be taken for one. */
static enum status take_set(struct engine *engine, const struct cluster_request *request,
                            struct error *err)
{
    const json_t *effect = json_object_get(request->result, "effect");
    const char *state = json_text(effect, "state", "unknown");
    const char *text = json_text(effect, "text", "");

    if (request->status != STATUS_OK) {
        *err = request->error;
        return error_context(err, "--set, %s", request->node);
    }
    journal_event(
        engine->journal, EVENT_settings,
        json_pack("{s:s, s:s, s:s}", "node", request->node, "state", state, "text", text));
    if (strcmp(state, "active") == 0)
        return STATUS_OK;
    return error_set(err, STATUS_FAILED, "--set, %s: %s, %s", request->node, state, text);
}

/* The same of each database node that is there; takes `params`, which each gets with its uid. */
static size_t ask_all(struct engine *engine, const char *method, json_t *params,
                      struct cluster_request **ret_requests)
{
    size_t count = 0, nodes = engine->topology->node_count;
    struct cluster_request *requests = arena_array(engine->arena, nodes, sizeof *requests);

    for (size_t i = 0; i < nodes; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];

        if (!is_database(node) || !cluster_connected(engine->cluster, node->name))
            continue;
        json_t *own = json_deep_copy(params);
        json_object_set_new(own, "uid", json_string(uid_on(engine, i)));
        requests[count++] = (struct cluster_request){
            .node = node->name, .method = method, .params = own, .timeout_ms = SET_MS};
    }
    json_decref(params);
    cluster_call_all(engine->cluster, requests, count);
    *ret_requests = requests;
    return count;
}

enum status settings_begin(struct engine *engine, struct error *err)
{
    struct cluster_request *requests;
    enum status status = STATUS_OK;

    if (engine->options->settings == NULL)
        return STATUS_OK;
    json_t *params = json_pack("{s:s, s:s, s:o, s:I}", "run", engine->run, "fault", FAULT, "params",
                               params_json(engine), "hold_ms", (json_int_t) longest_ms(engine));
    size_t count = ask_all(engine, "fault.inject", params, &requests);
    for (size_t i = 0; i < count; i++) {
        if (status == STATUS_OK)
            status = take_set(engine, &requests[i], err);
        json_decref(requests[i].result);
    }
    return status;
}

/* ---- put back ---- */

/* A node that booted meanwhile, or was built anew, has had them no longer. */
static void take_last_look(struct engine *engine, const struct cluster_request *request)
{
    const char *text = request->status == STATUS_OK ? json_text(request->result, "text", "")
                                                    : request->error.message;
    bool held = request->status == STATUS_OK &&
                (strcmp(json_text(request->result, "state", ""), "active") == 0 ||
                 !fault_last_look_counts(request->result));

    journal_event(engine->journal, EVENT_settings_end,
                  json_pack("{s:s, s:b, s:s}", "node", request->node, "held", held, "text", text));
}

void settings_end(struct engine *engine)
{
    struct cluster_request *requests;

    if (engine->options->settings == NULL || engine->resumed)
        return; /* of a run that died the agents put them back */
    size_t count = ask_all(engine, "fault.observe", json_object(), &requests);
    for (size_t i = 0; i < count; i++) {
        take_last_look(engine, &requests[i]);
        json_decref(requests[i].result);
    }
    count = ask_all(engine, "fault.undo", engine_params(engine), &requests);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status != STATUS_OK && requests[i].status != STATUS_NOT_FOUND)
            journal_note(engine->journal, "could not restore the settings of %s: %s",
                         requests[i].node,
                         requests[i].error.message); /* its agent is asked again below */
        json_decref(requests[i].result);
    }
}
