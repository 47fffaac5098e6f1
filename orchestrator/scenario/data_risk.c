/* SPDX-License-Identifier: MIT */
/*
 * Roles change during a run, so a plan can only give an upper limit. A step reaches a set of
 * members, and hits at most so many of them. It may take the last copy if it and the steps before
 * it together reach and hit them all. An earlier step stops counting with a `pause: until-healthy`,
 * and one loss of power for the next as soon as it has ended. When the step starts, the real state
 * decides.
 */
#include "orchestrator/scenario/data_risk.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "orchestrator/scenario/plan.h"
#include "topologies/archive/requests.h"
#include "topologies/lab/lab.h"

enum { TRIAL_HOLD_MS = 3000 };

/* ---- one step ---- */

static enum fault_cost own_cost(const struct step *step)
{
    return step->kind == STEP_FAULT ? fault_cost(step->fault, step->params) : COST_NOTHING;
}

static bool is_member(const struct topology_node *node)
{
    return (node->roles & ROLE_DATABASE) != 0;
}

bool risk_erases(const struct step *step)
{
    return step->kind == STEP_FAULT && step->fault->destroys == DESTROYS_DATA;
}

bool risk_takes_copy(const struct step *step)
{
    return own_cost(step) == COST_MEMBER_COPY;
}

bool risk_affects(const struct step *step, const struct topology *topology,
                  const struct topology_node *node)
{
    enum fault_cost cost = own_cost(step);
    bool has_archive = (node->roles & ROLE_ARCHIVE) != 0 ||
                       (topology->archive.files != NULL && node == archiver_reader(topology));

    return (cost >= COST_APPLICATION_DATA && is_member(node)) ||
           (cost == COST_ARCHIVE && has_archive);
}

enum fault_cost risk_cost_on(const struct step *step, const struct topology_node *node)
{
    if (!risk_takes_copy(step))
        return own_cost(step);
    if ((node->roles & ROLE_ARCHIVE) != 0)
        return COST_ARCHIVE;
    return is_member(node) ? COST_MEMBER_COPY : COST_NOTHING;
}

/* ---- when it starts ---- */

/* A delayed standby is never promoted. Without a primary, no standby can stream. */
static bool is_healthy(const struct ha_state *state, const struct ha_member *member)
{
    return member->running && !member->delayed &&
           (member->primary || member->streaming || state->primary_count == 0);
}

bool risk_takes_last_copy(const struct step *step, const struct target_nodes *targets,
                          const struct ha_state *state, const enum copy_history *history)
{
    bool hits_member = false;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        enum copy_history past = history != NULL ? history[i] : COPY_UNTOUCHED;
        bool has_data = member->running || (past == COPY_UNTOUCHED && !member->erased);

        if (target_includes(targets, member->node))
            hits_member = true;
        else if (past != COPY_UNDER_FAULT &&
                 (plan_needs_power(step) ? has_data : is_healthy(state, member)))
            return false;
    }
    return hits_member && risk_takes_copy(step);
}

/* ---- a whole scenario ---- */

static struct ha_state healthy_state(struct arena *arena, const struct topology *topology,
                                     const struct topology_node *primary)
{
    struct ha_state state = ha_list_members(topology, arena);

    state.primary = primary;
    state.primary_count = 1;
    state.sync_set = "";
    for (struct ha_member *member = state.members; member < state.members + state.count; member++)
        *member = (struct ha_member){.node = member->node,
                                     .running = true,
                                     .primary = member->node == primary,
                                     .sync = member->node != primary};
    return state;
}

struct reach {
    uint64_t members; /* a bit for each one that may be a target */
    size_t most;      /* of them at once */
};

static struct reach reach_of(const struct step *step, const struct topology *topology)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct ha_state all = ha_list_members(topology, arena);
    struct reach reach = {0};

    for (size_t i = 0; risk_takes_copy(step) && i < all.count; i++) {
        const struct ha_state state = healthy_state(arena, topology, all.members[i].node);
        const struct target_scope scope = {
            .topology = topology, .state = &state, .random = &(uint64_t){0}};
        struct target_nodes nodes;

        reach.members |= (uint64_t) target_may_be(&step->target, state.primary) << i;
        if (target_resolve(arena, &step->target, &scope, &nodes, &(struct error){0}) == STATUS_OK)
            reach.most = MAX(reach.most, nodes.count);
    }
    reach.most = MIN(reach.most, (size_t) __builtin_popcountll(reach.members));
    return reach;
}

