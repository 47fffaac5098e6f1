/* SPDX-License-Identifier: MIT */
/*
 * The faults of a step, one on each of its nodes: when they are sent and undone, and what the
 * journal says about them.
 *
 *     all are asked -> exposure -> fault.inject -> witnesses -> fault.injected
 *         ... for: ... -> fault.observed -> fault.undo -> fault.undone
 *
 * Everything but the last three functions runs in callbacks of the loop.
 */
#include <assert.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/last_copy.h"
#include "orchestrator/engine/steps/last_undo.h"
#include "orchestrator/scenario/step_outlook.h"

enum { WITNESS_MS = 5000 };

static void finish(struct injection *injection)
{
    struct step_run *run = injection->run;

    if (injection->over)
        return;
    injection->over = true;
    assert(run->open > 0);
    if (--run->open > 0)
        return;
    if (run->flap != NULL)
        flap_pause(run);
    else if (!run->step->end->repeats)
        step_ended(run);
}

/* ---- the journal ---- */

void injection_journal_undone(struct engine *engine, const struct injection *injection,
                              const char *step, const char *fault)
{
    const struct fault_undo_reply *undo = &injection->undo;

    JOURNAL(engine->journal, fault_undone, .uid = injection->uid, .step = step, .fault = fault,
            .node = injection->node->name, .clock = injection->agent->name,
            .undone_ns = undo->undone_ns, .by = undo->by, .state = undo->state, .text = undo->text);
}

static void journal_failed(const struct injection *injection)
{
    JOURNAL(injection->run->engine->journal, fault_failed, ABOUT(injection),
            .error = journal_error(&injection->error));
}

/* The event is written once, with the replies that the witnesses have given so far. */
static void journal_injected(struct injection *injection)
{
    const struct fault_inject_reply *result = injection->result;

    if (injection->witnesses.items == NULL)
        return;
    JOURNAL(injection->run->engine->journal, fault_injected, ABOUT(injection),
            .clock = injection->agent->name, .params = {injection->params},
            .record = result->record, .f0_ns = result->f0_ns, .onset_ns = result->onset_ns,
            .f1_ns = result->f1_ns, .silenced_ns = result->silenced_ns,
            .effect.state = schema_word(effect_state_words, result->effect.state),
            .effect.text = result->effect.text, .effect.numbers = result->effect.numbers,
            .witness = {injection->witnesses.count, injection->witnesses.items},
            .holds = injection->fault->holds, .hold_ms = injection->hold_ms);
    injection->witnesses.items = NULL;
}

static void journal_heartbeats(struct injection *injection)
{
    if (injection->heartbeats.journaled)
        return;
    injection->heartbeats.journaled = true;
    JOURNAL(injection->run->engine->journal, fault_heartbeats, ABOUT(injection),
            .answered = injection->heartbeats.answered,
            .slowest_ns = injection->heartbeats.slowest_ns,
            .guardian_slowest_ns = injection->heartbeats.guardian_slowest_ns,
            .bound_ns = CLUSTER_SILENCE_MS * NS_PER_MS);
}

/* ---- what the agents say by themselves ---- */

void injections_heartbeat(void *argument, const struct topology_node *node, int64_t took_ns,
                          int64_t guardian_ns)
{
    struct engine *engine = argument;

    EACH_INJECTION (each, engine) {
        if (each->agent != node || !life_cycle_was_sent(each->state))
            continue;
        each->heartbeats.answered++;
        each->heartbeats.slowest_ns = MAX(each->heartbeats.slowest_ns, took_ns);
        each->heartbeats.guardian_slowest_ns =
            MAX(each->heartbeats.guardian_slowest_ns, guardian_ns);
        if (each->result != NULL && !each->fault->holds)
            journal_heartbeats(each);
    }
}

void injections_notified(struct engine *engine, const struct topology_node *node,
                         const struct fault_undone_reply *undone)
{
    EACH_INJECTION (injection, engine)
        if (injection->agent == node)
            injection_notified(injection, undone);
}

void injections_connected(struct engine *engine, const struct topology_node *node)
{
    EACH_INJECTION (injection, engine) {
        if (injection->agent != node)
            continue;
        injection->reconnected = life_cycle_was_sent(injection->state);
        injection_reconnected(injection);
    }
}

