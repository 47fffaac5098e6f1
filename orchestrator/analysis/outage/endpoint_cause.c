/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/endpoint_cause.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/text.h"
#include "lib/data/ledger_server.h"

/* Any proxy needs a moment to notice a new primary. */
static constexpr int64_t LEAST_NS = NS_PER_SECOND;

/* What became of the attempts through the endpoint. */
struct outcomes {
    const struct primaries *primaries;
    const struct write_period *writer;
    const char *const *databases;
    uint64_t count, read_only;
    const char *wrong_node; /* that one of them reached; NULL: none, or not known */
    bool misrouted;
};

/* The node of an attempt that never had a session says nothing about the routing. */
static void add_outcome(struct outcomes *outcomes, const struct failed_attempt *attempt)
{
    const struct write_period *writer = outcomes->writer;
    const char *node = outcomes->primaries->outage->nodes[attempt->node];
    bool reached = attempt->read_only || attempt->connected;
    bool old_timeline = reached && attempt->timeline != 0 && attempt->timeline < writer->timeline;

    if (attempt->scheduled_ns < writer->from_ns)
        return;
    if (!text_is_one_of(node, outcomes->databases))
        node = old_timeline ? primaries_owner(outcomes->primaries, attempt->timeline) : NULL;
    bool elsewhere = reached && node != NULL && strcmp(node, writer->node) != 0;
    outcomes->count++;
    outcomes->read_only += attempt->read_only;
    outcomes->misrouted = outcomes->misrouted || attempt->read_only || old_timeline || elsewhere;
    if (elsewhere)
        outcomes->wrong_node = node;
}

/*
 * Only the second half counts: at first, clients still wait for the primary that has failed. A
 * write that a former primary acknowledged has failed, too.
 */
static struct outcomes read_outcomes(const struct record *record, const struct primaries *primaries,
                                     const struct write_period *writer)
{
    const struct outage *outage = primaries->outage;
    int64_t from_ns = writer->from_ns + (writer->until_ns - writer->from_ns) / 2;
    struct outcomes outcomes = {.primaries = primaries,
                                .writer = writer,
                                .databases = database_nodes(record, outage->arena)};
    size_t failures_end = outage_failure_index(outage, writer->until_ns);
    size_t acks_end = outage_ack_index(outage, writer->until_ns);

    for (size_t i = outage_failure_index(outage, from_ns); i < failures_end; i++)
        add_outcome(&outcomes, &outage->failures.items[i]);
    for (size_t i = outage_ack_index(outage, from_ns); i < acks_end; i++) {
        const struct ack *ack = &outage->acks[i];
        add_outcome(&outcomes, &(struct failed_attempt){.scheduled_ns = ack->scheduled_ns,
                                                        .timeline = ack->timeline,
                                                        .node = ack->node,
                                                        .connected = true});
    }
    return outcomes;
}

static const char *destination_text(const struct primaries *primaries,
                                    const struct write_period *writer, const char *node)
{
    if (node == NULL)
        return "a server that is not the primary";
    EACH (owner, primaries->owners)
        if (owner->timeline < writer->timeline && strcmp(owner->node, node) == 0)
            return arena_printf(primaries->outage->arena, "the old primary %s", node);
    return arena_printf(primaries->outage->arena, "the standby %s", node);
}

struct endpoint_cause endpoint_cause_find(const struct record *record,
                                          const struct primaries *primaries, int64_t from_ns,
                                          int64_t until_ns)
{
    struct arena *arena = primaries->outage->arena;
    const char *endpoint = endpoint_address(record, arena);
    struct write_period writer = primaries_writer(primaries, from_ns, until_ns);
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
