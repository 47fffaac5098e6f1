/* SPDX-License-Identifier: MIT */
/* What the node's owner controls: its policy, the emergency stop, and undoing all faults. */
#include <stdio.h>
#include <string.h>

#include "agents/core/agent.h"
#include "agents/core/halt_file.h"
#include "agents/core/permission.h"
#include "agents/fault/fault_record.h"
#include "lib/base/owned.h"

enum {
    ASK_MS = 10000,
    UNDO_MS = 70000, /* one attempt of the guardian takes at most a minute */
    OPEN_MAX = 64,
    LINES_MAX = 256 * 1024
};

/* --- node.permits ---------------------------------------------------------------------------- */

/* `index`: which of the faults that were asked for; -1: the node refuses the run itself. */
static void add_refusal(json_t *refusals, int64_t index, const struct error *err)
{
    json_array_append_new(refusals, JSON_OF(node_refusal, .message = err->message,
                                            .hint = err->hint, .fault = {index, index >= 0}));
}

static enum status node_permits(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    const struct node_permits_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    enum permission_use use = request->change || request->faults.count > 0 ? USE_CHANGE : USE_SERVE;
    struct fault_context context;
    struct power power;
    struct error refusal = {0};

    TRY(fault_context_now(arena, call, "permits", &power, &context, err));
    json_t *refusals = json_array();
    *ret_result = json_pack("{s:o}", "refusals", refusals);
    if (permission_of_run(call->state_folder, call->session, use, &refusal) != STATUS_OK ||
        permission_of_entries(call->state_folder, call->session, "node.permits", call->params,
                              &refusal) != STATUS_OK) {
        add_refusal(refusals, -1, &refusal);
        return STATUS_OK;
    }
    EACH (planned, request->faults) {
        const struct fault *fault = fault_find(planned->fault);
        enum status status =
            fault == NULL
                ? error_set(&refusal, STATUS_NOT_FOUND, "unknown fault '%.64s'", planned->fault)
                : permission_of_fault(call->state_folder, fault, &context, planned->params.json,
                                      planned->hold_ms.value, true, &refusal);

        if (status != STATUS_OK)
            add_refusal(refusals, planned - request->faults.items, &refusal);
    }
    return STATUS_OK;
}

/* --- recover --------------------------------------------------------------------------------- */

struct open_faults {
    struct guardian_record records[OPEN_MAX];
    size_t count;
};

struct recovery {
    const struct method_call *call;
    const char *run; /* NULL: of all runs */
    bool give_up;    /* an undo that has failed before, and fails again */
    struct guardian_connection *guardian;
    struct open_faults before;
};

static enum status list_open(const struct recovery *recovery, struct open_faults *ret_open,
                             struct error *err)
{
    OWNED_BUFFER struct buffer lines = BUFFER(LINES_MAX);

    ret_open->count = 0;
    TRY(guardian_ask(recovery->guardian, "list", NULL, recovery->call->deadline_ns, &lines, err));
    for (char *rest = lines.data, *line; (line = strsep(&rest, "\n")) != NULL;) {
        struct guardian_record *record = &ret_open->records[ret_open->count];
        if (ret_open->count < OPEN_MAX && guardian_record_parse(line, record) &&
            (recovery->run == NULL || strcmp(record->run, recovery->run) == 0))
            ret_open->count++;
    }
    return STATUS_OK;
}

static const struct guardian_record *still_open(const struct open_faults *open, const char *uid)
{
    for (size_t i = 0; i < open->count; i++)
        if (strcmp(open->records[i].uid, uid) == 0)
            return &open->records[i];
    return NULL;
}

static enum status recovery_begin(struct recovery *recovery, struct error *err)
{
    const struct method_call *call = recovery->call;

    TRY(guardian_connect(call->state_folder, call->deadline_ns, recovery->guardian, err));
    return list_open(recovery, &recovery->before, err);
}