/* ---- witnesses ---- */

struct testimony {
    struct injection *injection;
    const char *node;
};

static void add_testimony(struct injection *injection, const char *node, enum effect_state state,
                          const char *text)
{
    struct arena *arena = injection->injector->arena;

    injection->refuted |= state == STATE_ABSENT;
    if (injection->witnesses.items != NULL)
        LIST_ADD(arena, injection->witnesses, .node = node, .state = state,
                 .text = arena_strdup(arena, text));
}

static void witnessed(struct injection *injection)
{
    journal_injected(injection);
    if (!injection->fault->holds)
        finish(injection);
}

static void on_testimony(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault_witness_reply *seen = REPLY_OF(arena, fault_witness, result);
    struct testimony *testimony = argument;

    if (status == STATUS_OK)
        add_testimony(testimony->injection, testimony->node,
                      schema_word(effect_state_words, seen->state), seen->text);
    else
        add_testimony(testimony->injection, testimony->node, STATE_UNKNOWN, error->message);
    if (--testimony->injection->witnesses_open == 0)
        witnessed(testimony->injection);
}

static void ask_witness(struct injection *injection, const struct topology_node *node)
{
    struct engine *engine = injection->run->engine;
    struct testimony *testimony = arena_alloc(engine->arena, sizeof *testimony);

    *testimony = (struct testimony){.injection = injection, .node = node->name};
    cluster_post(engine->cluster, node->name,
                 REQUEST_OF(fault_witness, .fault = injection->fault->name, .uid = injection->uid,
                            .record = injection->result->record),
                 WITNESS_MS, on_testimony, testimony);
}

/* Is the node connected, and free of the run's faults? */
static bool can_witness(const struct injection *injection, const struct topology_node *node)
{
    const struct engine *engine = injection->run->engine;

    if (node == injection->node || !cluster_connected(engine->cluster, node->name))
        return false;
    EACH_INJECTION (other, engine)
        if (other->node == node &&
            (life_cycle_may_be_active(other->state) || other->state == INJECTION_HAPPENED))
            return false;
    return true;
}

/* A client node, which is where it matters, and one other database node. */
static void call_witnesses(struct injection *injection)
{
    static const enum topology_role roles[] = {ROLE_CLIENT, ROLE_DATABASE};
    const struct engine *engine = injection->run->engine;
    const struct topology_node *chosen[2] = {NULL, NULL};
    size_t count = 0;

    for (size_t r = 0; injection->fault->witness != NULL && r < 2; r++) {
        for (size_t i = 0; i < engine->topology->node_count && count == r; i++) {
            const struct topology_node *node = &engine->topology->nodes[i];

            if ((node->roles & (unsigned) roles[r]) != 0 && node != chosen[0] &&
                can_witness(injection, node))
                chosen[count++] = node;
        }
    }
    injection->witnesses.count = 0;
    injection->witnesses.items = schema_no_items;
    if (injection->run->unused != NULL)
        add_testimony(injection, injection->node->name, STATE_ABSENT, injection->run->unused);
    injection->witnesses_open = count;
    for (size_t i = 0; i < count; i++)
        ask_witness(injection, chosen[i]);
    if (count == 0)
        witnessed(injection);
}

/* ---- before the faults are sent ---- */

static void journal_exposure(struct engine *engine, const char *uid, struct standby_lags lags)
{
    JOURNAL(engine->journal, exposure, .uid = uid,
            .acked_last_second = load_acked_last_second(engine), .rate = load_rate(engine),
            .standbys = {lags.count, lags.items});
}

void step_journal_exposure(struct engine *engine, const char *uid, const struct ha_state *state)
{
    struct standby_lags lags = {0};

    survey_lags(engine->arena, state, &lags);
    journal_exposure(engine, uid, lags);
}

