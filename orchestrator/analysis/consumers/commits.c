/* SPDX-License-Identifier: MIT */
/*
 * The pass stores the time of each acknowledgment in an array for its client, indexed by sequence
 * number. The arrays are then extended to the clients' highest tokens, so that one index fits both.
 */
#include "orchestrator/analysis/consumers/commits.h"

#include <math.h>
#include <sys/param.h>

#include "orchestrator/analysis/ledger/present_sets.h"
#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/series.h"

struct ack_times {
    struct arena *arena;
    size_t longest_ledger;            /* in records; no sequence number can be greater */
    ROOM_LIST(struct series) clients; /* by slot */
};

/* A client's array, extended with zeros to include `seq`. */
static int64_t *times_through(struct ack_times *times, size_t slot, uint64_t seq)
{
    while (times->clients.count <= slot)
        ROOM_APPEND(times->clients, times->arena, (struct series){.arena = times->arena});
    struct series *client = &times->clients.items[slot];
    while (client->count <= seq)
        series_add(client, 0);
    return client->values;
}

static void *begin_pass(struct analysis *analysis)
{
    const struct record *record = analysis->record;
    struct ack_times *times = arena_alloc(analysis->arena, sizeof *times);

    times->arena = analysis->arena;
    for (size_t i = 0; i < record->ledger_count; i++)
        times->longest_ledger = MAX(times->longest_ledger, record->ledgers[i].ledger.count);
    return times;
}

static void add_outcome(void *state, const struct walk *walk)
{
    struct ack_times *times = state;
    const struct ledger_record *at = walk->at;

    if (at->class == LEDGER_ACKED && walk->client != NULL && at->seq <= times->longest_ledger)
        times_through(times, walk->slot, at->seq)[at->seq] = at->done_ns;
}

const struct collector commits_collector = {
    .kinds = 1U << LEDGER_OUTCOME,
    .begin = begin_pass,
    .add = add_outcome,
};

static int64_t **find_acknowledgments(const struct tokens *tokens, struct analysis *analysis)
{
    struct ack_times *times = pass_result(analysis, &commits_collector);
    int64_t **acked_ns = arena_array(analysis->arena, tokens->lists.count + 1, sizeof *acked_ns);

    for (size_t i = 0; i < tokens->lists.count; i++)
        acked_ns[i] = times_through(times, i, tokens->lists.items[i].highest);
    return acked_ns;
}

struct commits *commits_of(struct analysis *analysis)
{
    const struct record_present *final = present_of(analysis->record, NULL);
    struct tokens *tokens = tokens_of(analysis);
    struct period load = {0};

    if (analysis->commits != NULL)
        return analysis->commits;
    period_of_load(analysis->record, &load);
    struct commits *commits = analysis->commits = arena_alloc(analysis->arena, sizeof *commits);
    *commits =
        (struct commits){.tokens = tokens,
                         .acked_ns = find_acknowledgments(tokens, analysis),
                         .has_final = final != NULL && final->problem == NULL,
                         .problems.arena = analysis->arena,
                         .charts = time_grid_over(analysis->arena, load.from_ns, load.until_ns)};
    tokens_holes(tokens, &commits->problems);
    if (commits->has_final)
        tokens_mark(tokens, &final->set);
    else
        reasons_add(&commits->problems, "the transactions on the final primary are unknown");
    return commits;
}

void commits_plot(const struct commits *commits, double *series, int64_t at_ns, int64_t ns)
{
    size_t index = time_grid_index(&commits->charts, at_ns);

    if (index < commits->charts.count)
        series[index] = fmax(series[index], in_ms(ns));
}
