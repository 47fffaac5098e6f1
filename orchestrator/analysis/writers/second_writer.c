/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/writers/second_writer.h"

#include "orchestrator/analysis/writers/sampled.h"
#include "orchestrator/analysis/writers/silenced.h"
#include "orchestrator/analysis/writers/stayed_standby.h"

static void add_all(struct periods *periods, const struct periods *more)
{
    EACH (period, *more)
        periods_add(periods, period->from_ns, period->until_ns);
}

static void add_gaps(struct periods *periods, const struct watched_node *node)
{
    add_all(periods, &node->stalls);
    add_all(periods, &node->pauses);
}

/* A server that answers a probe was not silenced, whatever a power driver has reported. */
static struct periods ruled_out_without_samples(const struct analysis *analysis,
                                                const struct watch *watch, uint16_t node)
{
    struct periods silenced = silenced_periods(analysis, watch->items[node].name);
    struct periods ruled_out = {.arena = analysis->arena};

    EACH (period, silenced)
        if (!direct_probes_answered(watch->probes, node, *period))
            periods_add(&ruled_out, period->from_ns, period->until_ns);
    sessions_in_recovery(watch->sessions, node, &ruled_out);
    return ruled_out;
}

/* When, within the gaps of all nodes, this one could have accepted writes. */
static struct periods could_write(struct analysis *analysis, const struct watch *watch,
                                  uint16_t node, const struct periods *all_gaps)
{
    const struct watched_node *watched = &watch->items[node];
    struct periods possible = periods_common(all_gaps, &watched->writing);
    struct periods ruled_out = ruled_out_without_samples(analysis, watch, node);

    add_gaps(&possible, watched);
    possible = periods_without(&possible, &ruled_out);
    if (possible.count == 0)
        return possible;
    sampled_without_primary(analysis, watched->name, &possible, &ruled_out);
    if (sessions_wait_for_standbys(watch->sessions, node))
        sampled_without_standbys(analysis, watched->name, &possible, &ruled_out);
    possible = periods_without(&possible, &ruled_out);
    if (possible.count > 0 && watched->writing.count == 0)
        stayed_standby(analysis, watched->name, &ruled_out);
    return periods_without(&possible, &ruled_out);
}

static int64_t length_at(const struct periods *periods, int64_t at_ns)
{
    EACH (period, *periods)
        if (period->from_ns <= at_ns && at_ns < period->until_ns)
            return period->until_ns - period->from_ns;
    return 0;
}

static void keep_longest(struct second_writer *longest, const struct periods *both,
                         const struct periods *gaps, struct second_writer found)
{
    struct periods hidden = periods_common(both, gaps);

    EACH (period, hidden) {
        found.from_ns = period->from_ns;
        found.length_ns = period->until_ns - period->from_ns;
        found.gap_ns = length_at(gaps, period->from_ns);
        if (found.length_ns > longest->length_ns)
            *longest = found;
    }
}

/* A pause that is mostly a stall is reported as that stall. */
static void compare(struct second_writer *longest, const struct periods *both,
                    const struct watched_node *node, const struct watched_node *other)
{
    struct periods without_stalls = periods_without(both, &node->stalls);
    struct second_writer pair = {.node = node->name, .other = other->name};

    keep_longest(longest, &without_stalls, &node->pauses, pair);
    pair.stalled = true;
    keep_longest(longest, both, &node->stalls, pair);
}

struct second_writer second_writer_find(struct analysis *analysis, const struct watch *watch)
{
    struct periods all_gaps = {.arena = analysis->arena}, possible[WALK_NODES_MAX];
    struct second_writer longest = {0};

    EACH (node, *watch)
        add_gaps(&all_gaps, node);
    for (size_t i = 0; i < watch->count; i++)
        possible[i] = could_write(analysis, watch, (uint16_t) i, &all_gaps);
    for (size_t i = 0; i < watch->count; i++)
        for (size_t j = 0; j < watch->count; j++) {
            struct periods both = periods_common(&possible[i], &possible[j]);
            if (i != j)
                compare(&longest, &both, &watch->items[i], &watch->items[j]);
        }
    return longest;
}
