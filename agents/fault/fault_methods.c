/* SPDX-License-Identifier: MIT */
/*
 * fault.*: the way of a fault from the request to its undo; see faults/fault.h. The guardian does
 * every undo, so one that is requested here and one after an expired lease go the same way.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "agents/core/agent.h"
#include "agents/core/permission.h"
#include "agents/fault/fault_record.h"
#include "agents/guardian/journal.h"
#include "agents/host/host_units.h"
#include "agents/sampler/sampler.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum {
    INJECT_MS = 60000,
    UNDO_MS = 70000, /* one attempt of the guardian takes at most a minute */
    OBSERVE_MS = 15000,
    AHEAD_MS = 2000,   /* limit of at_ns */
    EFFECT_MS = 2000,  /* a fault whose effect is not seen by then has had none */
    RESTORE_MS = 60000 /* default hold_ms of an instant fault that can be undone */
};

static enum status find_fault(const char *name, const struct fault **ret_fault, struct error *err)
{
    *ret_fault = fault_find(name);
    if (*ret_fault == NULL)
        return error_set(err, STATUS_NOT_FOUND, "unknown fault '%.64s'", name);
    return STATUS_OK;
}

static enum status check_uid(const char *uid, struct error *err)
{
    if (!journal_uid_valid(uid))
        return error_set(err, STATUS_INVALID,
                         "invalid uid '%.64s': use 1 to 40 characters of a-z, 0-9 and '-'", uid);
    return STATUS_OK;
}

/* --- supported, forecast, witness ------------------------------------------------------------ */

/* A fault with its complete and valid parameters, as it would be injected here and now. */
struct candidate {
    const struct fault *fault;
    json_t *params; /* owned by the arena */
    struct fault_context context;
    struct power power;
};

static enum status read_candidate(struct arena *arena, const struct method_call *call,
                                  const char *name, struct values params, const char *uid,
                                  struct candidate *ret, struct error *err)
{
    TRY(find_fault(name, &ret->fault, err));
    ret->params = json_own(arena, params.json != NULL ? values_json(params) : json_object());
    TRY(fault_validate(ret->fault, ret->params, err));
    return fault_context_now(arena, call, uid, &ret->power, &ret->context, err);
}

/* Does the node's policy allow it, and can the host do it? */
static enum status check_candidate(const struct method_call *call,
                                   const struct candidate *candidate, int64_t hold_ms,
                                   struct error *err)
{
    const struct fault *fault = candidate->fault;
    const struct fault_context *context = &candidate->context;

    TRY(permission_of_fault(call->state_folder, fault, context, candidate->params, hold_ms,
                            fault->executor == EXECUTE_NODE, err));
    if (fault->executor == EXECUTE_POWER && context->power == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "node %s has no power driver for %s", context->node,
                  fault->name);
        error_hint(
            err,
            "In the topology, set the commands under 'power' and give one node the role 'power'.");
        return STATUS_UNSUPPORTED;
    }
    if (fault->executor == EXECUTE_POWER)
        TRY(power_check(&candidate->power, err));
    return fault_call_supported(fault, context, candidate->params, err);
}

static enum status fault_supported(const struct method_call *call, json_t **ret_result,
                                   struct error *err)
{
    const struct fault_supported_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct candidate candidate = {0};

    TRY(read_candidate(arena, call, request->fault, request->params, "probe", &candidate, err));
    candidate.context.in_advance = request->in_advance;
    candidate.context.copy_kept = request->copy_kept;
    candidate.context.holds_quorum = request->holds_quorum;
    enum permission_use use = candidate.fault->executor == EXECUTE_NODE ? USE_CHANGE : USE_SERVE;
    enum status status = permission_of_run(call->state_folder, call->session, use, err);
    if (status == STATUS_OK)
        status = check_candidate(call, &candidate, 0, err);
    if (status != STATUS_OK && status != STATUS_UNSUPPORTED && status != STATUS_REFUSED)
        return status;
    *ret_result = status == STATUS_OK
                      ? JSON_OF(fault_supported_reply, .supported = true, .reason = "", .hint = "")
                      : JSON_OF(fault_supported_reply, .reason = err->message, .hint = err->hint);
    return STATUS_OK;
}

static enum status fault_forecast(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    const struct fault_forecast_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct candidate candidate = {0};
    struct forecast forecast = {0};

    TRY(read_candidate(arena, call, request->fault, request->params, "probe", &candidate, err));
    fault_call_forecast(candidate.fault, &candidate.context, candidate.params, &forecast);
    *ret_result = forecast_json(&forecast);
    return STATUS_OK;
}

