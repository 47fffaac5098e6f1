/* SPDX-License-Identifier: MIT */
/*
 * One fault on one node, from the question whether the node can do it to its undo:
 *
 *     fault.supported -> exposure -> fault.inject -> witnesses -> fault.injected
 *         ... for: ... -> fault.observed -> fault.undo -> fault.undone
 *
 * Everything but injections_undo_all() runs in callbacks of the loop.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/step_outlook.h"
#include "topologies/cluster/together.h"

enum { SUPPORTED_MS = 5000, INJECT_MS = 60000, WITNESS_MS = 5000, IN_FLIGHT_MS = 15000 };
enum { OBSERVE_MS = 15000 };

/* ---- the end of one ---- */

static void finish(struct injection *injection)
{
    struct step_run *run = injection->run;

    if (injection->over)
        return;
    injection->over = true;
    if (--run->open == 0 && run->state == STEP_RUNNING)
        step_ended(run);
}

json_t *injection_json(const struct injection *injection)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "uid", injection->uid, "step",
                     injection->run->step->name, "fault", injection->run->step->fault->name, "node",
                     injection->node->name);
}

static void skip(struct injection *injection, const char *reason)
{
    step_skip(injection->run, injection->node->name, reason);
    injection->journaled = true;
    finish(injection);
}

static void journal_failed(struct injection *injection, const struct error *error)
{
    json_t *event = injection_json(injection);

    json_object_set_new(event, "error", json_from_error(error));
    journal_event(injection->run->engine->journal, EVENT_fault_failed, event);
    injection->journaled = injection->failed = true;
}

/* ---- heartbeats ---- */

static void journal_heartbeats(struct injection *injection)
{
    json_t *event = injection_json(injection);

    injection->heard = true;
    json_object_set_new(event, "answered", json_integer(injection->heartbeats));
    json_object_set_new(event, "slowest_ns", json_integer(injection->slowest_ns));
    json_object_set_new(event, "guardian_slowest_ns", json_integer(injection->guardian_slowest_ns));
    json_object_set_new(event, "bound_ns", json_integer(CLUSTER_SILENCE_MS * NS_PER_MS));
    journal_event(injection->run->engine->journal, EVENT_fault_heartbeats, event);
}

void injection_heartbeat(struct engine *engine, const struct topology_node *node, int64_t took_ns,
                         int64_t guardian_ns)
{
    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        if (injection->agent != node || !injection->sent || injection->heard)
            continue;
        injection->heartbeats++;
        if (took_ns > injection->slowest_ns)
            injection->slowest_ns = took_ns;
        if (guardian_ns > injection->guardian_slowest_ns)
            injection->guardian_slowest_ns = guardian_ns;
        if (injection->result != NULL && !injection->run->step->fault->holds)
            journal_heartbeats(injection);
    }
}

/* ---- undo ---- */

static void journal_undone(struct injection *injection, const char *clock, int64_t undone_ns,
                           const char *by, const char *state, const char *text)
{
    struct engine *engine = injection->run->engine;

    injection->undone = true;
    looks_undone(injection, by);
    archive_traffic_judge(injection);
    if (!injection->heard)
        journal_heartbeats(injection);
    journal_event(engine->journal, EVENT_fault_undone,
                  json_pack("{s:s, s:s, s:s, s:s, s:s, s:I, s:s, s:s, s:s}", "uid", injection->uid,
                            "step", injection->run->step->name, "fault",
                            injection->run->step->fault->name, "node", injection->node->name,
                            "clock", clock, "undone_ns", (json_int_t) undone_ns, "by", by, "state",
                            state, "text", text));
}

static void take_undo(struct injection *injection, const json_t *result)
{
    journal_undone(injection, injection->agent->name, json_number(result, "undone_ns", 0),
                   json_text(result, "by", "agent"), json_text(result, "state", "unknown"),
                   json_text(result, "text", ""));
}

/* An injection that failed before its record was durable has changed nothing. */
static bool never_recorded(const struct injection *injection, enum status status)
{
    return status == STATUS_NOT_FOUND && injection->result == NULL;
}