static bool was_given_up(const struct recovery *recovery, const char *uid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct fault_history history;

    /* Only the journal can tell that its last attempt has succeeded. */
    return fault_history_find(arena, recovery->call->state_folder, uid, &history, NULL) !=
               STATUS_OK ||
           strcmp(history.state, JOURNAL_GIVEN_UP) == 0;
}

/* Undoes all, and says what has become of the faults that were open at the beginning. */
static enum status recovery_end(const struct recovery *recovery, json_t **ret_result,
                                struct error *err)
{
    struct open_faults after;
    char request[128];

    snprintf(request, sizeof request, "%s %.64s", recovery->give_up ? "give-up" : "undo-all",
             recovery->run != NULL ? recovery->run : "*");
    enum status status =
        guardian_ask(recovery->guardian, request, NULL, recovery->call->deadline_ns, NULL, err);
    if (status != STATUS_OK && status != STATUS_FAILED) /* the list shows what has failed */
        return status;
    TRY(list_open(recovery, &after, err));
    json_t *undone = json_array(), *failed = json_array(), *given_up = json_array();
    for (size_t i = 0; i < recovery->before.count; i++) {
        const struct guardian_record *record = &recovery->before.records[i];
        const char *uid = record->uid;
        const struct guardian_record *left = still_open(&after, uid);
        if (left == NULL && recovery->give_up && was_given_up(recovery, uid))
            json_array_append_new(given_up, guardian_record_json(record));
        else if (left == NULL)
            json_array_append_new(undone, json_string(uid));
        else
            json_array_append_new(
                failed, JSON_OF(undo_failure, .uid = uid,
                                .message = left->text[0] != '\0' ? left->text : left->state));
    }
    *ret_result = json_pack("{s:o, s:o}", "undone", undone, "failed", failed);
    if (recovery->give_up)
        json_object_set(*ret_result, "given_up", given_up);
    json_decref(given_up);
    return STATUS_OK;
}

/* An injection that is still being prepared has no record that the undo would find. */
static void call_off_injections(const struct method_call *call)
{
    const struct recover_request *request = call->request;

    if (call->session != NULL &&
        (request->run == NULL || strcmp(request->run, call->session->run) == 0))
        jobs_call_off(call->agent, "fault.inject", NULL);
}

static enum status recover(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct recover_request *request = call->request;
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    struct recovery recovery = {
        .call = call, .run = request->run, .give_up = request->give_up, .guardian = &guardian};

    TRY(recovery_begin(&recovery, err));
    return recovery_end(&recovery, ret_result, err);
}

/* --- the emergency stop ---------------------------------------------------------------------- */

/* The faults are undone also when the file could not be written. */
static enum status node_halt(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct node_halt_request *request = call->request;
    OWNED_JSON json_t *result = NULL;
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    struct recovery recovery = {.call = call, .guardian = &guardian};
    struct error unwritten = {0};
    enum status status = recovery_begin(&recovery, err);
    enum status written =
        halt_write(call->state_folder, request->reason != NULL ? request->reason : "",
                   request->by != NULL ? request->by : "an orchestrator", &unwritten);

    if (status == STATUS_OK)
        status = recovery_end(&recovery, &result, err);
    if (written == STATUS_OK) {
        *ret_result = json_incref(result);
        return status;
    }
    *err = unwritten;
    error_detail(err, status == STATUS_OK ? "the active faults were undone"
                                          : "the active faults could not be undone either");
    return written;
}

static enum status node_resume(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    struct halt halt;
    bool halted = halt_read(call->state_folder, &halt);

    TRY(halt_remove(call->state_folder, err));
    *ret_result = json_pack("{s:o?}", "was", halted ? halt_json(&halt) : NULL);
    return STATUS_OK;
}

const struct method owner_methods[] = {
    {.name = "node.permits", .timeout_ms = ASK_MS, .call = node_permits},
    {.name = "recover", .timeout_ms = UNDO_MS, .call = recover, .before = call_off_injections},
    {.name = "node.halt", .timeout_ms = UNDO_MS, .call = node_halt},
    {.name = "node.resume", .timeout_ms = ASK_MS, .call = node_resume},
    {0},
};
