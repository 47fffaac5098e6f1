/* SPDX-License-Identifier: MIT */
/*
 * A planned switchover, requested from the HA manager. It is journaled like a one-shot fault, so
 * that the checks accept it as the cause of an outage and of a failover.
 */
#include "lib/data/json.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/scenario/survey.h"

enum { CANDIDATE_LAG_BYTES = 64 * 1024 }; /* far below what an HA manager accepts by default */

struct switchover {
    struct step_run *run;
    const char *uid;
    const struct topology_node *from, *candidate; /* which may be NULL */
    int64_t offset_ns, requested_ns; /* of the client node's clock; on the orchestrator's */
    bool answered;
    bool has_candidate, unfounded; /* the cluster gave no reason for a refusal; it was refused */
};

static void journal_switchover(struct switchover *switchover, const struct topology_node *to,
                               enum effect_state state, const char *text)
{
    struct engine *engine = switchover->run->engine;
    int64_t f0_ns = switchover->requested_ns + switchover->offset_ns;
    int64_t f1_ns = clock_boot_ns() + switchover->offset_ns;

    switchover->answered = true;
    JOURNAL(engine->journal, switchover, .uid = switchover->uid,
            .step = switchover->run->step->name, .fault = "switchover",
            .node = switchover->from->name, .to = to != NULL ? to->name : NULL,
            .clock = load_first_node(engine), .f0_ns = f0_ns, .f1_ns = f1_ns, .holds = false,
            .unfounded = switchover->unfounded, .effect = {.state = state, .text = text});
}

/* With the check `members`, an optional step only asks whether the HA manager would promote it. */
static bool is_declined(const struct switchover *switchover, const struct error *error)
{
    const struct step_run *run = switchover->run;

    return run->step->optional && takeover_is_checked(run->engine) &&
           switchover->candidate != NULL && strcmp(error->detail, HA_DENIED) != 0 &&
           (error->code == STATUS_REFUSED || strcmp(error->detail, HA_BAD_CANDIDATE) == 0);
}

static void on_switched(void *argument, const struct topology_node *to, const struct error *error)
{
    struct switchover *switchover = argument;
    struct step_run *run = switchover->run;

    if (switchover->answered)
        return; /* the run has stopped waiting for it */
    switchover->unfounded =
        to == NULL && switchover->has_candidate && strcmp(error->detail, HA_BAD_CANDIDATE) == 0;
    if (to == NULL && !run->step->optional)
        steps_give_up(run->engine, "a switchover has failed");
    if (to != NULL) {
        journal_switchover(switchover, to, STATE_ACTIVE,
                           arena_printf(run->engine->arena, "%s is the leader", to->name));
    } else if (is_declined(switchover, error)) {
        switchover->answered = true;
        run->engine->method.switchovers--;
        step_skip(run, "-",
                  takeover_decline(run->engine, switchover->candidate,
                                   error_with_hint(run->engine->arena, error)));
    } else if (error->code == STATUS_REFUSED) {
        journal_switchover(switchover, NULL, STATE_ABSENT, error->message);
        run->engine->method.switchovers--;
        /* Only the request itself shows that, so the preflight could not. */
        if (run->engine->scenario->where_possible && strcmp(error->detail, HA_DENIED) == 0)
            step_skip(run, switchover->from->name, error_with_hint(run->engine->arena, error));
    } else {
        journal_switchover(switchover, NULL, STATE_UNKNOWN, error->message);
    }
    step_ended(run);
}

/* After a fault, the manager's view of the members may lag until a step has waited for it. */
static bool is_sure_candidate(const struct step_run *run, const struct topology_node *to,
                              const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    const struct ha_member *member = ha_member_of(state, to);
    bool waited =
        run->index > 0 && run->step->timing == STEP_IN_TURN && run[-1].step->end->awaits_health;

    EACH_INJECTION (other, engine)
        if (!waited || (!other->over && other->node->roles != ROLE_CLIENT))
            return false;
    return member != NULL && member->sync && ha_healthy(state, NULL) &&
           survey_gap_bytes(state, member) <= CANDIDATE_LAG_BYTES &&
           (waited || engine->method.switchovers == 0) &&
           !ha_member_of(engine->method.at_start, to)->never_promoted;
}

enum status switchover_start(struct step_run *run, const struct topology_node *to,
                             const struct ha_state *state, struct error *err)
{
    struct engine *engine = run->engine;
    struct switchover *switchover = arena_alloc(engine->arena, sizeof *switchover);
    int64_t error_ns;

    TRY(cluster_clock(engine->cluster, load_first_node(engine), &switchover->offset_ns, &error_ns,
                      err));
    switchover->run = run;
    switchover->from = state->primary;
    switchover->candidate = to;
    switchover->uid = arena_printf(engine->arena, "%s-s%zu-0", engine->prefix, run->index + 1);
    switchover->has_candidate = is_sure_candidate(run, to, state);
    run->switchover = switchover;
    engine->method.switchovers++;
    step_journal_exposure(engine, switchover->uid, state);
    if (run->step->expect.failover == FAILOVER_YES)
        load_expect_move(engine, &run->writer);
    run->effective_ns = switchover->requested_ns = clock_boot_ns();
    steps_advance(engine);
    engine->ha.driver->switchover(&engine->ha, state->primary, to, on_switched, switchover);
    return STATUS_OK;
}

static struct switchover *first_unanswered(const struct engine *engine)
{
    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++)
        if (engine->method.steps[i].switchover != NULL &&
            !engine->method.steps[i].switchover->answered)
            return engine->method.steps[i].switchover;
    return NULL;
}

static bool all_answered(void *argument)
{
    return first_unanswered(argument) == NULL;
}

void switchovers_end(struct engine *engine)
{
    struct error error = {0};

    if (all_answered(engine))
        return;
    engine_allow_interrupt(engine, true);
    if (cluster_wait(engine->cluster, all_answered, engine,
                     deadline_in_ms(engine->limits.failover_ms), &error) != STATUS_OK)
        for (struct switchover *open; (open = first_unanswered(engine)) != NULL;)
            journal_switchover(open, NULL, STATE_UNKNOWN,
                               "the run ended before the HA manager answered");
    engine_allow_interrupt(engine, false);
}