static bool is_by_power(const struct injection *injection)
{
    return injection->agent != injection->node;
}

static bool still_boots(const struct injection *injection, enum status status,
                        const struct error *error)
{
    return is_by_power(injection) && !engine_hurried(injection->run->engine) &&
           boots_delay_undo(engine_boots(injection->run->engine), injection->node, status, error);
}

/* Its boot-time counts from the first request. */
static void begin_undo(struct injection *injection)
{
    struct engine *engine = injection->run->engine;

    journal_event(engine->journal, EVENT_fault_undo, injection_json(injection));
    if (is_by_power(injection) && !injection->powered_on)
        boots_begin(engine_boots(engine), injection->node);
    injection->powered_on = true;
}

static void post_undo(struct injection *injection);

static void on_undone(void *argument, enum status status, const json_t *result,
                      const struct error *error)
{
    struct injection *injection = argument;

    if (!injection->undone && injection->run->state == STEP_RUNNING &&
        still_boots(injection, status, error)) {
        post_undo(injection);
        return;
    }
    injection->undoing = false;
    injection->undone = injection->undone || never_recorded(injection, status);
    if (injection->undone) {
        finish(injection);
        return;
    }
    if (status == STATUS_OK)
        take_undo(injection, result);
    else /* the lease ends it, and the recovery asks again */
        journal_note(injection->run->engine->journal, "could not undo %s on %s: %s", injection->uid,
                     injection->node->name, error->message);
    finish(injection);
}

static json_t *undo_params(const struct injection *injection)
{
    return json_pack("{s:s, s:s}", "run", injection->run->engine->run, "uid", injection->uid);
}

static void post_undo(struct injection *injection)
{
    cluster_post(injection->run->engine->cluster, injection->agent->name, "fault.undo",
                 undo_params(injection), UNDO_MS, on_undone, injection);
}

void injection_undo(struct injection *injection)
{
    struct engine *engine = injection->run->engine;

    if (!injection->sent || injection->undone || injection->undoing)
        return;
    injection->undoing = true;
    loop_remove(cluster_loop(engine->cluster), injection->timer);
    injection->timer = 0;
    begin_undo(injection);
    post_undo(injection);
}

void injection_notified(struct engine *engine, const struct topology_node *node,
                        const json_t *params)
{
    const char *uid = json_text(params, "uid", "");

    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        if (strcmp(injection->uid, uid) != 0 || injection->undone || injection->agent != node)
            continue;
        if (injection->run->step->fault->holds)
            journal_undone(injection, node->name, json_number(params, "at_ns", 0),
                           json_text(params, "by", "lease"), json_text(params, "state", "unknown"),
                           "undone by the guardian");
        finish(injection);
    }
}

/* ---- injected ---- */

static void journal_injected(struct injection *injection)
{
    const struct step *step = injection->run->step;
    const json_t *result = injection->result;
    json_t *event = injection_json(injection);

    if (injection->journaled || result == NULL) {
        json_decref(event);
        return;
    }
    injection->journaled = true;
    json_object_set_new(event, "clock", json_string(injection->agent->name));
    json_object_set(event, "params", injection->params);
    json_object_set(event, "record", json_object_get(result, "record"));
    json_object_set(event, "f0_ns", json_object_get(result, "f0_ns"));
    json_object_set(event, "onset_ns", json_object_get(result, "onset_ns"));
    json_object_set(event, "f1_ns", json_object_get(result, "f1_ns"));
    json_object_set(event, "silenced_ns", json_object_get(result, "silenced_ns"));
    json_object_set(event, "effect", json_object_get(result, "effect"));
    json_object_set(event, "witness", injection->witness);
    json_object_set_new(event, "holds", json_boolean(step->fault->holds));
    json_object_set_new(event, "hold_ms", json_integer(step->hold_ms));
    journal_event(injection->run->engine->journal, EVENT_fault_injected, event);
}

static void witnessed(struct injection *injection)
{
    journal_injected(injection);
    if (!injection->run->step->fault->holds)
        finish(injection);
}

