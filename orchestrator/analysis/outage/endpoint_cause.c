/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/endpoint_cause.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/ledger_server.h"
#include "orchestrator/analysis/walk.h"

/* Any proxy needs a moment to notice a new primary. */
#define LEAST_NS NS_PER_SECOND

/* What became of the attempts through the endpoint. */
struct outcomes {
    uint64_t count, read_only;
    const char *wrong_node; /* that one of them reached; NULL: none, or not known */
    bool misrouted;
};

static bool is_listed(const char *const *names, const char *name)
{
    while (*names != NULL && strcmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

/* The node of an attempt that never had a session says nothing about the routing. */
static void add_outcome(struct outcomes *outcomes, const struct walk *walk,
                        const struct primaries *primaries, const struct direct_writes *writer,
                        const char *const *databases)
{
    const struct ledger_record *at = walk->at;
    const char *node = walk->nodes[walk->node];
    bool read_only = strncmp(at->sqlstate, LEDGER_READ_ONLY, sizeof at->sqlstate) == 0;
    bool reached = read_only || at->phase != LEDGER_CONNECTING;
    bool old_timeline = reached && at->timeline != 0 && at->timeline < writer->timeline;

    if (!is_listed(databases, node))
        node = old_timeline ? primaries_owner(primaries, at->timeline) : NULL;
    bool elsewhere = reached && node != NULL && strcmp(node, writer->node) != 0;
    outcomes->count++;
    outcomes->read_only += read_only;
    outcomes->misrouted = outcomes->misrouted || read_only || old_timeline || elsewhere;
    if (elsewhere)
        outcomes->wrong_node = node;
}

/* Only the second half counts: at first, clients still wait for the primary that has failed. */
static struct outcomes read_outcomes(const struct record *record, const struct primaries *primaries,
                                     const struct direct_writes *writer)
{
    const char *const *databases = database_nodes(record, primaries->arena);
    int64_t from_ns = writer->from_ns + (writer->until_ns - writer->from_ns) / 2;
    struct outcomes outcomes = {0};
    struct walk walk;

    walk_begin(&walk, record, primaries->arena);
    while (walk_next(&walk))
        if (walk.client != NULL && walk.client->role != LEDGER_DIRECT &&
            walk.at->kind == LEDGER_OUTCOME && walk.at->scheduled_ns >= writer->from_ns &&
            walk.at->done_ns >= from_ns && walk.at->done_ns < writer->until_ns)
            add_outcome(&outcomes, &walk, primaries, writer, databases);
    return outcomes;
}

static const char *destination_text(const struct primaries *primaries,
                                    const struct direct_writes *writer, const char *node)
{
    if (node == NULL)
        return "a server that is not the primary";
    for (size_t i = 0; i < primaries->owner_count; i++)
        if (primaries->owners[i].timeline < writer->timeline &&
            strcmp(primaries->owners[i].node, node) == 0)
            return arena_printf(primaries->arena, "the old primary %s", node);
    return arena_printf(primaries->arena, "the standby %s", node);
}

struct endpoint_cause endpoint_cause_find(const struct record *record,
                                          const struct primaries *primaries, int64_t from_ns,
                                          int64_t until_ns)
{
    struct arena *arena = primaries->arena;
    const char *endpoint = endpoint_address(record, arena);
    struct direct_writes writer = primaries_writer(primaries, from_ns, until_ns);
    struct endpoint_cause cause = {.ns = writer.until_ns - writer.from_ns};

    if (endpoint == NULL || writer.node == NULL || cause.ns < LEAST_NS)
        return (struct endpoint_cause){0};
    struct outcomes outcomes = read_outcomes(record, primaries, &writer);
    if (outcomes.count == 0)
        return (struct endpoint_cause){0};
    const char *direct = arena_printf(arena, "while %s accepted direct writes for %.1f s",
                                      writer.node, in_ms(cause.ns) / 1000);
    if (outcomes.misrouted)
        cause.text = arena_printf(
            arena, "the endpoint %s kept sending clients to %s%s %s", endpoint,
            destination_text(primaries, &writer, outcomes.wrong_node),
            outcomes.read_only > 0 ? " (read-only, SQLSTATE " LEDGER_READ_ONLY ")" : "", direct);
    else
        cause.text =
            arena_printf(arena, "writes through the endpoint %s failed %s", endpoint, direct);
    return cause;
}