/* How many members may be without their copy once that step has begun. */
static size_t copies_at_risk(const struct scenario *scenario, const struct plan_span *spans,
                             const struct reach *reaches, size_t index)
{
    int64_t start_ms = spans[index].start_ms, healthy_ms = 0;
    struct reach sum = reaches[index];

    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].end->awaits_health && spans[i].end_ms <= start_ms)
            healthy_ms = MAX(healthy_ms, spans[i].start_ms + 1);
    for (size_t i = 0; i < scenario->step_count; i++) {
        bool begun = i < index ? spans[i].start_ms <= start_ms : spans[i].start_ms < start_ms;
        bool power_is_back = plan_needs_power(&scenario->steps[i]) &&
                             plan_needs_power(&scenario->steps[index]) &&
                             spans[i].end_ms <= start_ms;

        if (!begun || power_is_back || spans[i].end_ms < healthy_ms)
            continue;
        sum.members |= reaches[i].members;
        sum.most += reaches[i].most;
    }
    return MIN(sum.most, (size_t) __builtin_popcountll(sum.members));
}

static void set_costs(const struct topology *topology, struct scenario *scenario)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct reach *reaches = arena_array(arena, scenario->step_count + 1, sizeof *reaches);
    size_t members = ha_list_members(topology, arena).count;
    struct plan_span *spans;

    if (plan_spans(arena, scenario, &spans, NULL) != STATUS_OK)
        return; /* the preflight refuses such a scenario */
    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].lack == NULL)
            reaches[i] = reach_of(&scenario->steps[i], topology);
    for (size_t i = 0; i < scenario->step_count; i++) {
        struct step *step = &scenario->steps[i];

        step->cost = risk_takes_copy(step) ? COST_NOTHING : own_cost(step);
        for (size_t j = 0; risk_takes_copy(step) && j < topology->node_count; j++)
            if (target_may_be(&step->target, &topology->nodes[j]))
                step->cost = MAX(step->cost, risk_cost_on(step, &topology->nodes[j]));
        /* The one node of a connection string is no member, and no such fault can run there. */
        if (topology->url == NULL && reaches[i].most > 0 &&
            copies_at_risk(scenario, spans, reaches, i) == members)
            step->cost = COST_EVERY_COPY;
    }
}

/* ---- the option --risk-all-data ---- */

bool risk_needs_option(enum fault_cost cost, const struct topology *topology)
{
    return cost == COST_EVERY_COPY && !lab_owns(topology);
}

const char *risk_step_refusal(struct arena *arena, const struct step *step,
                              const struct topology *topology)
{
    bool gap = step->kind == STEP_FAULT && step->lack == NULL &&
               fault_leaves_gap(step->fault, step->params);

    if ((step->cost != COST_EVERY_COPY && !gap) || lab_owns(topology))
        return NULL;
    return arena_printf(arena, "%s %s, and needs --risk-all-data", step->name,
                        gap ? "can leave a lasting gap in the archive" : "puts all data at risk");
}

const char *risk_refusal(struct arena *arena, const struct scenario *scenario,
                         const struct topology *topology, bool risk_all_data)
{
    for (size_t i = 0; !risk_all_data && i < scenario->step_count; i++) {
        const char *refusal = risk_step_refusal(arena, &scenario->steps[i], topology);

        if (refusal != NULL)
            return arena_printf(arena, "step %s", refusal);
    }
    return NULL;
}

/* ---- the trial of the power driver ---- */

/* A scenario with `only-if: data-kept` has a trial of its own. */
static bool lacks_trial(const struct scenario *scenario, const struct step *step)
{
    for (size_t i = 0; scenario->steps[i].of_trial; i++)
        if (scenario->steps[i].fault == step->fault)
            return false;
    return step->cost == COST_EVERY_COPY && plan_needs_power(step) && !step->risks_all_data;
}

/* Puts the step's fault on one standby, and a wait for its return, before all other steps. */
static void add_trial(struct arena *arena, struct scenario *scenario, const struct step *step)
{
    enum { ADDED = 2 };
    struct step *steps = arena_array(arena, scenario->step_count + ADDED + 1, sizeof *steps);
    const char *name = arena_printf(arena, POWER_TRIAL "%s", step->name);

    steps[0] = (struct step){.name = name,
                             .kind = STEP_FAULT,
                             .fault = step->fault,
                             .at = step->at,
                             .target = {.role = "standby", .nth = 1},
                             .params = step->params,
                             .end = &end_conditions[END_AT_TIME],
                             .hold_ms = MIN(step->hold_ms, TRIAL_HOLD_MS),
                             .cost = COST_MEMBER_COPY,
                             .of_trial = true,
                             .expect = {.failover = FAILOVER_ANY, .writes = WRITES_MAY_STALL},
                             .optional = step->optional};
    steps[1] = (struct step){.name = arena_printf(arena, "%s.healthy", name),
                             .kind = STEP_PAUSE,
                             .at = step->at,
                             .pause_ms = scenario->recovery_ms,
                             .end = &end_conditions[END_WHEN_HEALTHY],
                             .of_trial = true,
                             .expect = {.failover = FAILOVER_ANY, .writes = WRITES_ANY}};
    for (size_t i = 0; i < scenario->step_count; i++) {
        struct step *moved = &steps[ADDED + i];

        *moved = scenario->steps[i];
        moved->reference = moved->timing == STEP_AT_START ? ADDED - 1 : moved->reference + ADDED;
        moved->timing = moved->timing == STEP_AT_START ? STEP_AFTER : moved->timing;
    }
    scenario->steps = steps;
    scenario->step_count += ADDED;
}