struct testimony {
    struct injection *injection;
    const char *node;
};

static void on_testimony(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    struct testimony *testimony = argument;
    struct injection *injection = testimony->injection;
    const char *state = status == STATUS_OK ? json_text(result, "state", "unknown") : "unknown";
    const char *text = status == STATUS_OK ? json_text(result, "text", "") : error->message;

    json_array_append_new(injection->witness, json_pack("{s:s, s:s, s:s}", "node", testimony->node,
                                                        "state", state, "text", text));
    if (--injection->witnesses_open == 0)
        witnessed(injection);
}

static void ask_witness(struct injection *injection, const struct topology_node *node)
{
    struct engine *engine = injection->run->engine;
    struct testimony *testimony = arena_alloc(engine->arena, sizeof *testimony);
    json_t *params =
        json_pack("{s:s, s:s, s:O}", "fault", injection->run->step->fault->name, "uid",
                  injection->uid, "record", json_object_get(injection->result, "record"));

    *testimony = (struct testimony){.injection = injection, .node = node->name};
    cluster_post(engine->cluster, node->name, "fault.witness", params, WITNESS_MS, on_testimony,
                 testimony);
}

/* Is the node free of this step's faults, and there to be asked? */
static bool can_witness(const struct injection *injection, const struct topology_node *node)
{
    const struct engine *engine = injection->run->engine;

    if (node == injection->node || !cluster_connected(engine->cluster, node->name))
        return false;
    for (const struct injection *other = engine->injections; other != NULL; other = other->next)
        if (other->node == node && other->sent && !other->undone)
            return false;
    return true;
}

/* A client node, which is where it matters, and one other database node. */
static void call_witnesses(struct injection *injection)
{
    static const enum topology_role roles[] = {ROLE_CLIENT, ROLE_DATABASE};
    const struct topology *topology = injection->run->engine->topology;
    const struct topology_node *chosen[2] = {NULL, NULL};
    size_t count = 0;

    for (size_t r = 0; injection->run->step->fault->witness != NULL && r < 2; r++) {
        for (size_t i = 0; i < topology->node_count && count == r; i++) {
            const struct topology_node *node = &topology->nodes[i];

            if ((node->roles & (unsigned) roles[r]) != 0 && node != chosen[0] &&
                can_witness(injection, node))
                chosen[count++] = node;
        }
    }
    if (injection->run->unused != NULL)
        json_array_append_new(injection->witness,
                              json_pack("{s:s, s:s, s:s}", "node", injection->node->name, "state",
                                        "absent", "text", injection->run->unused));
    injection->witnesses_open = count;
    for (size_t i = 0; i < count; i++)
        ask_witness(injection, chosen[i]);
    if (count == 0)
        witnessed(injection);
}

/* ---- a node that restarts ---- */

/*
 * The answer went with the node: its next boot knows what happened. The step is over, since
 * somebody may keep the node off until the recovery.
 */
static bool await_boot(struct injection *injection)
{
    struct cluster *cluster = injection->run->engine->cluster;
    int64_t offset_ns = 0, error_ns = 0;

    if (!injection->run->step->fault->reboots ||
        cluster_connected(cluster, injection->agent->name) ||
        cluster_clock(cluster, injection->agent->name, &offset_ns, &error_ns, NULL) != STATUS_OK)
        return false;
    injection->booting = true;
    boots_begin(engine_boots(injection->run->engine), injection->node);
    injection->gone_ns = clock_boot_ns() + offset_ns;
    finish(injection);
    return true;
}

static void on_booted(void *argument, enum status status, const json_t *result,
                      const struct error *error)
{
    struct injection *injection = argument;
    const json_t *record = json_object_get(result, "record");

    if (!injection->booting)
        return;
    if (status == STATUS_UNREACHABLE)
        return; /* asked again when it is back */
    injection->booting = false;
    if (status != STATUS_OK) {
        journal_failed(injection, error);
        return;
    }
    injection->result = json_pack(
        "{s:O, s:I, s:I, s:{s:O, s:O, s:O}}", "record", record, "f0_ns",
        (json_int_t) json_number(record, "begun_ns", injection->gone_ns), "f1_ns",
        (json_int_t) injection->gone_ns, "effect", "state", json_object_get(result, "state"),
        "text", json_object_get(result, "text"), "numbers", json_object_get(result, "numbers"));
    call_witnesses(injection);
}

