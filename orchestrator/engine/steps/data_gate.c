/* SPDX-License-Identifier: MIT */
/*
 * A fault that would leave no member to rely on needs a proof from this run: for a loss of power, a
 * member that has kept its data through the same fault; for an erase, a restore
 * (parts/archive_trial.c) from an archive that nothing has harmed since. Even then, one member
 * keeps its data (last_copy.c). Any other erase needs a member that can take over.
 */
#include "orchestrator/engine/steps/data_gate.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/engine/steps/last_copy.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/erase_obstacle.h"
#include "orchestrator/scenario/plan.h"

static bool may_have_acted(const struct injection *injection)
{
    return !injection->over || life_cycle_was_sent(injection->state);
}

/* A survey that began before a fault had ended may show its member as it was before. */
static bool ended_before_survey(const struct injection *injection, const struct step_run *run)
{
    return injection->run->state == STEP_ENDED && injection->run->ended_ns <= run->surveyed_ns;
}

/* A healthy member proves nothing, since its HA manager may have rebuilt it on an erased drive. */
static bool has_own_directories(const struct engine *engine, const struct ha_member *member)
{
    const char *before = ha_member_of(engine->method.at_start, member->node)->server.birth_times;
    const char *now = member->server.birth_times;

    return before != NULL && now != NULL && strcmp(before, now) == 0;
}

static bool takes_last_copy(const struct step_run *run, const struct target_nodes *targets,
                            const struct ha_state *state)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum copy_history *history = arena_array(arena, state->count + 1, sizeof *history);

    EACH_INJECTION (other, run->engine) {
        const struct ha_member *member = ha_member_of(state, other->node);

        if (member == NULL || !may_have_acted(other) || !risk_takes_copy(other->run->step))
            continue;
        enum copy_history past = !ended_before_survey(other, run)           ? COPY_UNDER_FAULT
                                 : has_own_directories(run->engine, member) ? COPY_UNTOUCHED
                                                                            : COPY_WAS_HIT;
        history[member - state->members] = MAX(history[member - state->members], past);
    }
    return risk_takes_last_copy(run->step, targets, state, history);
}

/* ---- the trial of a fault on one member ---- */

static bool is_trial(const struct injection *trial, const struct step_run *run)
{
    return (trial->node->roles & ROLE_DATABASE) != 0 && ended_before_survey(trial, run) &&
           trial->result != NULL && !trial->refuted &&
           effect_from_name(trial->result->effect.state) == EFFECT_ACTIVE;
}

/* The member may be off again when the last one loses power. */
static void note_kept_data(const struct step_run *run, const struct ha_state *state)
{
    EACH_INJECTION (trial, run->engine) {
        const struct ha_member *member = ha_member_of(state, trial->node);

        trial->kept_data |= member != NULL && is_trial(trial, run) &&
                            (member->primary || member->streaming) &&
                            has_own_directories(run->engine, member);
    }
}

static const char *trial_failure(const struct step_run *run)
{
    const struct engine *engine = run->engine;
    const struct fault *fault = run->step->fault;
    bool tried = false;

    EACH_INJECTION (trial, engine) {
        if (trial->fault != fault || !is_trial(trial, run))
            continue;
        if (ha_member_of(engine->method.at_start, trial->node)->server.birth_times == NULL)
            return arena_printf(
                engine->arena,
                "to show that it kept its data, %s needs file systems with birth times",
                trial->node->name);
        if (!trial->kept_data)
            return arena_printf(engine->arena,
                                "%s has not returned from %s with its own data directory",
                                trial->node->name, fault->name);
        tried = true;
    }
    return tried ? NULL
                 : arena_printf(engine->arena,
                                "%s has not taken effect on a member in an earlier step",
                                fault->name);
}

/* No further member is given to a power driver that is known to erase. */
static bool has_failed_trial(const struct step_run *run)
{
    EACH_INJECTION (trial, run->engine)
        if (trial->run->step->of_trial && trial->fault == run->step->fault &&
            is_trial(trial, run) && !trial->kept_data)
            return true;
    return false;
}

/* ---- the restore ---- */

static bool is_being_erased(const struct step_run *run, const struct topology_node *node)
{
    EACH_INJECTION (other, run->engine)
        if (other->node == node && risk_erases(other->run->step) && may_have_acted(other) &&
            !ended_before_survey(other, run))
            return true;
    return false;
}

/* The archive is restored only when no member has a data directory. */
static bool leads_to_restore(const struct step_run *run, const struct target_nodes *targets,
                             const struct ha_state *state)
{
    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        if (!member->erased && !target_includes(targets, member->node) &&
            !is_being_erased(run, member->node))
            return false;
    return risk_erases(run->step);
}

/* A new backup would be the latest, and so the one to restore. */
static bool changes_archive(const struct step *step)
{
    return step->cost == COST_ARCHIVE ||
           (step->kind == STEP_FAULT && (step->fault->paths & PATHS_ARCHIVE) != 0);
}