/* No fault is sent before its event is durable: a run that dies must be able to say what it did. */
static void on_durable(void *argument, const struct error *error)
{
    struct step_run *run = argument;
    struct engine *engine = run->engine;
    int64_t at_ns = injection_instant_ns(run->open);

    if (run->state != STEP_RUNNING || engine_aborted(engine))
        return; /* wound up meanwhile */
    if (error != NULL)
        engine_fail(engine, error);
    EACH_INJECTION (injection, engine) {
        if (injection->run != run || injection->state != INJECTION_READY)
            continue;
        if (error != NULL)
            injection_fail(injection, ON_CANCEL, error);
        else if (injection->deferred)
            finish(injection);
        else
            injection_send(
                injection, at_ns,
                outlook_on(run->step, engine->topology, injection->node)->preparation_ms);
    }
}

/* When every node of the step has answered, all faults go out after one wait for the disk. */
void step_asked(struct step_run *run)
{
    struct engine *engine = run->engine;
    bool any = false;

    assert(run->asking > 0);
    if (--run->asking > 0 || last_copy_stop(run))
        return;
    EACH_INJECTION (injection, engine) {
        if (injection->run != run || injection->state != INJECTION_READY)
            continue;
        any = true;
        journal_exposure(engine, injection->uid, injection->lags);
        if (!injection->deferred)
            JOURNAL(engine->journal, fault_inject, ABOUT(injection), .params = {injection->params},
                    .hold_ms = injection->hold_ms);
    }
    if (any)
        journal_sync(engine->journal, cluster_loop(engine->cluster), on_durable, run);
}

static void take_answer(struct injection *injection)
{
    if (injection->run->state != STEP_RUNNING)
        return; /* wound up meanwhile */
    if (injection->state == INJECTION_SKIPPED)
        step_skip(injection->run, injection->node->name,
                  error_with_hint(injection->run->engine->arena, &injection->error));
    if (injection->state == INJECTION_NOT_SENT)
        journal_failed(injection);
    if (injection->state != INJECTION_READY)
        finish(injection);
    step_asked(injection->run);
}

/* ---- what a step does on each event ---- */

static void on_changed(struct injection *injection, enum injection_event event)
{
    struct step_run *run = injection->run;
    struct engine *engine = run->engine;

    engine->method.changed_ns = clock_boot_ns();
    switch (event) {
    case ON_CONSENT:
    case ON_REFUSAL:
    case ON_QUESTION_ERROR:
        take_answer(injection);
        break;
    case ON_CANCEL:
        journal_failed(injection);
        finish(injection);
        break;
    case ON_SEND:
        units_hit(engine, injection->node);
        if (run->step->expect.failover == FAILOVER_YES)
            load_expect_move(engine, &run->writer);
        break;
    case ON_HOLDING:
    case ON_ONE_SHOT:
        if (run->effective_ns == 0) {
            run->effective_ns = clock_boot_ns();
            steps_advance(engine);
        }
        if (injection->state == INJECTION_ACTIVE)
            hold_begin(injection);
        call_witnesses(injection);
        break;
    case ON_BOOT_REPORT: /* the reboot has taken the reply with it */
        if (run->effective_ns == 0)
            run->effective_ns = run->started_ns;
        call_witnesses(injection);
        break;
    case ON_INJECT_ERROR:
        if (run->ramp != NULL)
            ramp_note_failure(run, &injection->error);
        journal_failed(injection);
        if (injection->state == INJECTION_UNCERTAIN)
            injection_undo(injection);
        break;
    case ON_OBSERVATION:
        hold_observed(injection);
        break;
    case ON_UNDO:
        loop_remove(cluster_loop(engine->cluster), injection->timer);
        JOURNAL(engine->journal, fault_undo, ABOUT(injection));
        break;
    case ON_UNDONE:
        hold_undone(injection);
        archive_traffic_evaluate(injection);
        journal_heartbeats(injection);
        injection_journal_undone(engine, injection, run->step->name, injection->fault->name);
        finish(injection);
        break;
    case ON_UNDO_ERROR:
        if (run->state == STEP_RUNNING) /* the lease ends it, and the recovery asks again */
            journal_note(engine->journal, "could not undo %s on %s: %s", injection->uid,
                         injection->node->name, injection->error.message);
        finish(injection);
        break;
    case ON_NODE_LOST: /* the step does not wait: the node may be kept off until the recovery */
    case ON_NO_RECORD:
        finish(injection);
        break;
    default:
        break;
    }
}