void injections_connected(struct engine *engine, const struct topology_node *node)
{
    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        if (injection->agent != node)
            continue;
        injection->reconnected = injection->sent;
        if (injection->booting)
            cluster_post(engine->cluster, node->name, "fault.observe",
                         json_pack("{s:s}", "uid", injection->uid), OBSERVE_MS, on_booted,
                         injection);
    }
}

static bool booted_have_answered(void *argument)
{
    const struct engine *engine = argument;

    for (const struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next)
        if (injection->booting && cluster_connected(engine->cluster, injection->agent->name))
            return false;
    return true;
}

void injections_end_boots(struct engine *engine)
{
    struct error error = {0};

    if (cluster_wait(engine->cluster, booted_have_answered, engine, deadline_in_ms(OBSERVE_MS),
                     &error) != STATUS_OK)
        journal_note(engine->journal, "a restarted node does not answer: %s", error.message);
    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        journal_injected(injection); /* if its witnesses have not answered yet */
        if (!injection->booting)
            continue;
        injection->booting = false;
        error_set(&error, STATUS_TIMEOUT, "%s did not answer after its restart",
                  injection->agent->name);
        journal_failed(injection, &error);
    }
}

static void on_injected(void *argument, enum status status, const json_t *result,
                        const struct error *error)
{
    struct injection *injection = argument;

    if (status != STATUS_OK && await_boot(injection))
        return;
    if (status != STATUS_OK) { /* it may have begun: nothing of it may stay */
        journal_failed(injection, error);
        injection_undo(injection);
        if (!injection->undoing)
            finish(injection);
        return;
    }
    injection->result = json_incref((json_t *) (uintptr_t) result);
    if (injection->run->effective_ns == 0) {
        injection->run->effective_ns = clock_boot_ns();
        steps_advance(injection->run->engine);
    }
    if (injection->run->step->fault->holds)
        looks_hold(injection);
    call_witnesses(injection);
}

/* ---- before ---- */

void step_journal_exposure(struct engine *engine, const char *uid, json_t *standbys)
{
    journal_event(engine->journal, EVENT_exposure,
                  json_pack("{s:s, s:I, s:f, s:o}", "uid", uid, "acked_last_second",
                            (json_int_t) load_acked_last_second(engine), "rate", load_rate(engine),
                            "standbys", standbys));
}

/* What is about to be done, for whoever reads the journal of a run that died. */
static void journal_inject(struct injection *injection)
{
    json_t *event = injection_json(injection);

    json_object_set(event, "params", injection->params);
    json_object_set_new(event, "hold_ms", json_integer(injection->run->step->hold_ms));
    journal_event(injection->run->engine->journal, EVENT_fault_inject, event);
}

static void send_inject(struct injection *injection, int64_t at_ns)
{
    const struct step_run *run = injection->run;
    struct engine *engine = run->engine;
    json_t *params = json_pack("{s:s, s:s, s:s, s:O, s:I}", "run", engine->run, "uid",
                               injection->uid, "fault", run->step->fault->name, "params",
                               injection->params, "hold_ms", (json_int_t) run->step->hold_ms);

    int64_t timeout_ms =
        INJECT_MS + outlook_on(run->step, engine->topology, injection->node)->preparation_ms;

    if (timeout_ms > INJECT_MS)
        json_object_set_new(params, "timeout_ms", json_integer(timeout_ms));
    together_begin(engine->cluster, injection->agent->name, at_ns, params);
    injection->sent = true;
    units_hit(engine, injection->node);
    if (strcmp(run->step->expect_failover, "yes") == 0)
        load_expect_move(engine, &run->writer);
    cluster_post(engine->cluster, injection->agent->name, "fault.inject", params, timeout_ms,
                 on_injected, injection);
}