static const char *restore_failure(const struct step_run *run, const struct target_nodes *targets,
                                   const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    const char *lack = risk_restore_lack(engine->arena, engine->topology, engine->ha.driver);

    if (!leads_to_restore(run, targets, state))
        return "no other member is healthy";
    if (lack != NULL || engine->method.restore_failure != NULL)
        return lack != NULL ? lack : engine->method.restore_failure;
    if (engine->method.copy_holder != NULL)
        return "the copy from an earlier step is in the way of a new one";
    if (engine->ha.restorer == NULL)
        return "this run has not restored the archive";
    for (size_t i = 0; i < targets->count; i++)
        if (risk_cost_on(run->step, targets->nodes[i]) == COST_ARCHIVE)
            return arena_printf(engine->arena, "%s also holds the archive",
                                targets->nodes[i]->name);
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (changes_archive(&engine->scenario->steps[i]))
            return arena_printf(engine->arena,
                                "step %s can change the archive after the trial restore",
                                engine->scenario->steps[i].name);
    return NULL;
}

/* Up to date, then running, and then not the member that is to restore. */
static int rank_to_keep(const struct engine *engine, const struct ha_state *state,
                        const struct ha_member *member)
{
    enum { LAG_BYTES = 16 * 1024 * 1024 };
    const struct ha_member *primary = ha_primary(state);
    bool current = member->running && !member->delayed &&
                   (primary == NULL || member->primary || member->streaming);

    for (size_t i = 0; i < state->count; i++)
        current &= !state->members[i].running || member->lsn + LAG_BYTES >= state->members[i].lsn;

    return 4 * current + 2 * member->running + (member->node != engine->ha.restorer);
}

static const struct ha_member *member_to_keep(const struct step_run *run,
                                              const struct target_nodes *targets,
                                              const struct ha_state *state, bool takes_last)
{
    const struct topology_node *holder = last_copy_holder(run->engine);
    const struct ha_member *best = NULL;

    if (!risk_erases(run->step))
        return NULL;
    if (holder != NULL)
        return target_includes(targets, holder) ? ha_member_of(state, holder) : NULL;
    for (size_t i = 0; takes_last && i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        int lead = best == NULL ? 1
                                : rank_to_keep(run->engine, state, member) -
                                      rank_to_keep(run->engine, state, best);

        if (target_includes(targets, member->node) && !member->erased &&
            !is_being_erased(run, member->node) &&
            (lead > 0 || (lead == 0 && member->lsn > best->lsn)))
            best = member;
    }
    return best;
}

/* ---- the answer ---- */

static struct gate_answer answer_erase(const struct step_run *run,
                                       const struct target_nodes *targets,
                                       const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    struct target_nodes lost = {
        .nodes = arena_array(state->arena, state->count + 1, sizeof(struct topology_node *))};

    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        if (target_includes(targets, member->node) || is_being_erased(run, member->node))
            lost.nodes[lost.count++] = member->node;
    const char *why = erase_lacks_successor(&engine->ha, state, &lost);
    if (why != NULL)
        return (struct gate_answer){.reason = arena_strdup(engine->arena, why), .unproven = true};
    return (struct gate_answer){.holds_quorum = erase_stops_commits(&engine->ha, state, &lost)};
}

/* What rules the step out, whatever the proofs say. */
static const char *reason_to_skip(const struct step_run *run)
{
    EACH (veto, run->engine->method.vetoes)
        if (strcmp(veto->step, run->step->name) == 0)
            return veto->reason;
    EACH_INJECTION (trial, run->engine)
        if (run->step->cost == COST_EVERY_COPY && trial->run->step->of_trial &&
            trial->fault == run->step->fault && trial->state == INJECTION_SKIPPED)
            return trial->error.message;
    return run->step->risks_all_data ? trial_failure(run) : NULL;
}

struct gate_answer data_gate_ask(const struct step_run *run, const struct target_nodes *targets,
                                 const struct ha_state *state)
{
    const struct engine *engine = run->engine;
    bool by_power = plan_needs_power(run->step);

    note_kept_data(run, state);
    const char *reason = reason_to_skip(run);
    /* Without a power driver, each of the step's injections is skipped. */
    if (reason != NULL || (by_power && !topology_has_power(engine->topology)))
        return (struct gate_answer){.reason = reason};
    bool takes_last = has_failed_trial(run) || takes_last_copy(run, targets, state);
    if (takes_last)
        reason = by_power ? trial_failure(run) : restore_failure(run, targets, state);
    if (reason != NULL)
        return (struct gate_answer){
            .reason = arena_printf(
                engine->arena, "it could cost the last usable copy of the data, and %s", reason),
            .unproven = true};
    const struct ha_member *keep = member_to_keep(run, targets, state, takes_last);
    if (risk_erases(run->step) && keep == NULL && last_copy_holder(engine) == NULL)
        return answer_erase(run, targets, state);
    return (struct gate_answer){.keep = keep};
}
