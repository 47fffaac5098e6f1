/* SPDX-License-Identifier: MIT */
/*
 * The method phase: steps start when their time comes, the HA manager is attended in between, stop
 * conditions are watched, and the phase ends when every step has ended and an expected failover has
 * been seen (or its deadline has passed), plus a time to settle.
 */
#include <assert.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/conditions.h"
#include "orchestrator/engine/gameday/gameday.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/engine/steps/step_end.h"
#include "orchestrator/scenario/plan.h"
#include "orchestrator/scenario/step_outlook.h"

enum { ATTEND_MS = 50, SURVEY_EVERY_MS = 1000, UNDER_WAY_MS = 1000 };

/* ---- scheduling ---- */

/* For `after`. A hold that was skipped still lasts until its `until` step, if that is under way. */
static int64_t end_ns(const struct step_run *run)
{
    const struct step_run *last = step_until(run);
    bool skipped = run->ended_ns != 0 && run->effective_ns == 0;

    if (skipped && last != NULL && last->state != STEP_IDLE)
        return last->ended_ns == 0 ? 0 : MAX(last->ended_ns, run->ended_ns);
    return run->ended_ns;
}

/* Instant at which a step may start; 0: not known yet. */
static int64_t due_ns(const struct engine *engine, const struct step_run *run)
{
    const struct step *step = run->step;
    const struct step_run *other = &engine->method.steps[step->reference];

    if (run->withheld || run->fixed_ns != 0)
        return run->fixed_ns;
    if (step->timing == STEP_IN_TURN && run->index == 0)
        return engine->method.started_ns;
    if (step->timing == STEP_IN_TURN)
        return engine->method.steps[run->index - 1].ended_ns;
    if (step->timing == STEP_AT_START)
        return engine->method.started_ns + step->offset_ms * NS_PER_MS;
    if (step->timing == STEP_AFTER)
        return end_ns(other) == 0 ? 0 : end_ns(other) + step->offset_ms * NS_PER_MS;
    /* so long into its effect: what has to be prepared first is not in it */
    int64_t from_ns =
        step->offset_ms == 0 || (other->state == STEP_ENDED && other->effective_ns == 0)
            ? other->started_ns
            : other->effective_ns;
    return from_ns == 0 ? 0 : from_ns + step->offset_ms * NS_PER_MS;
}

void steps_advance(struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        struct step_run *run = &engine->method.steps[i];
        int64_t due = run->state == STEP_IDLE ? due_ns(engine, run) : 0;

        if (due == 0)
            continue;
        run->state = STEP_SCHEDULED;
        run->due_ns = due;
        run->timer = loop_at(cluster_loop(engine->cluster), due, step_begin, run);
    }
}

void steps_ha_event(struct engine *engine, enum event_kind event)
{
    /* with a leader lock, ha.detect is only what the clients notice, a TTL before the election */
    enum event_kind election = engine->ha.driver->uses_dcs ? EVENT_ha_expire : EVENT_ha_detect;
    const char *moment = event == EVENT_ha_elect ? "promotion"
                         : event == election     ? "election"
                                                 : NULL;

    for (size_t i = 0;
         moment != NULL && engine->method.steps != NULL && i < engine->scenario->step_count; i++) {
        struct step_run *run = &engine->method.steps[i];
        struct loop *loop = cluster_loop(engine->cluster);

        if (run->state != STEP_SCHEDULED || run->step->or_at == NULL ||
            strcmp(run->step->or_at, moment) != 0)
            continue;
        loop_remove(loop, run->timer);
        run->due_ns = clock_boot_ns();
        run->timer = loop_at(loop, run->due_ns, step_begin, run);
    }
}

static void make_steps(struct engine *engine)
{
    size_t count = engine->scenario->step_count;

    engine->method.steps = arena_array(engine->arena, count + 1, sizeof *engine->method.steps);
    for (size_t i = 0; i < count; i++)
        engine->method.steps[i] =
            (struct step_run){.engine = engine, .step = &engine->scenario->steps[i], .index = i};
}

static bool all_ended(const struct engine *engine)
{
    if (engine->options->watching && engine->signals > 0 && engine->method.steps[0].started_ns != 0)
        return true;
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (engine->method.steps[i].state != STEP_ENDED)
            return false;
    return true;
}

/* ---- watching ---- */

size_t method_faults_injected(const struct engine *engine)
{
    size_t count = 0;

    EACH_INJECTION (injection, engine)
        count += injection->result != NULL || injection->state == INJECTION_REBOOTING;
    return count;
}

static void poll_cluster(void *argument)
{
    struct engine *engine = argument;

    connections_refresh(engine);
    waits_poll(engine, NULL);
    EACH_PART_WITH (part, engine, poll)
        part->poll(engine);
}