/* No fault whose event could not be made durable: a run must be able to say what it did. */
static void on_durable(void *argument, const struct error *error)
{
    struct step_run *run = argument;
    struct engine *engine = run->engine;

    if (run->state != STEP_RUNNING)
        return; /* wound up meanwhile */
    if (error != NULL)
        engine_fail(engine, error);
    int64_t at_ns = together_ns(run->open);
    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        if (injection->run != run || !injection->able || injection->sent)
            continue;
        if (error == NULL) {
            send_inject(injection, at_ns);
            continue;
        }
        journal_failed(injection, error);
        finish(injection);
    }
}

/* Every node of the step has answered: all of them at once, after one wait for the disk. */
void step_asked(struct step_run *run)
{
    struct engine *engine = run->engine;
    bool any = false;

    if (--run->asking > 0)
        return;
    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        if (injection->run != run || !injection->able)
            continue;
        any = true;
        step_journal_exposure(engine, injection->uid, json_incref(injection->standbys));
        journal_inject(injection);
    }
    if (any)
        journal_sync(engine->journal, cluster_loop(engine->cluster), on_durable, run);
}

static void on_supported(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    struct injection *injection = argument;
    struct step_run *run = injection->run;

    if (run->state != STEP_RUNNING)
        return; /* wound up meanwhile */
    if (status != STATUS_OK) {
        journal_failed(injection, error);
        finish(injection);
        step_asked(run);
        return;
    }
    struct error refusal = {0};
    if (fault_check_answer(run->step->fault, result, &refusal) != STATUS_OK) {
        skip(injection, refusal.message);
        step_asked(run);
        return;
    }
    injection->able = true;
    step_asked(run);
}

json_t *step_standbys_json(const struct ha_state *state)
{
    json_t *standbys = json_array();

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        int64_t gap = survey_gap_bytes(state, member);

        if (member->primary)
            continue;
        json_array_append_new(standbys,
                              json_pack("{s:s, s:o}", "node", member->node->name, "gap_bytes",
                                        gap >= 0 ? json_integer(gap) : json_null()));
    }
    return standbys;
}

static void ask_supported(struct injection *injection)
{
    cluster_post(injection->run->engine->cluster, injection->agent->name, "fault.supported",
                 json_pack("{s:s, s:O}", "fault", injection->run->step->fault->name, "params",
                           injection->params),
                 SUPPORTED_MS, on_supported, injection);
}

static void on_permitted(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    struct injection *injection = argument;
    struct error refusal = {0};

    if (injection->run->state != STEP_RUNNING)
        return; /* wound up meanwhile */
    if (status != STATUS_OK) {
        journal_failed(injection, error);
        finish(injection);
    } else if (owners_answer(result, &refusal) != STATUS_OK) {
        skip(injection, refusal.message);
    } else {
        ask_supported(injection);
        return;
    }
    step_asked(injection->run);
}

/* Another agent will carry it out, but the node belongs to its owner. */
static void ask_permission(struct injection *injection)
{
    const struct engine *engine = injection->run->engine;

    cluster_post(engine->cluster, injection->node->name, "node.permits",
                 json_pack("{s:s, s:[{s:s, s:O, s:I}]}", "run", engine->run, "faults", "fault",
                           injection->run->step->fault->name, "params", injection->params,
                           "hold_ms", (json_int_t) injection->run->step->hold_ms),
                 SUPPORTED_MS, on_permitted, injection);
}

