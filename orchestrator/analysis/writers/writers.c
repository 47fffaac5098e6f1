/* SPDX-License-Identifier: MIT */
/*
 * A writer is a node on a timeline. Each write extends the interval of its writer, so the order of
 * the records does not matter, and nothing is kept for a single write. Consecutive writes mostly
 * have the same writer, so the search starts at that of the previous one.
 */
#include "orchestrator/analysis/writers/writers.h"

#include <string.h>
#include <sys/param.h>

bool writers_is_write(const struct walk *walk)
{
    return walk->client != NULL && walk->at->kind == LEDGER_OUTCOME &&
           (walk->at->class == LEDGER_ACKED || walk->at->class == LEDGER_WEAK);
}

static bool wrote(const struct writer *writer, const struct walk *walk)
{
    return writer->node == walk->client->node && writer->timeline == walk_timeline(walk);
}

size_t writers_find(const struct writers *writers, const struct walk *walk)
{
    size_t i = 0;

    if (writers->count > 0 && wrote(&writers->items[writers->latest], walk))
        return writers->latest;
    while (i < writers->count && !wrote(&writers->items[i], walk))
        i++;
    return i;
}

static void count_write(struct writers *writers, const struct walk *walk)
{
    writers->latest = writers_find(writers, walk);
    if (writers->latest == writers->count) {
        struct writer added = {.node = walk->client->node,
                               .identified = walk_node_is_known(walk, walk->client->node),
                               .timeline = walk_timeline(walk),
                               .first_ns = INT64_MAX,
                               .last_ns = INT64_MIN};

        ROOM_APPEND(*writers, walk->arena, added);
    }
    struct writer *writer = &writers->items[writers->latest];
    writer->rows++;
    writer->first_ns = MIN(writer->first_ns, walk->at->done_ns);
    writer->last_ns = MAX(writer->last_ns, walk->at->done_ns);
}

/* The probe has written to that server before, while the endpoint did. */
static void note_withheld(struct writers *writers, const struct walk *walk)
{
    size_t i = writers_find(writers, walk);

    if (i < writers->count)
        writers->items[i].withheld_ns = MAX(writers->items[i].withheld_ns, walk->at->sent_ns);
}

static void *begin_pass(struct analysis *analysis)
{
    struct writers *writers = arena_alloc(analysis->arena, sizeof *writers);

    writers->directs = direct_probes_new(analysis->record, analysis->arena);
    writers->sessions = sessions_new(analysis->arena);
    writers->last_start_ns = INT64_MIN;
    writers->first_exit_ns = INT64_MAX;
    return writers;
}

static void add_record(void *state, const struct walk *walk)
{
    struct writers *writers = state;
    const struct ledger_record *at = walk->at;

    if (at->kind == LEDGER_OUTCOME)
        writers->last_start_ns = MAX(writers->last_start_ns, at->scheduled_ns);
    if (at->kind == LEDGER_END)
        writers->first_exit_ns = MIN(writers->first_exit_ns, at->done_ns);
    if (walk->client == NULL)
        return;
    if (writers_is_write(walk))
        count_write(writers, walk);
    else if (at->kind != LEDGER_INTENT)
        sessions_add(writers->sessions, walk);
    if (walk->client->role != LEDGER_DIRECT)
        return;
    if (at->kind == LEDGER_SESSION)
        writers->probed[walk->node] = true;
    if (at->kind == LEDGER_OUTCOME && strcmp(at->sqlstate, LEDGER_WITHHELD) == 0)
        note_withheld(writers, walk);
    direct_probes_add(writers->directs, walk);
}

static void end_pass(void *state, const struct walk *walk)
{
    struct writers *writers = state;

    writers->walk = *walk;
    direct_probes_sort(writers->directs);
    writers->spacing_ns = direct_probes_spacing(writers->directs);
}

const struct collector writers_collector = {
    .kinds = 1U << LEDGER_SESSION | 1U << LEDGER_INTENT | 1U << LEDGER_OUTCOME | 1U << LEDGER_END,
    .begin = begin_pass,
    .add = add_record,
    .end = end_pass,
};

const struct writers *writers_of(struct analysis *analysis)
{
    return pass_result(analysis, &writers_collector);
}
