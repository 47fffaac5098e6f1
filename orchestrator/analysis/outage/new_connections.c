/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/new_connections.h"

#include <sys/param.h>

#include "lib/base/clock.h"

enum { PACE_MS = 500 }; /* between attempts, unless the server is slow */

struct probe {
    const struct outage *outage;
    int64_t pace_ns;    /* the median spacing of its attempts, at most PACE_MS */
    int64_t longest_ns; /* of its attempts */
};

static struct probe probe_of(const struct outage *outage, int64_t recovered_ns)
{
    const struct connection_attempt *attempts = outage->connections.items;
    size_t count = outage->connections.count;
    size_t usual = series_lower_bound(attempts, count, sizeof *attempts, recovered_ns);
    int64_t spacing_ns =
        series_median_spacing(attempts, usual < 2 ? count : usual, sizeof *attempts);
    struct probe probe = {.outage = outage, .pace_ns = MIN(spacing_ns, PACE_MS * NS_PER_MS)};

    EACH (attempt, outage->connections)
        if (attempt->until_ns - attempt->from_ns > probe.longest_ns)
            probe.longest_ns = attempt->until_ns - attempt->from_ns;
    return probe;
}

/* An attempt in flight observes, and so do attempts that fail at the probe's normal pace. */
static void add_attempt(const struct probe *probe, const struct connection_attempt *attempt,
                        int64_t covered_ns, struct connection_gap *item, struct periods *unobserved)
{
    bool last = item->gap.ended && attempt->until_ns >= item->gap.end_ns;

    if (covered_ns == item->gap.begin_ns)
        item->gap.begin_edge_ns = MAX(attempt->from_ns - covered_ns, 0);
    if (covered_ns == item->gap.begin_ns || last ||
        attempt->from_ns - covered_ns > 3 * probe->pace_ns)
        periods_add(unobserved, covered_ns, attempt->from_ns);
    item->failed = item->failed || !last;
    item->refused = item->refused || attempt->refused;
}

static struct periods read_attempts(const struct probe *probe, struct connection_gap *item)
{
    const struct connection_attempt *attempts = probe->outage->connections.items;
    size_t count = probe->outage->connections.count;
    struct periods unobserved = {.arena = probe->outage->arena};
    int64_t covered_ns = item->gap.begin_ns;

    for (size_t i = series_lower_bound(attempts, count, sizeof *attempts,
                                       item->gap.begin_ns - probe->longest_ns);
         i < count && attempts[i].from_ns <= item->gap.end_ns; i++) {
        if (attempts[i].until_ns <= item->gap.begin_ns)
            continue;
        add_attempt(probe, &attempts[i], covered_ns, item, &unobserved);
        covered_ns = MAX(covered_ns, attempts[i].until_ns);
    }
    return unobserved;
}

/* An attempt that hangs on the former primary does not observe when its successor takes over. */
static void add_blind_end(const struct probe *probe, const struct gap *gap,
                          struct periods *unobserved)
{
    const struct connection_attempt *attempts = probe->outage->connections.items;
    size_t count = probe->outage->connections.count;
    size_t first = series_lower_bound(attempts, count, sizeof *attempts, gap->begin_ns);

    for (size_t i = first + 1; i < count && attempts[i].from_ns <= gap->end_ns; i++)
        if (attempts[i].until_ns == gap->end_ns &&
            attempts[i].from_ns - attempts[i - 1].from_ns > probe->pace_ns * 3 / 2)
            periods_add(unobserved, attempts[i - 1].from_ns, attempts[i].from_ns);
}

/* Between two logins that succeeded, the usual pause of the probe is no gap. */
static void omit_planned_pause(const struct probe *probe, struct gap *gap)
{
    int64_t pause_ns = MIN(gap->begin_edge_ns, probe->pace_ns);

    gap->begin_ns += pause_ns;
    gap->begin_edge_ns -= pause_ns;
}

