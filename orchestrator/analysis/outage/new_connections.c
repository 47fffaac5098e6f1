/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/new_connections.h"

struct probe {
    const struct outage *outage;
    int64_t spacing_ns;
    int64_t longest_ns; /* of its attempts */
};

static struct probe probe_of(const struct outage *outage)
{
    struct probe probe = {.outage = outage,
                          .spacing_ns = series_median_spacing(outage->connections.items,
                                                              outage->connections.count,
                                                              sizeof *outage->connections.items)};

    EACH (attempt, outage->connections)
        if (attempt->until_ns - attempt->from_ns > probe.longest_ns)
            probe.longest_ns = attempt->until_ns - attempt->from_ns;
    return probe;
}

/* An attempt in flight observes; pauses of up to three spacings are the probe's normal pace. */
static void add_observation(const struct probe *probe, struct connection_gap *item)
{
    const struct connection_attempt *attempts = probe->outage->connections.items;
    size_t count = probe->outage->connections.count;
    int64_t covered_ns = item->gap.begin_ns;

    for (size_t i = series_lower_bound(attempts, count, sizeof *attempts,
                                       item->gap.begin_ns - probe->longest_ns);
         i < count && attempts[i].from_ns <= item->gap.end_ns; i++) {
        const struct connection_attempt *attempt = &attempts[i];
        if (attempt->until_ns <= item->gap.begin_ns)
            continue;
        if (attempt->from_ns - covered_ns > 3 * probe->spacing_ns)
            item->unobserved_ns += attempt->from_ns - covered_ns;
        if (attempt->until_ns > covered_ns)
            covered_ns = attempt->until_ns;
        item->refused = item->refused || attempt->refused;
    }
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

/* Each edge is known to one spacing of the probe. */
static struct connection_gap measure(const struct probe *probe, struct gap gap)
{
    struct connection_gap item = {.gap = gap,
                                  .established_ns = established_within(probe->outage, &gap)};
    int64_t edges_ns = 2 * probe->spacing_ns + probe->outage->clocks_ns;

    add_observation(probe, &item);
    item.gap.resolution_ns = edges_ns + item.unobserved_ns;
    item.own = gap.end_ns - gap.begin_ns > item.established_ns + edges_ns;
    return item;
}

static void add_gap(struct new_connections *found, const struct probe *probe, struct gap gap,
                    int64_t floor_ns)
{
    int64_t length_ns = gap.end_ns - gap.begin_ns;
    bool longest = length_ns > found->longest.gap.end_ns - found->longest.gap.begin_ns;

    if (!longest && length_ns < floor_ns)
        return;
    struct connection_gap item = measure(probe, gap);
    if (longest)
        found->longest = item;
    if (item.own && length_ns >= floor_ns)
        ROOM_APPEND(*found, probe->outage->arena, item);
}

struct new_connections new_connections_find(const struct outage *outage, int64_t from_ns,
                                            int64_t floor_ns)
{
    struct probe probe = probe_of(outage);
    struct new_connections found = {.probed = outage->connections.count >= 2};

    if (!found.probed)
        return found;
    int64_t begin_ns = outage->connections.items[0].from_ns;
    int64_t end_ns = outage->connections.items[outage->connections.count - 1].from_ns;
    for (size_t i = 0; i < outage->count; i++) {
        const struct ack *ack = &outage->acks[i];
        if (!ack->new_connection || !ack->counts)
            continue;
        if (ack->done_ns > from_ns)
            add_gap(&found, &probe,
                    (struct gap){.begin_ns = begin_ns, .end_ns = ack->done_ns, .ended = true},
                    floor_ns);
        begin_ns = ack->done_ns;
    }
    if (end_ns > from_ns && end_ns - begin_ns > 3 * probe.spacing_ns)
        add_gap(&found, &probe, (struct gap){.begin_ns = begin_ns, .end_ns = end_ns, .open = true},
                floor_ns);
    return found;
}