static bool can_try_power(struct arena *arena, const struct topology *topology)
{
    return topology_has_power(topology) && ha_list_members(topology, arena).count > 1;
}

void risk_resolve(struct arena *arena, const struct topology *topology, struct scenario *scenario)
{
    set_costs(topology, scenario);
    for (size_t i = 0; i < scenario->step_count; i++)
        if (lacks_trial(scenario, &scenario->steps[i]) && can_try_power(arena, topology))
            add_trial(arena, scenario, &scenario->steps[i]);
}

/* ---- the restore ---- */

bool risk_needs_restore(const struct step *step)
{
    return step->cost == COST_EVERY_COPY && risk_erases(step);
}

const char *risk_restore_lack(struct arena *arena, const struct topology *topology,
                              const struct ha_driver *driver)
{
    if (!ha_may(driver, HA_RESTORE))
        return arena_printf(arena, "with HA manager %s Ordeal cannot restore it from an archive",
                            driver->name);
    return topology->archive.tool == NULL ? "the topology has no archive to restore from" : NULL;
}

/* Steps that begin together leave no time for a rebuild between them. */
static bool erase_all(struct arena *arena, const struct scenario *scenario,
                      const struct topology *topology, const struct plan_span *spans,
                      int64_t start_ms)
{
    const struct ha_state state =
        healthy_state(arena, topology, topology_first(topology, ROLE_DATABASE));
    bool *erased = arena_array(arena, state.count + 1, sizeof *erased);
    uint64_t random = 0;
    const struct target_scope scope = {.topology = topology, .state = &state, .random = &random};

    for (size_t i = 0; i < scenario->step_count; i++) {
        struct target_nodes nodes;
        struct error ignored;

        if (!risk_erases(&scenario->steps[i]) || spans[i].start_ms != start_ms ||
            target_resolve(arena, &scenario->steps[i].target, &scope, &nodes, &ignored) !=
                STATUS_OK)
            continue;
        for (size_t j = 0; j < state.count; j++)
            erased[j] = erased[j] || target_includes(&nodes, state.members[j].node);
    }
    for (size_t j = 0; j < state.count; j++)
        if (!erased[j])
            return false;
    return true;
}

const char *risk_unrecoverable(struct arena *arena, const struct scenario *scenario,
                               const struct topology *topology, const struct ha_driver *driver)
{
    const char *lack = risk_restore_lack(arena, topology, driver);
    struct plan_span *spans;

    if (lack == NULL || plan_spans(arena, scenario, &spans, NULL) != STATUS_OK)
        return NULL;
    for (size_t i = 0; i < scenario->step_count; i++)
        if (risk_erases(&scenario->steps[i]) &&
            erase_all(arena, scenario, topology, spans, spans[i].start_ms))
            return arena_printf(arena, "step %s destroys the data of every database node, and %s",
                                scenario->steps[i].name, lack);
    return NULL;
}

/* ---- the plan ---- */

static const char *cluster_condition(struct arena *arena, const struct step *step,
                                     const struct topology *topology,
                                     const struct ha_driver *driver)
{
    if (step->risks_all_data)
        return "a member that has kept its data through this fault in an earlier step";
    if (step->cost == COST_NOTHING || topology->url != NULL)
        return NULL;
    if (!risk_takes_copy(step))
        return arena_printf(arena, "the consent of every database node: its policy must allow %s",
                            step->fault->name);
    if (step->cost != COST_EVERY_COPY || !(plan_needs_power(step) || risk_erases(step)))
        return plan_needs_power(step) || step->cost == COST_ARCHIVE
                   ? NULL
                   : "another healthy member, and a layout that can be rebuilt";
    if (plan_needs_power(step))
        return can_try_power(arena, topology)
                   ? "a standby that has kept its data through this fault; the run begins with "
                     "that trial"
                   : "a trial of the power driver on a standby, which this topology does not allow";
    const char *lack = risk_restore_lack(arena, topology, driver);
    return lack != NULL
               ? arena_printf(arena, "another healthy member with the data, because %s", lack)
               : "a restore of the archive on the primary's host; the run begins with that trial. "
                 "One member keeps a copy of its data";
}

const char *risk_condition(struct arena *arena, const struct step *step,
                           const struct topology *topology, const struct ha_driver *driver)
{
    const char *condition = cluster_condition(arena, step, topology, driver);

    if (risk_step_refusal(arena, step, topology) == NULL)
        return condition;
    return condition != NULL ? arena_printf(arena, "--risk-all-data, and %s", condition)
                             : "--risk-all-data";
}
