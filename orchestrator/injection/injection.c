/* SPDX-License-Identifier: MIT */
#include "orchestrator/injection/injection.h"

#include <assert.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/scenario/owners.h"

enum { ASK_MS = 5000, INJECT_MS = 60000, BOOT_REPORT_MS = 15000 };
enum { TOGETHER_MS = 150 }; /* to prepare and record on every node before all begin */

static void move(struct injection *injection, enum injection_event event)
{
    injection->state = life_cycle_next(injection->state, event);
    if (injection->changed != NULL)
        injection->changed(injection, event);
}

void injection_fail(struct injection *injection, enum injection_event event,
                    const struct error *error)
{
    injection->error = *error;
    move(injection, event);
}

static void post(struct injection *injection, const char *method, json_t *params,
                 int64_t timeout_ms,
                 void (*done)(void *, enum status, const json_t *, const struct error *))
{
    cluster_post(injection->injector->cluster, injection->agent->name, method, params, timeout_ms,
                 done, injection);
}

struct injection *injection_new(const struct injector *injector, const struct fault *fault,
                                const char *uid, const struct topology_node *node, json_t *params,
                                int64_t hold_ms)
{
    struct injection *injection = arena_alloc(injector->arena, sizeof *injection);
    const struct topology_node *power = topology_first(injector->topology, ROLE_POWER);
    bool by_power = fault != NULL && fault->executor == EXECUTE_POWER && power != NULL;

    *injection = (struct injection){.injector = injector,
                                    .fault = fault,
                                    .uid = uid,
                                    .node = node,
                                    .agent = by_power ? power : node,
                                    .params = json_own(injector->arena, params),
                                    .hold_ms = hold_ms};
    if (by_power)
        json_object_set_new(params, "node", json_string(node->name));
    return injection;
}

struct stay {
    const struct injection *injection;
    enum injection_state state;
};

static bool has_left(void *argument)
{
    const struct stay *stay = argument;

    return stay->injection->state != stay->state;
}

enum status injection_await(const struct injection *injection, enum injection_state state,
                            int64_t deadline_ns, struct error *err)
{
    return cluster_wait(injection->injector->cluster, has_left, &(struct stay){injection, state},
                        deadline_ns, err);
}

/* ---- ask ---- */

static void on_supported(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    struct injection *injection = argument;

    if (status != STATUS_OK)
        injection_fail(injection, ON_QUESTION_ERROR, error);
    else if (fault_check_answer(result, &injection->error) != STATUS_OK)
        move(injection, ON_REFUSAL);
    else
        move(injection, ON_CONSENT);
}

static void on_permitted(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    struct injection *injection = argument;

    if (status != STATUS_OK)
        injection_fail(injection, ON_QUESTION_ERROR, error);
    else if (owners_answer(result, &injection->error) != STATUS_OK)
        move(injection, ON_REFUSAL);
    else
        injection_ask(injection, false);
}

void injection_ask(struct injection *injection, bool policy)
{
    struct cluster *cluster = injection->injector->cluster;
    const struct planned_fault plan = {.fault = injection->fault->name,
                                       .params = {injection->params},
                                       .hold_ms = KNOWN(injection->hold_ms + injection->extra_ms)};

    assert(injection->state == INJECTION_ASKING);
    if (!policy) {
        post(injection,
             REQUEST_OF(fault_supported, .fault = plan.fault, .params = plan.params,
                        .copy_kept = injection->copy_kept, .holds_quorum = injection->holds_quorum),
             ASK_MS, on_supported);
        return;
    }
    /* The node's own policy decides, even if another agent executes the fault. */
    cluster_post(cluster, injection->node->name,
                 REQUEST_OF(node_permits, .run = cluster_run(cluster), .faults = {1, &plan}),
                 ASK_MS, on_permitted, injection);
}

/* ---- inject ---- */

static void on_injected(void *argument, enum status status, const json_t *result,
                        const struct error *error)
{
    struct injection *injection = argument;
    const struct injector *injector = injection->injector;
    const char *agent = injection->agent->name;
    int64_t offset_ns = 0, error_ns = 0;

    if (status == STATUS_OK) {
        injection->result = REPLY_OF(injector->arena, fault_inject, result);
        move(injection, injection->fault->holds ? ON_HOLDING : ON_ONE_SHOT);
    } else if (injection->state == INJECTION_SENT && injection->fault->reboots &&
               !cluster_connected(injector->cluster, agent)) {
        if (cluster_clock(injector->cluster, agent, &offset_ns, &error_ns, NULL) == STATUS_OK)
            injection->lost_ns = clock_boot_ns() + offset_ns;
        boots_begin(injector->boots, injection->node);
        move(injection, ON_NODE_LOST);
    } else {
        injection_fail(injection, ON_INJECT_ERROR, error);
    }
}