static void watch(struct engine *engine)
{
    engine->method.poll_timer =
        loop_every(cluster_loop(engine->cluster), pace_poll_ms(engine->ha.pace, SURVEY_EVERY_MS),
                   poll_cluster, engine);
    stop_probes_begin(engine);
}

static void unwatch(struct engine *engine)
{
    struct loop *loop = cluster_loop(engine->cluster);

    loop_remove(loop, engine->method.poll_timer);
    stop_probes_end(engine);
    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        loop_remove(loop, engine->method.steps[i].timer);
        engine->method.steps[i].state = STEP_ENDED; /* callbacks that still come do nothing */
    }
}

/* ---- the phase ---- */

/* An error of the manager ends nothing: what it could not do now it may do later. */
static enum status attend(struct engine *engine, char last[1024], struct error *err)
{
    struct error error = {0};
    enum status status = engine->ha.driver->attend(&engine->ha, &error);

    if (status == STATUS_ABORTED) {
        *err = error;
        return status;
    }
    if (status != STATUS_OK && strncmp(last, error.message, 1023) != 0) {
        journal_note(engine->journal, "HA manager %s: %s", engine->ha.driver->name, error.message);
        memcpy(last, error.message, 1024);
    }
    return STATUS_OK;
}

static bool expects_failover(const struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (!engine->method.steps[i].declined &&
            engine->method.steps[i].step->expect.failover == FAILOVER_YES)
            return true;
    return false;
}

/* The last one that is expected is waited for, when something was injected that could cause it. */
static bool failover_pending(const struct engine *engine)
{
    return expects_failover(engine) &&
           method_faults_injected(engine) + engine->method.switchovers > 0 && !load_moved(engine);
}

static enum status turn_until(struct engine *engine, bool (*over)(const struct engine *engine),
                              int64_t deadline_ns, struct error *err)
{
    char last[1024] = "";

    while (!over(engine) && !ha_wait_over(&engine->ha, deadline_ns)) {
        TRY(attend(engine, last, err));
        TRY(healthy_attend(engine, err));
        TRY(cluster_pause(engine->cluster, ATTEND_MS, err));
        if (engine->method.failed.code != STATUS_OK) {
            *err = engine->method.failed;
            return err->code;
        }
        TRY(journal_failure(engine->journal, err));
    }
    return STATUS_OK;
}

/* writes: return. Acknowledgements that were under way at the fault do not count. */
static bool return_pending(const struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step_run *run = &engine->method.steps[i];

        if (run->effective_ns != 0 && run->step->expect.writes == WRITES_RETURN &&
            load_last_ack_ns(engine) < run->effective_ns + UNDER_WAY_MS * NS_PER_MS)
            return true;
    }
    return false;
}

static bool never(const struct engine *)
{
    return false;
}

/* After the last step; the time for which a step has waited for the failover itself counts. */
static int64_t failover_deadline_ns(const struct engine *engine)
{
    int64_t from_ns = engine->method.started_ns;

    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step_run *run = &engine->method.steps[i];
        int64_t at_ns = run->step->end->awaits_failover ? run->effective_ns : run->ended_ns;

        if (at_ns > from_ns)
            from_ns = at_ns;
    }
    return action_failover_deadline_ns(engine, from_ns + engine->limits.failover_ms * NS_PER_MS);
}

static bool failover_wait_over(const struct engine *engine)
{
    return (!failover_pending(engine) && !return_pending(engine)) ||
           ha_wait_over(&engine->ha, failover_deadline_ns(engine));
}

/* Every step has ended, so no fault is held for a redo that takes long. */
static enum status await_failover(struct engine *engine, struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&engine->ha, HA_STALL_MS);

    progress_activity(engine->progress, "waiting for failover");
    return turn_until(engine, failover_wait_over, INT64_MAX, err);
}

static bool no_alert_awaited(const struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (alerts_are_awaited(&engine->method.steps[i]))
            return false;
    return true;
}

static enum status attend_steps(struct engine *engine, struct error *err)
{
    TRY(turn_until(engine, all_ended, INT64_MAX, err));
    TRY(await_failover(engine, err));
    if (failover_pending(engine) && !action_explain_no_failover(engine))
        journal_note(engine->journal, "the expected failover was not seen within %" PRId64 " ms",
                     engine->limits.failover_ms);
    if (!no_alert_awaited(engine))
        progress_activity(engine->progress, "waiting for an alert");
    TRY(turn_until(engine, no_alert_awaited, INT64_MAX, err));
    progress_activity(engine->progress, "settling");
    return turn_until(engine, never, deadline_in_ms(engine->scenario->settle_ms), err);
}