static int64_t established_within(const struct outage *outage, const struct gap *gap)
{
    int64_t longest_ns = 0;

    if (outage->gap_count == 0)
        return 0;
    for (size_t i = series_lower_bound(&outage->gaps[0].end_ns, outage->gap_count,
                                       sizeof *outage->gaps, gap->begin_ns + 1);
         i < outage->gap_count && outage->gaps[i].begin_ns < gap->end_ns; i++) {
        const struct gap *other = &outage->gaps[i];
        if (other->end_ns - other->begin_ns > longest_ns)
            longest_ns = other->end_ns - other->begin_ns;
    }
    return longest_ns;
}

/* Each edge is known to one spacing of the probe at best. */
static struct connection_gap measure(const struct probe *probe, struct gap gap, int64_t floor_ns)
{
    const struct outage *outage = probe->outage;
    struct connection_gap item = {.gap = gap, .established_ns = established_within(outage, &gap)};
    struct periods unobserved = read_attempts(probe, &item);

    periods_add(&unobserved, gap.begin_ns, gap.begin_ns + probe->pace_ns);
    periods_add(&unobserved, gap.end_ns - probe->pace_ns, gap.end_ns);
    if (outage_timeline_at(outage, gap.end_ns) != outage_timeline_at(outage, gap.begin_ns))
        add_blind_end(probe, &gap, &unobserved);
    if (!item.failed)
        omit_planned_pause(probe, &item.gap);
    outage_set_error(outage, &item.gap, unobserved, &outage->connection_stalls);
    int64_t least_ns = (int64_t) outage_interval(outage, &item.gap).low;
    item.own = item.failed && least_ns > item.established_ns + probe->pace_ns &&
               gap.end_ns - gap.begin_ns - item.gap.stalled_ns >= floor_ns;
    return item;
}

static int64_t length_ns(const struct gap *gap)
{
    return gap->end_ns - gap->begin_ns;
}

static bool may_last(const struct probe *probe, const struct gap *gap, int64_t ns)
{
    return length_ns(gap) + gap->extra_ns + probe->outage->clocks_ns >= ns;
}

static void add_gap(struct new_connections *found, const struct probe *probe, struct gap gap,
                    int64_t floor_ns)
{
    if (length_ns(&gap) <= length_ns(&found->longest.gap) && !may_last(probe, &gap, floor_ns))
        return;
    struct connection_gap item = measure(probe, gap, floor_ns);
    if (length_ns(&item.gap) > length_ns(&found->longest.gap))
        found->longest = item;
    if (may_last(probe, &item.gap, floor_ns))
        ROOM_APPEND(*found, probe->outage->arena, item);
}

/* Of the attempts after the last write. One that still waits has a record for each part of that. */
static void add_rest(struct new_connections *found, const struct probe *probe, struct gap gap,
                     int64_t from_ns, int64_t floor_ns)
{
    bool refused = false;

    EACH (attempt, probe->outage->connections)
        if (attempt->from_ns >= gap.begin_ns) {
            gap.end_ns = MAX(gap.end_ns, attempt->until_ns);
            refused = refused || attempt->refused;
        }
    gap.open = true;
    if (gap.end_ns > from_ns && length_ns(&gap) > (refused ? 1 : 3) * probe->pace_ns)
        add_gap(found, probe, gap, floor_ns);
}

struct new_connections new_connections_find(const struct outage *outage, int64_t from_ns,
                                            int64_t recovered_ns, int64_t floor_ns)
{
    struct probe probe = probe_of(outage, recovered_ns);
    struct new_connections found = {.probed = outage->connections.count >= 2};

    if (!found.probed)
        return found;
    struct gap next = {.begin_ns = outage->connections.items[0].from_ns};
    for (size_t i = 0; i < outage->count; i++) {
        const struct ack *ack = &outage->acks[i];
        if (!ack->new_connection || !ack->counts)
            continue;
        next.end_ns = ack->done_ns;
        next.ended = true;
        if (ack->done_ns > from_ns)
            add_gap(&found, &probe, next, floor_ns);
        next = (struct gap){.begin_ns = ack->done_ns,
                            .extra_ns =
                                ack->done_ns - outage_earliest_ns(&outage->connection_stalls, ack)};
    }
    add_rest(&found, &probe, next, from_ns, floor_ns);
    return found;
}
