/* SPDX-License-Identifier: MIT */
/*
 * fault.* and recover. Everything that blocks is a job. The guardian undoes: what is asked for here
 * and what it does by itself go the same way.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agents/core/agent.h"
#include "agents/core/permission.h"
#include "agents/fault/fault_inject.h"
#include "agents/fault/fault_record.h"
#include "agents/fault/fault_recover.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum {
    INJECT_MS = 60000,
    UNDO_MS = 70000, /* one attempt of the guardian takes at most a minute */
    LOOK_MS = 15000
};

static enum status find_fault(const char *name, const struct fault **ret_fault, struct error *err)
{
    *ret_fault = fault_find(name);
    if (*ret_fault == NULL)
        return error_set(err, STATUS_NOT_FOUND, "unknown fault '%.64s'", name);
    return STATUS_OK;
}

/* The context of this node and moment, not that of a record. */
static enum status current_context(struct arena *arena, const struct method_call *call,
                                   const char *uid, struct power *power,
                                   struct fault_context *ret_context, struct error *err)
{
    json_t *json = fault_context_json(call->session);

    json_own(arena, json);
    return fault_context_read(arena, json, uid, call->deadline_ns, power, ret_context, err);
}

/* --- supported, witness ---------------------------------------------------------------------- */

/* What the owner forbids the node cannot do either. */
static enum status check_allowed(const struct method_call *call, const struct fault *fault,
                                 const struct fault_context *context, const json_t *params,
                                 struct error *err)
{
    bool here = fault->executor == EXECUTE_NODE;
    enum status status =
        permission_of_run(call->state_folder, call->session, here ? USE_CHANGE : USE_SERVE, err);

    return status == STATUS_OK
               ? permission_of_fault(call->state_folder, fault, context, params, 0, here, err)
               : status;
}

/* A fault with its parameters, as it would be injected here and now. */
struct question {
    const struct fault *fault;
    json_t *params; /* owned by the arena */
    struct fault_context context;
    struct power power;
};

static enum status read_question(struct arena *arena, const struct method_call *call,
                                 struct question *question, struct error *err)
{
    enum status status = find_fault(json_text(call->params, "fault", ""), &question->fault, err);

    if (status == STATUS_OK)
        status = fault_take_params(question->fault, json_object_get(call->params, "params"),
                                   &question->params, err);
    if (status != STATUS_OK)
        return status;
    json_own(arena, question->params);
    return current_context(arena, call, "probe", &question->power, &question->context, err);
}

static enum status fault_supported(const struct method_call *call, json_t **ret_result,
                                   struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct question question = {0};
    enum status status = read_question(arena, call, &question, err);

    if (status != STATUS_OK)
        return status;
    status = check_allowed(call, question.fault, &question.context, question.params, err);
    if (status == STATUS_OK)
        status = fault_check_supported(question.fault, &question.context, question.params, err);
    if (status != STATUS_OK && status != STATUS_UNSUPPORTED && status != STATUS_REFUSED)
        return status;
    *ret_result = status == STATUS_OK
                      ? json_pack("{s:b, s:s, s:s, s:i}", "supported", 1, "reason", "", "hint", "",
                                  "revision", question.fault->revision)
                      : json_pack("{s:b, s:s, s:s}", "supported", 0, "reason", err->message, "hint",
                                  err->hint);
    return STATUS_OK;
}

static enum status fault_forecast(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct question question = {0};
    struct forecast forecast = {0};
    enum status status = read_question(arena, call, &question, err);

    if (status != STATUS_OK)
        return status;
    if (question.fault->forecast != NULL)
        question.fault->forecast(&question.context, question.params, &forecast);
    *ret_result = forecast_json(&forecast);
    return STATUS_OK;
}

static enum status fault_witness(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct observation observation = {0};
    const struct fault *fault = NULL;
    struct fault_context context;
    struct power power;
    enum status status = find_fault(json_text(call->params, "fault", ""), &fault, err);

    if (status != STATUS_OK)
        return status;
    if (fault->witness == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "%s cannot be observed from another node",
                         fault->name);
    status =
        current_context(arena, call, json_text(call->params, "uid", ""), &power, &context, err);
    if (status == STATUS_OK)
        status =
            fault->witness(&context, json_object_get(call->params, "record"), &observation, err);
    if (status == STATUS_OK)
        *ret_result = observation_json(&observation);
    return status;
}

/* --- inject, observe, undo ------------------------------------------------------------------- */

static enum status fault_inject_method(const struct method_call *call, json_t **ret_result,
                                       struct error *err)
{
    struct fault_order order = {
        .session = call->session,
        .state_folder = call->state_folder,
        .uid = json_text(call->params, "uid", ""),
        .hold_ms = json_number(call->params, "hold_ms", 0),
        .at_ns = json_number(call->params, "at_ns", 0),
        .deadline_ns = call->deadline_ns,
    };
    enum status status = find_fault(json_text(call->params, "fault", ""), &order.fault, err);

    if (status != STATUS_OK)
        return status;
    return fault_inject(&order, json_object_get(call->params, "params"), ret_result, err);
}

/* What was recorded, open or closed; the caller owns history->json. */
static enum status recorded(struct arena *arena, const struct method_call *call,
                            struct fault_history *history, struct fault_record *ret_record,
                            struct error *err)
{
    const char *uid = json_text(call->params, "uid", "");
    enum status status = fault_history_find(call->state_folder, uid, history, err);

