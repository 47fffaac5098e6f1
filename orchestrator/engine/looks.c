/* SPDX-License-Identifier: MIT */
/* What a fault that holds does to its node, seen again: just before its undo, and before the next
 * one there. */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/step_outlook.h"

enum { LOOK_MS = 400, LOOK_MOST_MS = 1500, LOOK_PATIENCE_MS = 1000, AGAIN_MS = 200 };
enum { BETWEEN_MS = 5000, POLL_MS = 50 };

/* ---- the last look: did it hold until its end? ---- */

static void journal_observed(struct injection *injection, const json_t *effect)
{
    json_t *event = injection_json(injection);

    json_object_set_new(event, "effect", json_deep_copy(effect));
    journal_event(injection->run->engine->journal, EVENT_fault_observed, event);
}

/* What was seen at first may have ended since. */
static void journal_unseen(struct injection *injection, const char *why)
{
    OWNED_JSON json_t *effect =
        json_pack("{s:s, s:o, s:n}", "state", "unknown", "text",
                  json_sprintf("could not observe the effect: %s", why), "numbers");

    journal_observed(injection, effect);
}

/* On a node that was away, the undo will tell whether a reboot has ended the fault. */
static void take_observed(struct injection *injection, const json_t *effect)
{
    json_decref(injection->doubted);
    injection->doubted = NULL;
    if (!injection->reconnected || strcmp(json_text(effect, "state", ""), "active") == 0) {
        journal_observed(injection, effect);
        return;
    }
    injection->doubted = json_deep_copy(effect);
    journal_unseen(injection, "the node may have rebooted");
}

void looks_undone(struct injection *injection, const char *by)
{
    OWNED_JSON json_t *over =
        json_pack("{s:s, s:s, s:{s:b}}", "state", "absent", "text",
                  "the fault ended when its node rebooted", "numbers", "over", true);

    struct engine *engine = injection->run->engine;

    if (strcmp(by, "boot") == 0 && outlook_resets(injection->run->step, &engine->ha.settings))
        journal_event(engine->journal, EVENT_ha_fence,
                      json_pack("{s:s, s:s, s:b, s:s}", "node", injection->node->name, "path",
                                "watchdog", "fenced", true, "text",
                                "the watchdog has reset the host"));
    if (injection->result != NULL && strcmp(by, "boot") == 0)
        journal_observed(injection, over);
    else if (injection->doubted != NULL)
        journal_observed(injection, injection->doubted);
}

static void on_patience_over(void *argument)
{
    struct injection *injection = argument;

    injection->timer = 0;
    if (injection->undone) /* by its lease, meanwhile */
        return;
    journal_unseen(injection, "the request timed out");
    injection_undo(injection);
}

static void on_hold_over(void *argument)
{
    struct injection *injection = argument;
    struct loop *loop = cluster_loop(injection->run->engine->cluster);

    injection->timer = 0;
    if (!injection->looking) {
        injection_undo(injection);
        return;
    }
    injection->held = true;
    injection->timer = loop_at(loop, deadline_in_ms(LOOK_PATIENCE_MS), on_patience_over, injection);
}

static void look(struct injection *injection, int64_t timeout_ms);

static void on_again(void *argument)
{
    struct injection *injection = argument;

    if (!injection->undone && !injection->undoing && !injection->held)
        look(injection, LOOK_PATIENCE_MS);
}

static void on_observed(void *argument, enum status status, const json_t *result,
                        const struct error *error)
{
    struct injection *injection = argument;

    injection->looking = false;
    if (injection->undone || injection->undoing)
        return; /* it saw the end of the fault, not the fault */
    if (status == STATUS_OK)
        take_observed(injection, result);
    else if (status != STATUS_UNREACHABLE)
        journal_unseen(injection, error->message);
    else /* its node has ended, and it with it: what was seen before counts */
        journal_note(injection->run->engine->journal, "could not observe %s on %s: %s",
                     injection->uid, injection->node->name, error->message);
    if (injection->held)
        injection_undo(injection);
    else if (status == STATUS_OK && strcmp(json_text(result, "state", ""), "unknown") == 0)
        /* perhaps what it is on was just being killed: that shows a moment later */
        loop_at(cluster_loop(injection->run->engine->cluster), deadline_in_ms(AGAIN_MS), on_again,
                injection);
}

