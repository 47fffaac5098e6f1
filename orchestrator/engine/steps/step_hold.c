/* SPDX-License-Identifier: MIT */
/*
 * The hold of a step's fault. Its effect is observed again shortly before the undo, and before the
 * next fault on its node. The timer exists only in the states ACTIVE and OBSERVING.
 */
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/step_end.h"
#include "orchestrator/scenario/step_outlook.h"

enum { LEAD_MS = 400, LEAD_MOST_MS = 1500, PATIENCE_MS = 1000, AGAIN_MS = 200 };
enum { BETWEEN_MS = 5000, POLL_MS = 50 };

static loop_handle later(struct injection *injection, int64_t ms, void (*call)(void *argument))
{
    return loop_at(cluster_loop(injection->injector->cluster), deadline_in_ms(ms), call, injection);
}

/* ---- hold-outage ---- */

/* An undo during an outage could be all that keeps that outage within its limit. */
static bool holds_outage(const struct injection *injection)
{
    enum { FLOWING_MS = 500, LOGIN_MS = 2000 }; /* the workload reports every 200 ms */
    const struct engine *engine = injection->run->engine;
    const char *logins =
        values_text((struct values){engine->scenario->checks}, "failover-time.new-connections");
    int64_t no_login_ms = choice_is(logins, "reported") ? 0 : load_no_login_ms(engine);
    int64_t silent_ms = load_view(engine, NULL).silent_ms;

    if (no_login_ms > pace_silence_ms(engine->ha.pace, LOGIN_MS))
        silent_ms = MAX(silent_ms, no_login_ms);
    return load_is_running(engine) && silent_ms > pace_silence_ms(engine->ha.pace, FLOWING_MS) &&
           silent_ms < injection->extra_ms &&
           !deadline_passed(injection->until_ns + (injection->extra_ms - FLOWING_MS) * NS_PER_MS);
}

static void end_hold(void *argument)
{
    struct injection *injection = argument;

    if (!holds_outage(injection)) {
        injection_undo(injection);
        return;
    }
    loop_remove(cluster_loop(injection->injector->cluster), injection->timer);
    injection->timer = later(injection, POLL_MS, end_hold);
}

/* ---- observations ---- */

static void journal_observed(const struct injection *injection,
                             const struct fault_observe_reply *seen)
{
    json_t *event = JSON_OF(event_fault_observed, ABOUT(injection));

    journal_event(injection->run->engine->journal, EVENT_fault_observed,
                  schema_with(event, "effect", values_json(seen->source)));
}

/* What was seen at first may have ended since. */
static void journal_unseen(const struct injection *injection, const char *why)
{
    struct engine *engine = injection->run->engine;

    JOURNAL(engine->journal, fault_observed, ABOUT(injection), .effect.state = STATE_UNKNOWN,
            .effect.text = arena_printf(engine->arena, "could not observe the effect: %s", why),
            .effect.numbers = {json_null()});
}

/* On a node that was away, the undo will tell whether a reboot has ended the fault. */
static void take_observed(struct injection *injection, const struct fault_observe_reply *seen)
{
    injection->doubted =
        injection->reconnected && effect_from_name(seen->state) != EFFECT_ACTIVE ? seen : NULL;
    if (injection->doubted != NULL)
        journal_unseen(injection, "the node may have rebooted");
    else
        journal_observed(injection, seen);
}

void hold_undone(struct injection *injection)
{
    struct engine *engine = injection->run->engine;
    bool rebooted = strcmp(injection->undo.by, "boot") == 0;

    loop_remove(cluster_loop(engine->cluster), injection->timer);
    if (rebooted && outlook_resets(injection->run->step, &engine->ha.settings))
        JOURNAL(engine->journal, ha_fence, .node = injection->node->name, .path = "watchdog",
                .fenced = true, .text = "the watchdog has reset the host");
    if (rebooted && injection->result != NULL)
        JOURNAL(engine->journal, fault_observed, ABOUT(injection), .effect.state = STATE_ABSENT,
                .effect.text = "the fault ended when its node rebooted",
                .effect.numbers = {json_own(engine->arena, json_pack("{s:b}", "over", true))});
    else if (injection->doubted != NULL)
        journal_observed(injection, injection->doubted);
}

static void on_again(void *argument)
{
    struct injection *injection = argument;

    if (injection->state == INJECTION_ACTIVE)
        injection_observe(injection, PATIENCE_MS);
}