    if (status != STATUS_OK)
        return status;
    json_own(arena, history->json);
    return fault_record_read(arena, history->json, call->deadline_ns, ret_record, err);
}

static enum status fault_observe(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct observation observation = {0};
    struct fault_history history = {0};
    struct fault_record record;
    enum status status = recorded(arena, call, &history, &record, err);

    if (status == STATUS_OK)
        status =
            fault_observe_until(&record, EFFECT_UNKNOWN, clock_boot_ns(), NULL, &observation, err);
    if (status != STATUS_OK)
        return status;
    *ret_result = observation_json(&observation);
    json_object_set_new(*ret_result, "record", fault_public_record(record.fault, record.record));
    return STATUS_OK;
}

/*
 * An injection that is still being prepared has no record yet: it must not begin after its undo
 * found nothing.
 */
static void call_off_one(const struct method_call *call)
{
    jobs_call_off(call->agent, "fault.inject", json_text(call->params, "uid", ""));
}

static void call_off_run(const struct method_call *call)
{
    const struct session *session = call->session;
    const char *run = json_text(call->params, "run", NULL);

    if (session != NULL && (run == NULL || strcmp(run, session->run) == 0))
        jobs_call_off(call->agent, "fault.inject", NULL);
}

/* STATUS_OK also when it is not open any more: somebody else was faster. */
static enum status ask_undo(const struct method_call *call, const char *uid, struct error *err)
{
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    char request[64];
    enum status status = guardian_connect(call->state_folder, call->deadline_ns, &guardian, err);

    if (status != STATUS_OK)
        return status;
    snprintf(request, sizeof request, "undo %.40s", uid);
    status = guardian_ask(&guardian, request, NULL, call->deadline_ns, NULL, err);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status fault_undo(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct observation observation = {0};
    struct fault_history history = {0};
    struct fault_record record;
    enum status status = fault_check_uid(json_text(call->params, "uid", ""), err);

    if (status == STATUS_OK)
        status = ask_undo(call, json_text(call->params, "uid", ""), err);
    if (status == STATUS_OK)
        status = recorded(arena, call, &history, &record, err);
    record.context.undone = true;
    if (status == STATUS_OK)
        status =
            fault_observe_until(&record, EFFECT_UNKNOWN, clock_boot_ns(), NULL, &observation, err);
    if (status != STATUS_OK)
        return status;
    json_t *result = observation_json(&observation);
    json_object_set_new(result, "undone_ns", json_integer(history.closed_ns));
    json_object_set_new(result, "by", json_string(history.by));
    *ret_result = result;
    return STATUS_OK;
}

/* --- list, recover --------------------------------------------------------------------------- */

static enum status fault_list_method(const struct method_call *call, json_t **ret_result,
                                     struct error *err)
{
    const struct guardian_link *link = call->agent->guardian;
    json_t *faults = json_array();

    (void) err;
    for (size_t i = 0; i < guardian_link_count(link); i++)
        json_array_append_new(faults, guardian_record_json(guardian_link_record(link, i)));
    *ret_result = json_pack("{s:o, s:s?, s:O?}", "faults", faults, "run",
                            agent_serving_run(call->agent), "halted", call->agent->halted);
    return STATUS_OK;
}

static enum status recover(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_RECOVERY struct recovery recovery = {0};
    enum status status =
        recovery_begin(&recovery, call->state_folder, json_text(call->params, "run", NULL),
                       call->deadline_ns, err);

    return status == STATUS_OK ? recovery_end(&recovery, ret_result, err) : status;
}

const struct method fault_methods[] = {
    {.name = "fault.supported",
     .job = true,
     .timeout_ms = LOOK_MS,
     .params = (const struct method_param[]){{"fault", 's', true}, {"params", 'o', false}, {0}},
     .call = fault_supported},
    {.name = "fault.forecast",
     .job = true,
     .timeout_ms = LOOK_MS,
     .params = (const struct method_param[]){{"fault", 's', true}, {"params", 'o', false}, {0}},
     .call = fault_forecast},
    {.name = "fault.inject",
     .job = true,
     .timeout_ms = INJECT_MS,
     .params = (const struct method_param[]){{"run", 's', true},
                                             {"uid", 's', true},
                                             {"fault", 's', true},
                                             {"params", 'o', false},
                                             {"hold_ms", 'i', false},
                                             {"at_ns", 'i', false},
                                             {"timeout_ms", 'i', false},
                                             {0}},
     .call = fault_inject_method},
    {.name = "fault.observe",
     .job = true,
     .timeout_ms = LOOK_MS,
     .params = (const struct method_param[]){{"uid", 's', true}, {0}},
     .call = fault_observe},
    {.name = "fault.undo",
     .job = true,
     .timeout_ms = UNDO_MS,
     .params =
         (const struct method_param[]){
             {"run", 's', true}, {"uid", 's', true}, {"timeout_ms", 'i', false}, {0}},
     .call = fault_undo,
     .before = call_off_one},
    {.name = "fault.witness",
     .job = true,
     .timeout_ms = LOOK_MS,
     .params =
         (const struct method_param[]){
             {"fault", 's', true}, {"uid", 's', true}, {"record", 'o', true}, {0}},
     .call = fault_witness},
    {.name = "fault.list", .no_session = true, .call = fault_list_method},
    {.name = "recover",
     .job = true,
     .no_session = true,
     .timeout_ms = UNDO_MS,
     .params = (const struct method_param[]){{"run", 's', false}, {"timeout_ms", 'i', false}, {0}},
     .call = recover,
     .before = call_off_run},
    {0},
};