static enum status fault_witness(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    const struct fault_witness_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct observation observation = {0};
    const struct fault *fault = NULL;
    struct fault_context context;
    struct power power;

    TRY(find_fault(request->fault, &fault, err));
    if (fault->witness == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "%s cannot be observed from another node",
                         fault->name);
    TRY(fault_context_now(arena, call, request->uid, &power, &context, err));
    TRY(fault_call_witness(fault, &context, request->record.json, &observation, err));
    *ret_result = observation_json(&observation);
    return STATUS_OK;
}

/* --- inject ---------------------------------------------------------------------------------- */

struct fault_order {
    const struct method_call *call;
    const char *uid;
    const struct fault *fault;
    int64_t hold_ms; /* 0: an instant fault without a deadline of its own */
    int64_t at_ns;   /* boot clock: not before; 0: at once */
    struct guardian_connection *guardian;
};

static enum status check_order(const struct fault_order *order, struct error *err)
{
    TRY(check_uid(order->uid, err));
    if (order->hold_ms < 0)
        return error_set(err, STATUS_INVALID, "hold_ms must not be negative: %" PRId64,
                         order->hold_ms);
    if (order->fault->holds && order->hold_ms == 0) {
        error_set(err, STATUS_INVALID, "%s stays active until it is undone, so it needs hold_ms",
                  order->fault->name);
        error_hint(err, "Set the step's duration with 'for:'.");
        return STATUS_INVALID;
    }
    if (order->at_ns > deadline_in_ms(AHEAD_MS))
        return error_set(err, STATUS_INVALID, "at_ns is more than %d ms in the future", AHEAD_MS);
    return STATUS_OK;
}

/* The undo record; the arena owns it. */
static enum status prepare(struct arena *arena, const struct fault_order *order,
                           const json_t **ret_json, struct error *err)
{
    const struct fault_inject_request *request = order->call->request;
    const struct fault *fault = order->fault;
    struct candidate candidate = {0};
    json_t *record = NULL;

    TRY(read_candidate(arena, order->call, fault->name, request->params, order->uid, &candidate,
                       err));
    TRY(fault_check_settled(fault, candidate.params, order->hold_ms, err));
    candidate.context.own_session = sampler_session();
    candidate.context.copy_kept = request->copy_kept;
    candidate.context.holds_quorum = request->holds_quorum;
    TRY(check_candidate(order->call, &candidate, fault->holds ? order->hold_ms : 0, err));
    TRY(fault_call_prepare(fault, &candidate.context, candidate.params, &record, err));
    *ret_json =
        json_own(arena, fault_record_json(order->call->session, order->uid, fault,
                                          json_incref(candidate.params), record, order->hold_ms));
    return STATUS_OK;
}

static enum status open_record(const struct fault_order *order, const json_t *json,
                               struct error *err)
{
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT | JSON_ENSURE_ASCII);
    int64_t lease_ms = order->call->session->lease_ms, ahead_ns = order->at_ns - clock_boot_ns();
    int64_t ahead_ms = ahead_ns <= 0 ? 0 : ahead_ns / NS_PER_MS + 1;
    char request[128];

    if (text == NULL)
        return error_set(err, STATUS_INTERNAL, "could not encode the fault record as JSON");
    if (strlen(text) > JOURNAL_RECORD_MAX)
        return error_set(err, STATUS_REFUSED,
                         "the fault record has %zu bytes; at most %d are allowed", strlen(text),
                         JOURNAL_RECORD_MAX);
    if (order->hold_ms > 0)
        lease_ms = MIN(lease_ms, order->hold_ms + ahead_ms);
    snprintf(request, sizeof request, "open %s %" PRId64 " %zu", order->uid, lease_ms,
             strlen(text));
    enum status status =
        guardian_ask(order->guardian, request, text, order->call->deadline_ns, NULL, err);
    if (status == STATUS_CONFLICT)
        error_hint(err, "Undo the active fault before injecting this one.");
    return status;
}

static enum status ask_guardian(const struct fault_order *order, const char *verb, const char *word,
                                struct error *err)
{
    char request[128];

    snprintf(request, sizeof request, "%s %s%s%s", verb, order->uid, word[0] != '\0' ? " " : "",
             word);
    return guardian_ask(order->guardian, request, NULL, order->call->deadline_ns, NULL, err);
}

static enum status report_progress(const void *order, struct error *err)
{
    return ask_guardian(order, "advanced", "", err);
}

/*
 * Several nodes begin at one time, however long each of them took to prepare. Waits for that time,
 * unless the power driver does so itself, and returns when the fault begins.
 */