void hold_observed(struct injection *injection)
{
    const struct fault_observe_reply *seen = injection->observed;

    if (seen != NULL)
        take_observed(injection, seen);
    else if (injection->error.code != STATUS_UNREACHABLE)
        journal_unseen(injection, injection->error.message);
    else /* the fault has ended with its node, so what was seen before counts */
        journal_note(injection->run->engine->journal, "could not observe %s on %s: %s",
                     injection->uid, injection->node->name, injection->error.message);
    if (deadline_passed(injection->until_ns))
        end_hold(injection);
    else if (seen != NULL && effect_from_name(seen->state) == EFFECT_UNKNOWN)
        later(injection, AGAIN_MS, on_again); /* its target may just be dying */
}

/* ---- the end of the hold ---- */

static void on_patience_over(void *argument)
{
    journal_unseen(argument, "the request timed out");
    end_hold(argument);
}

static void on_hold_over(void *argument)
{
    struct injection *injection = argument;

    if (injection->state == INJECTION_OBSERVING)
        injection->timer = later(injection, PATIENCE_MS, on_patience_over);
    else
        end_hold(injection);
}

/* So long before the end: early enough for a slow node, but not before the effect is complete. */
static int64_t lead_ms(const struct injection *injection)
{
    int64_t most_ms = pace_reply_ms(injection->run->engine->ha.pace, LEAD_MOST_MS);
    int64_t room_ms = injection->hold_ms / 4;

    if (fault_builds_up(injection->fault))
        room_ms = injection->hold_ms - fault_settle_ms(injection->fault, injection->params);
    if (room_ms > most_ms)
        return most_ms;
    if (room_ms > LEAD_MS)
        return room_ms;
    return injection->hold_ms < 2 * LEAD_MS ? injection->hold_ms / 2 : LEAD_MS;
}

static void observe_last(void *argument)
{
    struct injection *injection = argument;
    int64_t left_ms = lead_ms(injection);

    injection->until_ns = deadline_in_ms(left_ms);
    injection->timer = later(injection, left_ms, on_hold_over);
    injection_observe(injection, left_ms + PATIENCE_MS);
}

static bool may_end_early(const struct step_run *run)
{
    const struct end_driver *driver = step_end_driver(run);

    return guard_releases(run) || (driver->has_ended != NULL && driver->has_ended(run));
}

/* When a hold ends early, the undo follows the last observation at once. */
static void poll_end(void *argument)
{
    struct injection *injection = argument;
    const struct step_run *run = injection->run;
    int64_t held_ms = (clock_boot_ns() - injection->since_ns) / NS_PER_MS;

    if (held_ms + POLL_MS >= injection->hold_ms - lead_ms(injection)) {
        observe_last(injection);
    } else if (held_ms < run->step->settle_ms || !may_end_early(run)) {
        injection->timer = later(injection, POLL_MS, poll_end);
    } else {
        injection->until_ns = clock_boot_ns();
        injection->timer = later(injection, LEAD_MOST_MS + PATIENCE_MS, on_patience_over);
        injection_observe(injection, LEAD_MOST_MS + PATIENCE_MS);
    }
}

void hold_begin(struct injection *injection)
{
    injection->since_ns = clock_boot_ns();
    injection->timer =
        step_end_driver(injection->run)->has_ended != NULL || guard_watches(injection->run)
            ? later(injection, POLL_MS, poll_end)
            : later(injection, injection->hold_ms - lead_ms(injection), observe_last);
}

/* ---- before the next fault on that node, which may end what this one acts on ---- */

struct between {
    struct injection *held;
    struct step_run *next; /* waits for the observation */
};

static bool is_held(const struct injection *injection)
{
    return injection->state == INJECTION_ACTIVE || injection->state == INJECTION_OBSERVING;
}

static void on_seen_between(void *argument, enum status status, const json_t *result,
                            const struct error *error)
{
    struct between *between = argument;

    (void) error; /* the last observation is still to come */
    if (status == STATUS_OK && is_held(between->held))
        take_observed(between->held, REPLY_OF(between->next->engine->arena, fault_observe, result));
    if (between->next->state == STEP_RUNNING)
        step_asked(between->next);
}

/* Only faults that build up: of the others, the first observation says as much. */
void hold_observe_before(const struct injection *next)
{
    struct engine *engine = next->run->engine;

    EACH_INJECTION (other, engine) {
        if (other->node != next->node || other->run == next->run || !is_held(other) ||
            !fault_builds_up(other->fault))
            continue;
        struct between *between = arena_alloc(engine->arena, sizeof *between);
        *between = (struct between){.held = other, .next = next->run};
        next->run->asking++;
        cluster_post(engine->cluster, other->agent->name,
                     REQUEST_OF(fault_observe, .uid = other->uid), BETWEEN_MS, on_seen_between,
                     between);
    }
}