static void look(struct injection *injection, int64_t timeout_ms)
{
    injection->looking = true;
    cluster_post(injection->run->engine->cluster, injection->agent->name, "fault.observe",
                 json_pack("{s:s}", "uid", injection->uid), timeout_ms, on_observed, injection);
}

/* So long before the end: early enough for a busy node, but not before the effect is complete. */
static int64_t look_ms(const struct injection *injection)
{
    const struct step *step = injection->run->step;
    int64_t room_ms = step->hold_ms / 4;

    if (fault_builds_up(step->fault))
        room_ms = step->hold_ms - fault_settle_ms(step->fault, injection->params);
    if (room_ms > LOOK_MOST_MS)
        return LOOK_MOST_MS;
    if (room_ms > LOOK_MS)
        return room_ms;
    return step->hold_ms < 2 * LOOK_MS ? step->hold_ms / 2 : LOOK_MS;
}

static void on_last_look(void *argument)
{
    struct injection *injection = argument;
    struct loop *loop = cluster_loop(injection->run->engine->cluster);

    injection->timer = 0;
    if (injection->undone)
        return;
    int64_t left_ms = look_ms(injection);
    injection->timer = loop_at(loop, deadline_in_ms(left_ms), on_hold_over, injection);
    look(injection, left_ms + LOOK_PATIENCE_MS);
}

/* for: until-failover. The undo follows the last observation at once. */
static void on_poll(void *argument)
{
    struct injection *injection = argument;
    const struct step_run *run = injection->run;
    struct loop *loop = cluster_loop(run->engine->cluster);
    int64_t held_ms = (clock_boot_ns() - injection->since_ns) / NS_PER_MS;

    injection->timer = 0;
    if (injection->undone)
        return;
    if (held_ms + POLL_MS >= run->step->hold_ms - look_ms(injection)) {
        on_last_look(injection);
    } else if (held_ms < run->step->settle_ms || !load_left(run->engine, &run->writer)) {
        injection->timer = loop_at(loop, deadline_in_ms(POLL_MS), on_poll, injection);
    } else {
        injection->held = true;
        injection->timer = loop_at(loop, deadline_in_ms(LOOK_MOST_MS + LOOK_PATIENCE_MS),
                                   on_patience_over, injection);
        look(injection, LOOK_MOST_MS + LOOK_PATIENCE_MS);
    }
}

void looks_hold(struct injection *injection)
{
    const struct step *step = injection->run->step;
    struct loop *loop = cluster_loop(injection->run->engine->cluster);

    injection->since_ns = clock_boot_ns();
    injection->timer = step->until_failover
                           ? loop_at(loop, deadline_in_ms(POLL_MS), on_poll, injection)
                           : loop_at(loop, deadline_in_ms(step->hold_ms - look_ms(injection)),
                                     on_last_look, injection);
}

/* ---- a look before the next fault on that node, which may end what this one is on ---- */

struct between {
    struct injection *at;
    struct step_run *next; /* waits for it */
};

static void on_seen_between(void *argument, enum status status, const json_t *result,
                            const struct error *error)
{
    struct between *between = argument;

    (void) error; /* the last look is still to come */
    if (status == STATUS_OK && !between->at->undone && !between->at->undoing)
        take_observed(between->at, result);
    if (between->next->state == STEP_RUNNING)
        step_asked(between->next);
}

/* Only what builds up: of the others the first look says as much. */
void looks_before(const struct injection *next)
{
    struct engine *engine = next->run->engine;

    for (struct injection *other = engine->injections; other != NULL; other = other->next) {
        if (other->node != next->node || other->run == next->run || other->result == NULL ||
            other->undone || !other->run->step->fault->holds ||
            !fault_builds_up(other->run->step->fault))
            continue;
        struct between *between = arena_alloc(engine->arena, sizeof *between);
        *between = (struct between){.at = other, .next = next->run};
        next->run->asking++;
        cluster_post(engine->cluster, other->agent->name, "fault.observe",
                     json_pack("{s:s}", "uid", other->uid), BETWEEN_MS, on_seen_between, between);
    }
}