void injection_start(struct step_run *run, const struct topology_node *node, json_t *params,
                     const struct ha_state *state)
{
    struct engine *engine = run->engine;
    struct injection *injection = arena_alloc(engine->arena, sizeof *injection);
    bool power = run->step->fault->executor == EXECUTE_POWER;
    size_t number = 1;

    for (const struct injection *other = engine->injections; other != NULL; other = other->next)
        number++;
    injection->run = run;
    injection->node = node;
    injection->agent = power ? topology_first(engine->topology, ROLE_POWER) : node;
    injection->params = params;
    injection->witness = json_array();
    injection->uid =
        arena_printf(engine->arena, "%s-s%zu-%zu", engine->prefix, run->index + 1, number);
    injection->next = engine->injections;
    engine->injections = injection;
    if (power)
        json_object_set_new(params, "node", json_string(node->name));
    if (power && !topology_has_power(engine->topology)) {
        skip(injection, "the topology has no power driver");
        step_asked(run);
        return;
    }
    /* the look at the cluster is gone when the answer comes: keep what the exposure needs */
    injection->standbys = step_standbys_json(state);
    looks_before(injection);
    if (power)
        ask_permission(injection);
    else
        ask_supported(injection);
}

/* ---- at the end of a run ---- */

static bool must_undo(const struct injection *injection)
{
    return injection->sent && !injection->undone && !injection->booting &&
           (injection->run->step->fault->holds || injection->result == NULL);
}

/* A host that its watchdog has reset takes a whole boot to answer again. */
static enum status call_undo(struct engine *engine, const struct injection *injection,
                             json_t **ret_result, struct error *err)
{
    enum status status = STATUS_OK;

    if (!cluster_connected(engine->cluster, injection->agent->name)) {
        engine->recovery.booted = true;
        engine_leavable(engine, true);
        status = boots_await(engine_boots(engine), injection->agent, err);
        engine_leavable(engine, false);
    }
    if (status != STATUS_OK)
        return status;
    return cluster_call(engine->cluster, injection->agent->name, "fault.undo",
                        undo_params(injection), UNDO_MS, ret_result, err);
}

static enum status undo_one(struct engine *engine, struct injection *injection, struct error *err)
{
    bool connected = cluster_connected(engine->cluster, injection->agent->name);
    json_t *result = NULL;

    begin_undo(injection);
    enum status status = call_undo(engine, injection, &result, err);

    /* a reset closes no connection: its loss may show only now */
    if (status == STATUS_UNREACHABLE && connected)
        status = call_undo(engine, injection, &result, err);
    while (!injection->undone && still_boots(injection, status, err))
        status = call_undo(engine, injection, &result, err);
    if (never_recorded(injection, status)) {
        injection->undone = true;
        return STATUS_OK;
    }
    if (status == STATUS_OK && !injection->undone && injection->run->step->fault->holds)
        take_undo(injection, result);
    json_decref(result);
    injection->undone = injection->undone || status == STATUS_OK;
    return status;
}

/* An injection whose answer is not there yet may still begin; its undo must come after. */
static bool none_in_flight(void *argument)
{
    const struct engine *engine = argument;

    for (const struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next)
        if (injection->sent && injection->result == NULL && !injection->journaled &&
            !injection->booting)
            return false;
    return true;
}

/* Announced, but the run ended while it waited for the disk. */
static void journal_unsent(struct injection *injection)
{
    struct error error = {0};

    if (!injection->able || injection->sent || injection->journaled)
        return;
    error_set(&error, STATUS_ABORTED, "the run ended before the request was sent");
    journal_failed(injection, &error);
}

enum status injections_undo_all(struct engine *engine, struct error *err)
{
    enum status status = STATUS_OK;
    struct error error = {0};

    if (cluster_wait(engine->cluster, none_in_flight, engine, deadline_in_ms(IN_FLIGHT_MS),
                     &error) != STATUS_OK)
        journal_note(engine->journal, "no answer to an injection request: %s", error.message);
    for (struct injection *injection = engine->injections; injection != NULL;
         injection = injection->next) {
        loop_remove(cluster_loop(engine->cluster), injection->timer);
        injection->timer = 0;
        journal_unsent(injection);
        journal_injected(injection);
        if (!must_undo(injection) || undo_one(engine, injection, &error) == STATUS_OK)
            continue;
        journal_note(engine->journal, "could not undo %s on %s: %s", injection->uid,
                     injection->node->name, error.message);
        if (status == STATUS_OK && err != NULL)
            *err = error;
        status = error.code;
    }
    return status;
}