int64_t injection_instant_ns(size_t count)
{
    return count > 1 ? deadline_in_ms(TOGETHER_MS) : 0;
}

void injection_send(struct injection *injection, int64_t at_ns, int64_t preparation_ms)
{
    struct cluster *cluster = injection->injector->cluster;
    int64_t offset_ns = 0, error_ns = 0, timeout_ms = INJECT_MS + preparation_ms;
    bool timed = at_ns != 0 && cluster_clock(cluster, injection->agent->name, &offset_ns, &error_ns,
                                             NULL) == STATUS_OK;

    move(injection, ON_SEND);
    post(injection,
         REQUEST_OF(fault_inject, .run = cluster_run(cluster), .uid = injection->uid,
                    .fault = injection->fault->name, .params = {injection->params},
                    .hold_ms = KNOWN(injection->hold_ms + injection->extra_ms),
                    .at_ns = {at_ns + offset_ns, timed}, .copy_kept = injection->copy_kept,
                    .holds_quorum = injection->holds_quorum,
                    .timeout_ms = {timeout_ms, preparation_ms > 0},
                    .stall_ms = {INJECT_MS, injection->fault->reports_progress}),
         timeout_ms, on_injected);
}

/* ---- observe ---- */

static void on_observed(void *argument, enum status status, const json_t *result,
                        const struct error *error)
{
    struct injection *injection = argument;

    if (injection->state != INJECTION_OBSERVING)
        return; /* it may have seen the undo, not the fault */
    injection->observed = REPLY_OF(injection->injector->arena, fault_observe, result);
    if (status != STATUS_OK)
        injection->error = *error;
    move(injection, ON_OBSERVATION);
}

void injection_observe(struct injection *injection, int64_t timeout_ms)
{
    move(injection, ON_OBSERVE);
    post(injection, REQUEST_OF(fault_observe, .uid = injection->uid), timeout_ms, on_observed);
}

/* ---- a fault that reboots its node ---- */

/* The report takes the place of the reply that was lost. */
static void take_boot_report(struct injection *injection, const struct fault_observe_reply *report)
{
    struct fault_inject_reply *result = arena_alloc(injection->injector->arena, sizeof *result);
    struct opt_int begun_ns = values_int(report->record, "begun_ns");

    if (!begun_ns.known) {
        error_set(&injection->error, STATUS_PROTOCOL,
                  "%s: fault.observe: \"record.begun_ns\" is missing", injection->agent->name);
        move(injection, ON_INJECT_ERROR);
        return;
    }
    *result = (struct fault_inject_reply){.record = report->record,
                                          .effect = {report->state, report->text, report->numbers},
                                          .f0_ns = begun_ns.value,
                                          .f1_ns = {injection->lost_ns, injection->lost_ns != 0}};
    injection->result = result;
    move(injection, ON_BOOT_REPORT);
}

static void on_boot_report(void *argument, enum status status, const json_t *result,
                           const struct error *error)
{
    struct injection *injection = argument;

    if (injection->state != INJECTION_REBOOTING || status == STATUS_UNREACHABLE)
        return; /* a node that is away again is asked again when it is back */
    if (status == STATUS_OK)
        take_boot_report(injection, REPLY_OF(injection->injector->arena, fault_observe, result));
    else
        injection_fail(injection, ON_INJECT_ERROR, error);
}

void injection_reconnected(struct injection *injection)
{
    if (injection->state == INJECTION_REBOOTING)
        post(injection, REQUEST_OF(fault_observe, .uid = injection->uid), BOOT_REPORT_MS,
             on_boot_report);
}

void injection_end_reboot(struct injection *injection)
{
    const char *agent = injection->agent->name;
    int64_t wait_ms = cluster_connected(injection->injector->cluster, agent) ? BOOT_REPORT_MS : 0;
    struct error error = {0};
    enum status status =
        injection_await(injection, INJECTION_REBOOTING, deadline_in_ms(wait_ms), &error);

    if (status == STATUS_TIMEOUT)
        error_set(&error, STATUS_TIMEOUT, "%s did not answer after its restart", agent);
    if (injection->state == INJECTION_REBOOTING)
        injection_fail(injection, ON_INJECT_ERROR, &error);
}