struct injection *injection_start(struct step_run *run, const struct topology_node *node,
                                  json_t *params, int64_t hold_ms, const struct ha_state *state)
{
    struct engine *engine = run->engine;
    bool by_power = run->step->fault->executor == EXECUTE_POWER;
    size_t number = 1;

    EACH_INJECTION (other, engine)
        number++;
    struct injection *injection = injection_new(
        engine_injector(engine), run->step->fault,
        arena_printf(engine->arena, "%s-s%zu-%zu", engine->prefix, run->index + 1, number), node,
        params, hold_ms);
    injection->changed = on_changed;
    injection->run = run;
    injection->deferred = last_copy_is_on(run, node);
    injection->copy_kept = run->last_copy != NULL || last_copy_holder(engine) != NULL;
    injection->holds_quorum = run->holds_quorum;
    if (values_has((struct values){params}, "rollback")) /* the recovery waits for a rebuild */
        json_object_set_new(params, "rollback", json_false());
    injection->extra_ms = run->step->outage_refused ? 0 : run->step->outage_ms;
    survey_lags(engine->arena, state, &injection->lags);
    injection->next = engine->method.injections;
    engine->method.injections = injection;
    if (by_power && !topology_has_power(engine->topology)) {
        injection_fail(injection, ON_REFUSAL,
                       &(struct error){.code = STATUS_UNSUPPORTED,
                                       .message = "the topology has no power driver"});
        return injection;
    }
    hold_observe_before(injection);
    injection_ask(injection, by_power); /* otherwise fault.supported applies the node's policy */
    return injection;
}

/* ---- at the end of a run ---- */

void engine_undo(struct engine *engine, struct injection *injection)
{
    struct error error = {0};

    injection_undo(injection);
    if (injection_await_undo(injection, &error) == STATUS_OK)
        return;
    engine_note_unclean(engine, injection->node->name, "could not undo %s on %s: %s",
                        injection->uid, injection->node->name,
                        error_with_hint(engine->arena, &error));
}

void injections_undo_all(struct engine *engine)
{
    const struct error ended = {.code = STATUS_ABORTED,
                                .message = "the run ended before the request was sent"};
    int64_t deadline_ns = deadline_in_ms(IN_FLIGHT_MS);
    struct error error = {0};

    /* An injection without a reply may still begin, so its undo should come after that. */
    EACH_INJECTION (injection, engine)
        if (injection_await(injection, INJECTION_SENT, deadline_ns, &error) != STATUS_OK)
            journal_note(engine->journal, "no answer to an injection request: %s", error.message);
    EACH_INJECTION (injection, engine) {
        if (injection->state == INJECTION_READY && !injection->deferred)
            injection_fail(injection, ON_CANCEL, &ended);
        journal_injected(injection);
        if (last_undo_defers(engine, injection, injection->run->step->name))
            continue;
        /* An undo that the step began may fail, and is then asked for again. */
        if (injection_await(injection, INJECTION_UNDOING, INT64_MAX, &error) == STATUS_OK &&
            (!life_cycle_may_be_active(injection->state) ||
             injection->state == INJECTION_REBOOTING))
            continue;
        engine_undo(engine, injection);
    }
}

void injections_end(struct engine *engine)
{
    EACH_INJECTION (injection, engine) {
        injection_end_reboot(injection);
        journal_injected(injection);
        if (injection->state == INJECTION_UNDONE && injection->result == NULL &&
            injection->error.code == STATUS_OK) {
            error_set(&injection->error, STATUS_TIMEOUT, "%s: fault.inject: no answer",
                      injection->agent->name);
            journal_failed(injection);
        }
        if (injection->state == INJECTION_UNDO_FAILED &&
            injection->error.code == STATUS_UNREACHABLE &&
            cluster_connected(engine->cluster, injection->agent->name))
            injection_undo(injection); /* its agent came back late */
        if (injection_await(injection, INJECTION_UNDOING, INT64_MAX, NULL) != STATUS_OK ||
            life_cycle_may_be_active(injection->state))
            engine_note_unclean(engine, injection->node->name, "%s may still be active on %s",
                                injection->uid, injection->node->name);
    }
}
