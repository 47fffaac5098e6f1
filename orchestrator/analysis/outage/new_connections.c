/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/new_connections.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/ledger_server.h"
#include "orchestrator/analysis/walk.h"

/* The probe waits a second for a connection: an earlier failure came from the other side. */
enum { REFUSED_WITHIN_MS = 900 };

struct attempt {
    int64_t from_ns, until_ns;
    bool refused;
};

struct probe {
    const struct outage *outage;
    size_t count, room;
    struct attempt *attempts; /* by from_ns */
    int64_t spacing_ns;
};

/* --- the attempts ----------------------------------------------------------------------------- */

/* Only an attempt that failed to connect records when it began; the others began on schedule. */
static struct attempt attempt_of(const struct ledger_record *at)
{
    bool connecting = at->phase == LEDGER_CONNECTING;
    struct attempt attempt = {.from_ns =
                                  connecting && at->sent_ns != 0 ? at->sent_ns : at->scheduled_ns,
                              .until_ns = at->done_ns};

    if (at->class != LEDGER_ACKED &&
        strncmp(at->sqlstate, LEDGER_BACKLOG, sizeof at->sqlstate) != 0)
        attempt.refused = at->sqlstate[0] != '\0' ||
                          attempt.until_ns - attempt.from_ns < REFUSED_WITHIN_MS * NS_PER_MS;
    return attempt;
}

static int compare_attempts(const void *left, const void *right)
{
    const struct attempt *a = left;
    const struct attempt *b = right;

    return a->from_ns < b->from_ns ? -1 : a->from_ns > b->from_ns;
}

static void add_attempt(struct probe *probe, struct attempt attempt)
{
    if (probe->count == probe->room) {
        size_t room = probe->room == 0 ? 1024 : probe->room * 2;
        probe->attempts = arena_grow(probe->outage->arena, probe->attempts, probe->room, room,
                                     sizeof *probe->attempts);
        probe->room = room;
    }
    probe->attempts[probe->count++] = attempt;
}

static void read_probe(struct probe *probe, const struct record *record)
{
    struct series spacings = {.arena = probe->outage->arena};
    struct walk walk;

    walk_begin(&walk, record, probe->outage->arena);
    while (walk_next(&walk))
        if (walk.client != NULL && walk.client->role == LEDGER_ENDPOINT_NEW &&
            walk.at->kind == LEDGER_OUTCOME)
            add_attempt(probe, attempt_of(walk.at));
    if (probe->count > 1)
        qsort(probe->attempts, probe->count, sizeof *probe->attempts, compare_attempts);
    for (size_t i = 1; i < probe->count; i++)
        if (probe->attempts[i].from_ns > probe->attempts[i - 1].from_ns)
            series_add(&spacings, probe->attempts[i].from_ns - probe->attempts[i - 1].from_ns);
    series_sort(&spacings);
    probe->spacing_ns = series_quantile(&spacings, 50);
}

/* --- the gaps --------------------------------------------------------------------------------- */

/* An attempt in flight observes; pauses of up to three spacings are the probe's normal pace. */
static void add_observation(const struct probe *probe, struct connection_gap *item)
{
    int64_t covered_ns = item->gap.begin_ns;

    for (size_t i = 0; i < probe->count && probe->attempts[i].from_ns <= item->gap.end_ns; i++) {
        const struct attempt *attempt = &probe->attempts[i];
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

    for (size_t i = 0; i < outage->gap_count; i++) {
        const struct gap *other = &outage->gaps[i];
        if (other->begin_ns < gap->end_ns && other->end_ns > gap->begin_ns &&
            other->end_ns - other->begin_ns > longest_ns)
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
    if (!item.own || length_ns < floor_ns)
        return;
    found->items = arena_grow(probe->outage->arena, found->items, found->count, found->count + 1,
                              sizeof *found->items);
    found->items[found->count++] = item;
}

struct new_connections new_connections_find(const struct record *record,
                                            const struct outage *outage, int64_t from_ns,
                                            int64_t floor_ns)
{
    struct probe probe = {.outage = outage};
    struct new_connections found = {0};

    read_probe(&probe, record);
    if (probe.count < 2)
        return found;
    found.probed = true;
    int64_t begin_ns = probe.attempts[0].from_ns, end_ns = probe.attempts[probe.count - 1].from_ns;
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