/* ---- undo ---- */

static void post_undo(struct injection *injection);

static void on_undone(void *argument, enum status status, const json_t *result,
                      const struct error *error)
{
    struct injection *injection = argument;
    const struct injector *injector = injection->injector;

    if (injection->state != INJECTION_UNDOING)
        return; /* the guardian was faster */
    if (status == STATUS_OK) {
        injection->undo = *REPLY_OF(injector->arena, fault_undo, result);
        move(injection, ON_UNDONE);
    } else if (injection->agent != injection->node && !injector->hurried &&
               boots_delay_undo(injector->boots, injection->node, status, error)) {
        post_undo(injection);
    } else if (status == STATUS_NOT_FOUND && injection->result == NULL) {
        injection_fail(injection, ON_NO_RECORD, error);
    } else {
        injection_fail(injection, ON_UNDO_ERROR, error);
    }
}

static void post_undo(struct injection *injection)
{
    post(injection,
         REQUEST_OF(fault_undo, .run = cluster_run(injection->injector->cluster),
                    .uid = injection->uid),
         UNDO_MS, on_undone);
}

void injection_undo(struct injection *injection)
{
    if (!life_cycle_allows(injection->state, ON_UNDO))
        return;
    /* The boot-time of a node that is powered on counts from the first request. */
    if (injection->agent != injection->node && injection->state != INJECTION_UNDO_FAILED)
        boots_begin(injection->injector->boots, injection->node);
    move(injection, ON_UNDO);
    post_undo(injection);
}

void injection_notified(struct injection *injection, const struct fault_undone_reply *undone)
{
    struct arena *arena = injection->injector->arena;

    if (strcmp(undone->uid, injection->uid) != 0 || !injection->fault->holds ||
        !life_cycle_allows(injection->state, ON_UNDONE))
        return;
    injection->undo = (struct fault_undo_reply){.state = arena_strdup(arena, undone->state),
                                                .text = "undone by the guardian",
                                                .by = arena_strdup(arena, undone->by),
                                                .undone_ns = undone->at_ns};
    move(injection, ON_UNDONE);
}

/* A host that its watchdog has reset takes a whole boot to answer again. */
static enum status retry_after_boot(struct injection *injection, struct error *err)
{
    const struct injector *injector = injection->injector;

    if (injector->awaits_boot != NULL)
        injector->awaits_boot(injector->argument, injection->agent, true);
    enum status status = boots_await(injector->boots, injection->agent, err);
    if (injector->awaits_boot != NULL)
        injector->awaits_boot(injector->argument, injection->agent, false);
    if (injection->state == INJECTION_UNDO_FAILED) {
        TRY(status);
        move(injection, ON_RETRY);
        post_undo(injection);
    }
    return injection_await(injection, INJECTION_UNDOING, INT64_MAX, err);
}

enum status injection_await_undo(struct injection *injection, struct error *err)
{
    if (!life_cycle_may_be_active(injection->state))
        return STATUS_OK;
    TRY(injection_await(injection, INJECTION_UNDOING, INT64_MAX, err));
    if (injection->state == INJECTION_UNDO_FAILED && injection->error.code == STATUS_UNREACHABLE)
        TRY(retry_after_boot(injection, err));
    if (!life_cycle_may_be_active(injection->state))
        return STATUS_OK;
    assert(injection->error.code != STATUS_OK);
    *err = injection->error;
    if (err->code == STATUS_FAILED && injection->injector->topology->url == NULL) {
        error_hint(err, HINT_GIVE_UP);
        hint_add_topology(err, injection->injector->topology->file);
    }
    return err->code;
}

enum status injection_undo_until(struct injection *injection, int64_t deadline_ns,
                                 struct error *err)
{
    enum { AGAIN_MS = 1000 };
    struct error interrupted = {0};
    enum status status;

    do {
        injection_undo(injection);
        status = injection_await_undo(injection, err);
    } while (status != STATUS_OK && !deadline_passed(deadline_ns) &&
             cluster_pause(injection->injector->cluster, AGAIN_MS, &interrupted) == STATUS_OK);
    return status;
}
