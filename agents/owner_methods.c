/* SPDX-License-Identifier: MIT */
/* What the owner of the node says: node.permits asks, node.halt and node.resume move the lever. */
#include <string.h>

#include "agents/core/halt_file.h"
#include "agents/core/method.h"
#include "agents/core/permission.h"
#include "agents/fault/fault_record.h"
#include "agents/fault/fault_recover.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { ASK_MS = 10000, HALT_MS = 70000 /* as `recover` */ };

/* --- node.permits ---------------------------------------------------------------------------- */

/* `index`: which of the faults that were asked for; -1: the node refuses the run itself. */
static void add_refusal(json_t *refusals, int64_t index, const struct error *err)
{
    json_t *refusal = json_pack("{s:s, s:s}", "message", err->message, "hint", err->hint);

    if (index >= 0)
        json_object_set_new(refusal, "fault", json_integer(index));
    json_array_append_new(refusals, refusal);
}

/* A fault that this agent does not know will be refused when its time comes. */
static void ask_fault(const struct method_call *call, const struct fault_context *context,
                      size_t index, json_t *refusals)
{
    const json_t *wanted = json_array_get(json_object_get(call->params, "faults"), index);
    const char *name = json_text(wanted, "fault", "");
    const struct fault *fault = fault_find(name);
    struct error err = {0};
    enum status status = fault == NULL
                             ? error_set(&err, STATUS_NOT_FOUND, "unknown fault '%.64s'", name)
                             : permission_of_fault(call->state_folder, fault, context,
                                                   json_object_get(wanted, "params"),
                                                   json_number(wanted, "hold_ms", 0), true, &err);

    if (status != STATUS_OK)
        add_refusal(refusals, (int64_t) index, &err);
}

/* One refusal of the node as a whole says it all. */
static enum status node_permits(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *refusals = json_array();
    OWNED_JSON json_t *context_json = fault_context_json(call->session);
    const json_t *faults = json_object_get(call->params, "faults");
    bool change = json_flag(call->params, "change", false) || json_array_size(faults) > 0;
    struct fault_context context;
    struct power power;
    struct error refusal = {0};
    enum status status = fault_context_read(arena, context_json, "permits", call->deadline_ns,
                                            &power, &context, err);

    if (status != STATUS_OK)
        return status;
    if (permission_of_run(call->state_folder, call->session, change ? USE_CHANGE : USE_SERVE,
                          &refusal) != STATUS_OK ||
        permission_of_entries(call->state_folder, call->session, "node.permits", call->params,
                              &refusal) != STATUS_OK)
        add_refusal(refusals, -1, &refusal);
    else
        for (size_t i = 0; i < json_array_size(faults); i++)
            ask_fault(call, &context, i, refusals);
    *ret_result = json_pack("{s:O}", "refusals", refusals);
    return STATUS_OK;
}

/* --- the lever ------------------------------------------------------------------------------- */

/* What is active is undone also when the file could not be written. */
static enum status node_halt(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_RECOVERY struct recovery recovery = {0};
    OWNED_JSON json_t *result = NULL;
    struct error unwritten = {0};
    enum status status =
        recovery_begin(&recovery, call->state_folder, NULL, call->deadline_ns, err);
    enum status written = halt_write(call->state_folder, json_text(call->params, "reason", ""),
                                     json_text(call->params, "by", "an orchestrator"), &unwritten);

    if (status == STATUS_OK)
        status = recovery_end(&recovery, &result, err);
    if (written != STATUS_OK) {
        if (err != NULL)
            *err = unwritten;
        error_detail(err, status == STATUS_OK ? "the active faults were undone"
                                              : "the active faults could not be undone either");
        return written;
    }
    if (status == STATUS_OK)
        *ret_result = json_incref(result);
    return status;
}

static enum status node_resume(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    struct halt halt;
    json_t *was = halt_read(call->state_folder, &halt) ? halt_json(&halt) : json_null();
    enum status status = halt_remove(call->state_folder, err);

    if (status == STATUS_OK)
        *ret_result = json_pack("{s:O}", "was", was);
    json_decref(was);
    return status;
}

const struct method owner_methods[] = {
    {.name = "node.permits",
     .job = true,
     .timeout_ms = ASK_MS,
     .params =
         (const struct method_param[]){
             {"run", 's', true}, {"change", 'b', false}, {"faults", 'a', false}, {0}},
     .call = node_permits},
    {.name = "node.halt",
     .job = true,
     .no_session = true,
     .timeout_ms = HALT_MS,
     .params = (const struct method_param[]){{"reason", 's', false}, {"by", 's', false}, {0}},
     .call = node_halt},
    {.name = "node.resume",
     .job = true,
     .no_session = true,
     .timeout_ms = ASK_MS,
     .call = node_resume},
    {0},
};
