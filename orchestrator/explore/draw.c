/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/draw.h"

#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/explore/effect.h"
#include "orchestrator/explore/novelty.h"

enum { CANDIDATES = 4000, GRAIN_MS = 100, SHORT_MS = 1500, GAP_MS = 1000 };

struct draft {
    struct drawing *drawing;
    const struct catalog *catalog;
    struct placement placement;
    struct schedule schedule;
    int loss; /* the fault with which the primary is lost, or -1 */
};

static size_t below(const struct draft *draft, size_t limit)
{
    return (size_t) (random_next(&draft->drawing->random) % limit);
}

static bool chance(const struct draft *draft, size_t percent)
{
    return below(draft, 100) < percent;
}

static int64_t between(const struct draft *draft, int64_t least_ms, int64_t most_ms)
{
    return least_ms +
           GRAIN_MS * (int64_t) below(draft, (size_t) ((most_ms - least_ms) / GRAIN_MS) + 1);
}

/* ---- nodes ---- */

static size_t count_role(const struct draft *draft, const char *role)
{
    const struct target_scope scope = {.topology = draft->catalog->ha->topology,
                                       .state = draft->placement.state};
    const struct target all = {.role = role, .mode = TARGET_ALL};
    struct target_nodes nodes = {0};
    struct error ignored;

    return target_resolve(draft->placement.arena, &all, &scope, &nodes, &ignored) == STATUS_OK
               ? nodes.count
               : 0;
}

static struct target one_of(const struct draft *draft, const char *role)
{
    size_t count = count_role(draft, role);

    return (struct target){
        .role = role,
        .nth = strcmp(role, "primary") == 0 ? 0 : 1 + (int64_t) below(draft, count > 0 ? count : 1),
        .as_of_start = true};
}

/* Replication links are drawn most often. Only a link that is in use can be slowed down. */
static struct target peers_of(const struct draft *draft, const struct choice *choice)
{
    static const char *const groups[] = {"standby", "others", "client-or-proxy", "dcs"};
    const char *group = groups[below(draft, draft->catalog->ha->driver->uses_dcs ? 4 : 3)];
    bool on_primary = strcmp(choice->role, "primary") == 0;

    if (chance(draft, 50))
        return one_of(draft, on_primary ? "standby" : "primary");
    if (choice->impact == 0 && !on_primary)
        group = "others";
    return (struct target){.role = group, .mode = TARGET_ALL, .as_of_start = group == groups[0]};
}

/* ---- times ---- */

/* The last one that waits for neither the HA manager nor the end of another. */
static int last_plain(const struct schedule *schedule)
{
    int last = (int) schedule->count - 1;

    while (last > 0 && schedule->items[last].moment != MOMENT_ANY)
        last--;
    return last;
}

static bool comes_back(const struct draft *draft, const struct scheduled *fault)
{
    return fault->choice->impact != 0 && fault->moment == MOMENT_ANY &&
           (fault->choice->fault->holds || draft->catalog->ha->driver->process != NULL ||
            (fault->choice->impact & IMPACT_BRIEF) != 0);
}

static void draw_start(const struct draft *draft, struct scheduled *fault)
{
    const struct schedule *schedule = &draft->schedule;
    size_t earlier = below(draft, schedule->count);

    if (draft->loss >= 0 && chance(draft, 60)) {
        fault->other = draft->loss;
        fault->moment = chance(draft, 50) ? MOMENT_ELECTION : MOMENT_PROMOTION;
        fault->offset_ms = draft->catalog->failover_ms;
    } else if (comes_back(draft, &schedule->items[earlier]) && chance(draft, 25)) {
        fault->other = (int) earlier;
        fault->moment = MOMENT_REJOIN;
        fault->offset_ms = between(draft, GRAIN_MS, draft->catalog->limits.cycle_ms);
    } else {
        fault->other = last_plain(schedule);
        fault->offset_ms = between(draft, GAP_MS, GAP_MS + draft->catalog->limits.cycle_ms);
    }
}

/* Within the promise, a lost node must lead to a failover, however long that takes. */
static bool must_fail_over(const struct draft *draft, size_t index)
{
    const struct choice *choice = draft->schedule.items[index].choice;
    const struct fault *fault = choice->fault;

    return (int) index == draft->loss && !draft->drawing->beyond_quorum &&
           draft->catalog->ha->topology->promise.failover_ms > 0 &&
           fault_failure_kind(fault, choice->params) == FAILURE_NODE;
}

/* Most faults last until the HA manager has had time to react to the last one. */
static void draw_hold(struct draft *draft, size_t index)
{
    const struct catalog *catalog = draft->catalog;
    struct scheduled *fault = &draft->schedule.items[index];
    int64_t end_ms = schedule_earliest_ms(&draft->schedule, (size_t) last_plain(&draft->schedule)) +
                     (draft->loss >= 0 ? catalog->failover_ms : catalog->reaction_ms);

    if (!fault->choice->fault->holds)
        return;
    if (chance(draft, 25)) {
        fault->hold_ms = between(draft, SHORT_MS, SHORT_MS + catalog->limits.cycle_ms);
        return;
    }
    fault->until_failover = must_fail_over(draft, index);
    fault->hold_ms = fault->moment != MOMENT_ANY
                         ? catalog->reaction_ms
                         : end_ms - schedule_earliest_ms(&draft->schedule, index);
}

/* ---- a schedule ---- */

static bool draw_fault(struct draft *draft)
{
    struct schedule *schedule = &draft->schedule;
    const struct choice *choice = &draft->catalog->items[below(draft, draft->catalog->count)];
    struct scheduled fault = {.choice = choice, .target = one_of(draft, choice->role), .other = -1};
    size_t index = schedule->count;

    if (choice_has_peers(choice))
        fault.peers = peers_of(draft, choice);
    if (index > 0)
        draw_start(draft, &fault);
    schedule->items[schedule->count++] = fault;
    if (!placement_add(&draft->placement, schedule, index))
        return false;
    if (draft->loss < 0 && fault.moment == MOMENT_ANY &&
        placement_radius(&draft->placement, 1U << index).primary_lost)
        draft->loss = (int) index;
    return true;
}

static bool draw_candidate(struct draft *draft)
{
    for (size_t count = 2 + below(draft, SCHEDULE_MOST - 1); count > 0; count--)
        if (!draw_fault(draft))
            return false;
    for (size_t i = 0; i < draft->schedule.count; i++)
        draw_hold(draft, i);
    return placement_can_run(&draft->placement, &draft->schedule) &&
           effect_is_expected(&draft->placement, &draft->schedule) &&
           (draft->drawing->beyond_quorum ||
            placement_is_survivable(&draft->placement, &draft->schedule));
}

bool draw_schedule(struct drawing *drawing, const struct ha_state *state,
                   struct schedule *ret_schedule)
{
    OWNED_JSON json_t *best = NULL;
    double best_score = -1;

    for (size_t i = 0; drawing->catalog->count > 0 && i < CANDIDATES; i++) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct draft draft = {
            drawing, drawing->catalog, {arena, drawing->catalog, state, {{0}}}, {0}, -1};

        if (!draw_candidate(&draft))
            continue;
        OWNED_JSON json_t *traits = novelty_traits(&draft.placement, &draft.schedule);
        double score = novelty_score(drawing->tried, traits);
        if (score <= best_score)
            continue;
        best_score = score;
        json_decref(best);
        best = json_incref(traits);
        *ret_schedule = draft.schedule;
    }
    if (best != NULL)
        novelty_count(drawing->tried, best);
    return best != NULL;
}