static int64_t begin(const struct fault_order *order, struct fault_record *record)
{
    int64_t at_ns = order->at_ns, now_ns = clock_boot_ns();

    if (order->fault->executor == EXECUTE_POWER && power_waits(&record->power)) {
        record->power.at_ns = at_ns;
        return MAX(at_ns, now_ns);
    }
    if (at_ns > 0)
        sleep_until(at_ns);
    return clock_boot_ns();
}

/* The times of the reply, and the fault's own time of its effect; 0: unknown. */
struct timing {
    int64_t f0_ns, f1_ns, onset_ns, effect_ns, silenced_ns;
    bool unchanged; /* the injection has failed before its first change */
};

static enum status inject_and_observe(const struct fault_order *order, struct fault_record *record,
                                      struct timing *timing, struct observation *ret_observation,
                                      struct error *err)
{
    struct fault_context context = record->context;
    enum status status = STATUS_OK;

    context.advanced = report_progress;
    context.advanced_argument = order;
    context.ret_onset_ns = &timing->onset_ns;
    context.ret_effect_ns = &timing->effect_ns;
    context.ret_silenced_ns = &timing->silenced_ns;
    context.ret_unchanged = &timing->unchanged;
    timing->f0_ns = begin(order, record);
    KILL_POINT("before-inject");
    if (!SKIP_POINT("inject"))
        status = fault_call_inject(order->fault, &context, record->record, err);
    KILL_POINT("after-inject");
    TRY(status);
    TRY(ask_guardian(order, "injected", "", err));
    KILL_POINT("before-observe");
    /* An effect that builds up is not waited for: it is observed again before its undo. */
    int64_t until_ns = deadline_in_ms(fault_builds_up(order->fault) ? 0 : EFFECT_MS);
    return fault_observe_until(record, EFFECT_ACTIVE, MIN(until_ns, order->call->deadline_ns),
                               &timing->f1_ns, ret_observation, err);
}

/* The record is open. After a failure, the guardian undoes what may have been changed. */
static enum status inject_recorded(const struct fault_order *order, struct fault_record *record,
                                   json_t **ret_result, struct error *err)
{
    struct observation observation = {0};
    struct timing timing = {0};
    struct error undo_error;
    enum status status = inject_and_observe(order, record, &timing, &observation, err);

    if (status != STATUS_OK) {
        error_context(err, "could not inject %s", order->fault->name);
        if ((timing.unchanged ? ask_guardian(order, "close", JOURNAL_UNCHANGED, &undo_error)
                              : ask_guardian(order, "undo", "", &undo_error)) != STATUS_OK)
            error_detail(err, "the fault could not be undone yet either: %s", undo_error.message);
        return status;
    }
    OWNED_JSON json_t *effect = observation_json(&observation);
    if (!order->fault->holds && !order->fault->reversible && !order->fault->undone_last)
        TRY(ask_guardian(order, "close", effect_name(observation.effect), err)); /* no undo */
    if (observation.effect != EFFECT_ACTIVE)
        timing.silenced_ns = 0;
    else if (timing.effect_ns != 0)
        timing.f1_ns = timing.effect_ns;
    *ret_result = JSON_OF(fault_inject_reply, .uid = order->uid, .f0_ns = timing.f0_ns,
                          .f1_ns = {timing.f1_ns, timing.f1_ns != 0},
                          .silenced_ns = {timing.silenced_ns, timing.silenced_ns != 0},
                          .onset_ns = {timing.onset_ns, timing.onset_ns != 0});
    schema_with(*ret_result, "record", fault_public_record(record->fault, record->record));
    schema_with(*ret_result, "effect", json_incref(effect));
    return STATUS_OK;
}

static enum status inject_new(struct arena *arena, const struct fault_order *order,
                              json_t **ret_result, struct error *err)
{
    const struct method_call *call = order->call;
    const json_t *json = NULL;
    struct fault_record record;

    TRY(guardian_connect(call->state_folder, call->deadline_ns, order->guardian, err));
    TRY(prepare(arena, order, &json, err));
    TRY(fault_record_read(arena, json, call->deadline_ns, &record, err));
    TRY(open_record(order, json, err));
    enum status status = inject_recorded(order, &record, ret_result, err);
    if (fault_failure_kind(order->fault, record.params) == FAILURE_MANAGER_EXIT)
        host_units_keep_managed(call->session);
    return status;
}