int64_t method_planned_ms(const struct scenario *scenario)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct scenario usual = *scenario;
    struct plan_span *spans;
    int64_t end_ms = 0;

    usual.steps = arena_array(arena, scenario->step_count + 1, sizeof *usual.steps);
    for (size_t i = 0; i < scenario->step_count; i++) {
        struct step *step = &usual.steps[i];

        *step = scenario->steps[i];
        if (!step->end->usual_ms.known)
            continue;
        int64_t usual_ms = step->expected_ms > 0 ? step->expected_ms : step->end->usual_ms.value;
        step->pause_ms = MIN(step->pause_ms, usual_ms);
        step->hold_ms = MIN(step->hold_ms, usual_ms);
    }
    if (plan_spans(arena, &usual, &spans, NULL) != STATUS_OK)
        return 0; /* the preflight refuses such a scenario */
    for (size_t i = 0; i < scenario->step_count; i++)
        end_ms = MAX(end_ms, spans[i].end_ms);
    return end_ms + scenario->settle_ms;
}

int64_t method_longest_ms(const struct engine *engine)
{
    enum { SPARE_MS = 600000 };
    const struct scenario *scenario = engine->scenario;
    /* the preflight asks before the engine's scenario has this server's durations */
    const struct scenario *resolved =
        scenario_resolve_for(engine->arena, engine->options->scenario, engine->topology,
                             &engine->ha.settings, &engine->preflight.capacity);
    int64_t longest = 0;
    struct plan_span *spans = NULL;
    struct error error = {0};

    if (plan_spans(engine->arena, resolved, &spans, &error) == STATUS_OK)
        for (size_t i = 0; i < resolved->step_count; i++)
            longest = spans[i].end_ms > longest ? spans[i].end_ms : longest;
    for (size_t i = 0; i < scenario->step_count; i++) {
        int64_t preparation_ms = 0;

        for (size_t j = 0; j < engine->topology->node_count; j++)
            preparation_ms = MAX(preparation_ms, outlook_on(&scenario->steps[i], engine->topology,
                                                            &engine->topology->nodes[j])
                                                     ->preparation_ms);
        const struct run_expect *expect = &scenario->steps[i].expect;
        if (expect->alert != NULL && !scenario->steps[i].end->awaits_alert)
            longest += expect->alert_within_ms.known ? expect->alert_within_ms.value
                                                     : engine->limits.alert_ms;
        longest += preparation_ms;
    }
    return scenario->baseline_ms + engine->options->delay_ms + longest + scenario->settle_ms +
           stated_load_build_ms(engine) + alerts_end_limit_ms(engine) +
           2 * engine->topology->service.within_ms + SPARE_MS;
}

/* The preflight found the cluster healthy; no fault of this run has been injected since. */
static enum status require_steady_state(struct engine *engine, struct error *err)
{
    enum status status = steady_state(engine, STEADY_BEFORE, deadline_in_ms(STEADY_MS), err);

    if (status != STATUS_FAILED)
        return status;
    if (err->hint[0] == '\0')
        error_hint(
            err,
            "The cluster was healthy when the run started. Find out what has changed since then.");
    return error_context(err, "no fault was injected");
}

/* The baseline of a game day goes on until the first go, and its last part counts. */
static enum status await_operator(struct engine *engine, struct error *err)
{
    struct load_mark older = load_mark(engine), newer = older;
    int64_t length_ms = engine->scenario->baseline_ms;

    gameday_ask(engine->gameday);
    watch(engine);
    while (!gameday_may_start(engine)) {
        TRY(turn_until(engine, gameday_may_start, deadline_in_ms(length_ms), err));
        if (!gameday_may_start(engine)) {
            older = newer;
            newer = load_mark(engine);
        }
    }
    if (older.at_ns != newer.at_ns)
        load_journal_baseline(engine, older);
    return STATUS_OK;
}

static enum status run_steps(struct engine *engine, struct error *err)
{
    struct ha_state *state = arena_alloc(engine->arena, sizeof *state);

    TRY(stated_load_await(engine, err));
    TRY(service_try_promise(engine, err));
    if (engine->gameday != NULL)
        TRY(await_operator(engine, err));
    if (!engine->options->watching)
        TRY(require_steady_state(engine, err));
    TRY(engine_members(engine, engine->arena, state, err));
    engine->method.at_start = state;
    engine_phase(engine, PHASE_METHOD);
    if (engine->gameday != NULL) {
        gameday_start(engine->gameday);
    } else {
        engine->method.started_ns = deadline_in_ms(engine->options->delay_ms);
        steps_advance(engine);
        watch(engine);
    }
    return attend_steps(engine, err);
}

enum status method_run(struct engine *engine, struct error *err)
{
    assert(engine->phase == PHASE_BASELINE && manager_has_begun(engine) && load_is_running(engine));
    make_steps(engine);
    connections_begin(engine);
    enum status status = run_steps(engine, err);
    unwatch(engine);
    waits_poll(engine, NULL); /* journals those that have ended */
    return status;
}
