/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/novelty.h"

#include <string.h>

#include "lib/schema/values.h"

/* A new state outweighs everything else. */
static const double state_weight = 8, pairs_weight = 1, moments_weight = 1;

/* ---- the state of the cluster ---- */

static bool lasts_until(const struct placement *placement, const struct schedule *schedule,
                        size_t index, int64_t end_ms)
{
    const struct scheduled *fault = &schedule->items[index];

    if (fault->moment == MOMENT_REJOIN)
        return false;
    if (!fault->choice->fault->holds)
        return placement->catalog->ha->driver->process == NULL &&
               (fault->choice->impact & IMPACT_BRIEF) == 0;
    return schedule_earliest_ms(schedule, index) + fault->hold_ms >= end_ms;
}

/* Those that last until the HA manager has reacted to the last fault. */
static unsigned lasting_faults(const struct placement *placement, const struct schedule *schedule)
{
    const struct catalog *catalog = placement->catalog;
    bool lost = placement_radius(placement, (1U << schedule->count) - 1).primary_lost;
    int64_t last_ms = 0;
    unsigned which = 0;

    for (size_t i = 0; i < schedule->count; i++)
        if (schedule->items[i].moment == MOMENT_ANY)
            last_ms = schedule_earliest_ms(schedule, i);
    for (size_t i = 0; i < schedule->count; i++) {
        int64_t wait_ms = lost && schedule->items[i].moment == MOMENT_ANY ? catalog->failover_ms
                                                                          : catalog->reaction_ms;

        which |= lasts_until(placement, schedule, i, last_ms + wait_ms) ? 1U << i : 0;
    }
    return which;
}

/*
 * "state behind down lost": what happened to standbys and to the primary, in order. It weighs more
 * for each time that standbys fail under a working primary, because the nodes then diverge.
 */
static void add_state(const struct placement *placement, const struct schedule *schedule,
                      json_t *traits)
{
    static const char *const words[] = {[STANDBY_BEHIND] = "behind", [STANDBY_DOWN] = "down"};
    unsigned lasting = lasting_faults(placement, schedule);
    const struct blast_radius last = placement_radius(placement, lasting);
    struct blast_radius before = placement_radius(placement, 0);
    const char *text = "state";
    double weight = state_weight;

    for (size_t i = 0; i < schedule->count; i++) {
        const struct blast_radius now = placement_radius(placement, lasting & ((2U << i) - 1));
        bool loses = now.primary_lost && !before.primary_lost, first = true;

        for (size_t j = 0; !loses && j < placement->state->count; j++) {
            if (before.members[j] != STANDBY_STREAMING || now.members[j] == STANDBY_STREAMING)
                continue;
            text = arena_printf(placement->arena, "%s%s%s", text, first ? " " : "+",
                                words[last.members[j]]);
            weight += first && !now.primary_lost ? state_weight : 0;
            first = false;
        }
        text = loses ? arena_printf(placement->arena, "%s lost", text) : text;
        before = now;
    }
    json_object_set_new(traits, text, json_real(weight));
}

/* ---- all traits ---- */

static void add_pairs(struct arena *arena, const struct schedule *schedule, json_t *traits)
{
    double pairs = (double) (schedule->count * (schedule->count - 1)) / 2;

    for (size_t i = 0; i < schedule->count; i++) {
        for (size_t j = 0; j < i; j++) {
            const char *one = schedule->items[i].choice->fault->name,
                       *other = schedule->items[j].choice->fault->name;
            bool sorted = strcmp(one, other) < 0;

            json_object_set_new(
                traits,
                arena_printf(arena, "pair %s %s", sorted ? one : other, sorted ? other : one),
                json_real(pairs_weight / pairs));
        }
    }
}

static void add_moments(struct arena *arena, const struct schedule *schedule, json_t *traits)
{
    EACH (fault, *schedule)
        json_object_set_new(traits,
                            arena_printf(arena, "moment %s %s %u", moment_name(fault->moment),
                                         fault->choice->role, fault->choice->impact),
                            json_real(moments_weight / (double) schedule->count));
}

json_t *novelty_traits(const struct placement *placement, const struct schedule *schedule)
{
    json_t *traits = json_object();

    add_state(placement, schedule, traits);
    add_pairs(placement->arena, schedule, traits);
    add_moments(placement->arena, schedule, traits);
    return traits;
}

/* Counting this schedule. */
static int64_t times_tried(const json_t *tried, const char *trait)
{
    return 1 + values_int((struct values){tried}, trait).value;
}

double novelty_score(const json_t *tried, json_t *traits)
{
    const struct values weights = {traits};
    double score = 0;

    for (const char *trait = NULL; (trait = values_next_key(weights, trait)) != NULL;)
        score += values_real(weights, trait).value / (double) times_tried(tried, trait);
    return score;
}

void novelty_count(json_t *tried, json_t *traits)
{
    for (const char *trait = NULL;
         (trait = values_next_key((struct values){traits}, trait)) != NULL;)
        json_object_set_new(tried, trait, json_integer(times_tried(tried, trait)));
}