static enum status fault_inject(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    const struct fault_inject_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    struct fault_order order = {.call = call,
                                .uid = request->uid,
                                .hold_ms = request->hold_ms.value,
                                .at_ns = request->at_ns.value,
                                .guardian = &guardian};
    const char *saved = arena_printf(arena, "%s/fault-%s.json", call->session->spool, order.uid);
    struct fault_history history;

    TRY(find_fault(request->fault, &order.fault, err));
    TRY(check_order(&order, err));
    if (order.hold_ms == 0 && order.fault->reversible)
        order.hold_ms = RESTORE_MS;
    enum status status = fault_history_find(arena, call->state_folder, order.uid, &history, err);
    if (status == STATUS_NOT_FOUND) {
        TRY(inject_new(arena, &order, ret_result, err));
        /* Without the saved reply a repeated request is refused, which is safe. */
        if (json_write_file(saved, *ret_result, err) != STATUS_OK)
            log_line(LOG_WARNING, "%s", err->message);
        return STATUS_OK;
    }
    if (status != STATUS_OK || json_read_file(saved, ret_result, NULL) == STATUS_OK)
        return status;
    error_set(err, STATUS_CONFLICT, "fault %s is being injected or has failed", order.uid);
    error_hint(err, "Undo it, and use a new uid.");
    return STATUS_CONFLICT;
}

/* --- observe, undo, list --------------------------------------------------------------------- */

/* Of an open or closed fault; with `undone`, the reply is that of fault.undo. */
static enum status observe_recorded(const struct method_call *call, const char *uid, bool undone,
                                    json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct observation observation = {0};
    struct fault_history history;
    struct fault_record record;

    TRY(fault_history_find(arena, call->state_folder, uid, &history, err));
    TRY(fault_record_read(arena, history.json, call->deadline_ns, &record, err));
    record.context.undone = undone;
    if (strcmp(history.state, JOURNAL_UNCHANGED) == 0)
        observation_set(&observation, EFFECT_ABSENT, NULL, "the injection has changed nothing");
    else
        TRY(fault_observe_until(&record, EFFECT_UNKNOWN, clock_boot_ns(), NULL, &observation, err));
    *ret_result = observation_json(&observation);
    json_object_update_new(
        *ret_result,
        undone
            ? json_pack("{s:I, s:s}", "undone_ns", (json_int_t) history.closed_ns, "by", history.by)
            : json_pack("{s:o}", "record", fault_public_record(record.fault, record.record)));
    return STATUS_OK;
}

static enum status fault_observe(const struct method_call *call, json_t **ret_result,
                                 struct error *err)
{
    const struct fault_observe_request *request = call->request;

    return observe_recorded(call, request->uid, false, ret_result, err);
}

/*
 * An injection that is still being prepared has no record yet: it must not begin after its undo
 * found nothing.
 */
static void call_off_injection(const struct method_call *call)
{
    const struct fault_undo_request *request = call->request;

    jobs_call_off(call->agent, "fault.inject", request->uid);
}

static enum status fault_undo(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    const struct fault_undo_request *request = call->request;
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    const struct fault_order order = {.call = call, .uid = request->uid, .guardian = &guardian};

    TRY(check_uid(request->uid, err));
    TRY(guardian_connect(call->state_folder, call->deadline_ns, &guardian, err));
    enum status status = ask_guardian(&order, "undo", "", err);
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) /* not found: it is closed already */
        return status;
    return observe_recorded(call, request->uid, true, ret_result, err);
}

static enum status fault_list_method(const struct method_call *call, json_t **ret_result,
                                     struct error *)
{
    const struct guardian_link *link = call->agent->guardian;
    json_t *faults = json_array();

    for (size_t i = 0; i < guardian_link_count(link); i++)
        json_array_append_new(faults, guardian_record_json(guardian_link_record(link, i)));
    *ret_result = json_pack("{s:o, s:s?, s:O?}", "faults", faults, "run",
                            agent_serving_run(call->agent), "halted", call->agent->halted);
    return STATUS_OK;
}

const struct method fault_methods[] = {
    {.name = "fault.supported", .timeout_ms = OBSERVE_MS, .call = fault_supported},
    {.name = "fault.forecast", .timeout_ms = OBSERVE_MS, .call = fault_forecast},
    {.name = "fault.witness", .timeout_ms = OBSERVE_MS, .call = fault_witness},
    {.name = "fault.inject", .timeout_ms = INJECT_MS, .call = fault_inject},
    {.name = "fault.observe", .timeout_ms = OBSERVE_MS, .call = fault_observe},
    {.name = "fault.undo", .timeout_ms = UNDO_MS, .call = fault_undo, .before = call_off_injection},
    {.name = "fault.list", .call = fault_list_method},
    {0},
};
