/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/primaries.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/walk.h"

/* Direct probes write every 20 ms; a longer pause than this ends a period. */
#define PAUSE_NS NS_PER_SECOND

const char *primaries_owner(const struct primaries *primaries, uint32_t timeline)
{
    for (size_t i = 0; i < primaries->owner_count; i++)
        if (primaries->owners[i].timeline == timeline)
            return primaries->owners[i].node;
    return NULL;
}

/* The first source that names a timeline's node decides. */
static void add_owner(struct primaries *primaries, uint32_t timeline, const char *node)
{
    size_t count = primaries->owner_count;

    if (timeline == 0 || node == NULL || primaries_owner(primaries, timeline) != NULL)
        return;
    primaries->owners = arena_grow(primaries->arena, primaries->owners, count, count + 1,
                                   sizeof *primaries->owners);
    primaries->owners[primaries->owner_count++] = (struct timeline_owner){timeline, node};
}

/* `role`: that the event must state, or NULL. */
static void add_events(struct primaries *primaries, const struct record *record, const char *name,
                       const char *role)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(record, name, &index)) != NULL;)
        if (role == NULL || strcmp(json_text(event, "role", ""), role) == 0)
            add_owner(primaries, (uint32_t) json_number(event, "timeline", 0),
                      json_text(event, "node", NULL));
}

static void add_write(struct primaries *primaries, const char *node, uint32_t timeline,
                      int64_t at_ns)
{
    size_t count = primaries->period_count;

    for (size_t i = 0; i < count; i++) {
        struct direct_writes *period = &primaries->periods[i];
        if (period->timeline != timeline || strcmp(period->node, node) != 0 ||
            at_ns < period->from_ns - PAUSE_NS || at_ns > period->until_ns + PAUSE_NS)
            continue;
        period->from_ns = at_ns < period->from_ns ? at_ns : period->from_ns;
        period->until_ns = at_ns > period->until_ns ? at_ns : period->until_ns;
        return;
    }
    primaries->periods = arena_grow(primaries->arena, primaries->periods, count, count + 1,
                                    sizeof *primaries->periods);
    primaries->periods[primaries->period_count++] =
        (struct direct_writes){node, timeline, at_ns, at_ns};
}

/* Without an endpoint address every client chooses its node itself. */
static void read_ledgers(struct primaries *primaries, struct primaries *by_clients,
                         const struct record *record)
{
    bool clients_know = endpoint_address(record, primaries->arena) == NULL;
    struct walk walk;

    walk_begin(&walk, record, primaries->arena);
    while (walk_next(&walk)) {
        const struct ledger_record *at = walk.at;
        if (walk.client == NULL || at->kind != LEDGER_OUTCOME || at->class != LEDGER_ACKED)
            continue;
        uint32_t timeline = at->timeline != 0 ? at->timeline : walk.client->timeline;
        if (walk.client->role == LEDGER_DIRECT)
            add_write(primaries, walk.nodes[walk.node], timeline, at->done_ns);
        else if (clients_know)
            add_owner(by_clients, timeline, walk.nodes[walk.node]);
    }
}

struct primaries primaries_read(const struct record *record, struct arena *arena)
{
    struct primaries primaries = {.arena = arena}, by_clients = {.arena = arena};

    read_ledgers(&primaries, &by_clients, record);
    for (size_t i = 0; i < primaries.period_count; i++)
        add_owner(&primaries, primaries.periods[i].timeline, primaries.periods[i].node);
    add_events(&primaries, record, "member", "primary");
    add_events(&primaries, record, "ha.promote", NULL);
    add_events(&primaries, record, "timeline", NULL);
    for (size_t i = 0; i < by_clients.owner_count; i++)
        add_owner(&primaries, by_clients.owners[i].timeline, by_clients.owners[i].node);
    return primaries;
}

struct direct_writes primaries_writer(const struct primaries *primaries, int64_t from_ns,
                                      int64_t until_ns)
{
    struct direct_writes best = {0};

    for (size_t i = 0; i < primaries->period_count; i++) {
        const struct direct_writes *period = &primaries->periods[i];
        if (period->until_ns <= from_ns || period->from_ns >= until_ns)
            continue;
        if (best.node == NULL || period->timeline > best.timeline ||
            (period->timeline == best.timeline && period->from_ns > best.from_ns))
            best = *period;
    }
    best.from_ns = best.from_ns > from_ns ? best.from_ns : from_ns;
    best.until_ns = best.until_ns < until_ns ? best.until_ns : until_ns;
    return best;
}
