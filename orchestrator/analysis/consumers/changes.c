/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/consumers/changes.h"

#include "lib/base/clock.h"
#include "lib/data/histogram.h"
#include "lib/data/ledger_consumers.h"

struct client_changes {
    bool *delivered; /* by sequence */
    uint64_t highest;
};

struct comparison {
    struct analysis *analysis;
    struct commits *commits;
    struct changes changes;
    struct client_changes *clients; /* by slot */
    struct periods stalls;
    struct histogram delays_us;
    double *chart;
    int64_t lag_ns, last_ns, session_ns;
    uint32_t first_timeline;
    uint64_t session_lsn, highest_lsn;
};

/* `at_ns` is 0 if it is unknown. */
static void add(struct arena *arena, struct change_set *set, uint32_t client, uint64_t seq,
                int64_t at_ns)
{
    struct present_range *last = set->count > 0 ? &set->ranges.items[set->ranges.count - 1] : NULL;

    set->count++;
    if (at_ns != 0)
        commit_span_add(&set->times, at_ns);
    if (last != NULL && last->client == client && last->last + 1 == seq)
        last->last = seq;
    else if (set->ranges.count < CHANGE_RANGES_KEPT)
        ROOM_APPEND(set->ranges, arena, ((struct present_range){client, seq, seq}));
}

static void add_record(struct comparison *c, struct change_set *set, const struct ledger_record *at)
{
    add(c->analysis->arena, set, at->client, at->seq, at->done_ns);
}

/* While the client node was too busy for the load, the consumer may not have run either. */
static void take_delay(struct comparison *c, int64_t acked_ns, int64_t delivered_ns)
{
    int64_t ns = MAX(delivered_ns - acked_ns - c->lag_ns, 0);
    int64_t error_ns = c->analysis->record->ledgers_error_ns;
    int64_t earlier_lag_ns = acked_ns < c->session_ns ? c->lag_ns : 0; /* on the lost connection */

    histogram_record(&c->delays_us, (uint64_t) ns / 1000);
    commits_plot(c->commits, c->chart, acked_ns, ns);
    if ((double) ns <= c->changes.delay_ns.low)
        return;
    struct interval delay = interval_of_time(
        ns - error_ns - earlier_lag_ns - periods_within_ns(&c->stalls, acked_ns, delivered_ns),
        ns + error_ns);
    if (delay.low > c->changes.delay_ns.low)
        c->changes.delayed_ns = delivered_ns - (int64_t) delay.low;
    c->changes.delay_ns = interval_max(c->changes.delay_ns, delay);
}

static void take_arrival(struct comparison *c, int64_t at_ns)
{
    int64_t ns = c->last_ns == 0 ? 0 : at_ns - c->last_ns;

    if (ns > NS_PER_SECOND)
        periods_add(&c->changes.outages, c->last_ns, at_ns);
    c->changes.outage_ns = MAX(c->changes.outage_ns, ns);
    c->last_ns = at_ns;
}

/* A commit in doubt may complete after the client's next one; an acknowledged one cannot. */
static void take_new(struct comparison *c, size_t slot, const struct ledger_record *at)
{
    struct client_changes *client = &c->clients[slot];
    int64_t acked_ns = c->commits->acked_ns[slot][at->seq];

    if (at->lsn <= c->session_lsn || (acked_ns != 0 && at->seq < client->highest))
        add_record(c, &c->changes.reordered, at);
    if (c->commits->has_final &&
        !token_is_final(c->commits->tokens->lists.items[slot].state[at->seq]))
        add_record(c, &c->changes.phantoms, at);
    c->changes.behind_phantom += at->lsn <= c->highest_lsn;
    c->changes.delivered++;
    client->delivered[at->seq] = true;
    client->highest = MAX(client->highest, at->seq);
    take_arrival(c, at->done_ns);
    if (acked_ns != 0)
        take_delay(c, acked_ns, at->done_ns);
}

static bool may_have_committed(const uint16_t *state)
{
    unsigned class = state != NULL ? *state & TOKEN_CLASS_MASK : TOKEN_NONE;

    return class == TOKEN_ACKED || class == TOKEN_WEAK || class == TOKEN_IN_DOUBT ||
           class == TOKEN_INTENT;
}

static void take_transaction(struct comparison *c, const struct ledger_record *at)
{
    const struct tokens *tokens = c->commits->tokens;
    size_t slot = walk_slot(&tokens->walk, at->client);

    if ((at->flags & CHANGE_TORN) != 0)
        add_record(c, &c->changes.torn, at);
    if (!may_have_committed(tokens_state(tokens, at->client, at->seq)))
        add_record(c, &c->changes.invented, at);
    else if (c->clients[slot].delivered[at->seq])
        c->changes.duplicates++;
    else
        take_new(c, slot, at);
    c->session_lsn = at->lsn;
    c->highest_lsn = MAX(c->highest_lsn, at->lsn);
}

static void take_record(void *argument, const struct ledger *file, const struct ledger_record *at)
{
    struct comparison *c = argument;
    struct changes *changes = &c->changes;

    if (c->first_timeline == 0)
        c->first_timeline = at->timeline;
    if (at->kind == LEDGER_READ) {
        take_transaction(c, at);
    } else if (at->kind == LEDGER_SESSION) {
        c->session_lsn = 0;
        c->session_ns = at->done_ns;
    } else if (at->kind == LEDGER_END) {
        changes->caught_up =
            at->flags == CONSUMER_CAUGHT_UP && at->timeline == c->analysis->history.timeline;
        changes->stalled = at->flags == CONSUMER_STALLED;
        if (changes->stalled)
            take_arrival(c, at->done_ns);
    } else if (changes->lost.node == NULL && consumer_slot_is_lost(at->sqlstate)) {
        changes->lost.node = arena_strdup(
            c->analysis->arena, at->node != 0 ? file->header.nodes[at->node] : "the primary");
        changes->lost.after_failover = at->timeline > c->first_timeline;
        changes->lost.at_ns = at->done_ns;
    }
}

static void find_gaps(struct comparison *c, size_t slot)
{
    const struct tokens *tokens = c->commits->tokens;
    const struct client_changes *client = &c->clients[slot];

    for (uint64_t seq = 1; seq <= tokens->lists.items[slot].highest; seq++) {
        const uint16_t *state = &tokens->lists.items[slot].state[seq];
        int64_t acked_ns = c->commits->acked_ns[slot][seq];

        if (client->delivered[seq] || !token_is_final(*state) || !may_have_committed(state))
            continue;
        if (c->changes.caught_up || (acked_ns != 0 && seq < client->highest))
            add(c->analysis->arena, &c->changes.gaps, tokens->walk.clients.items[slot].id, seq,
                acked_ns);
        else
            c->changes.outstanding++;
    }
}

struct changes changes_of(struct analysis *analysis, int64_t lag_ns)
{
    struct arena *arena = analysis->arena;
    struct commits *commits = commits_of(analysis);
    const struct tokens *tokens = commits->tokens;
    struct comparison c = {
        .analysis = analysis,
        .commits = commits,
        .changes.outages.arena = arena,
        .clients = arena_array(arena, tokens->lists.count + 1, sizeof(struct client_changes)),
        .stalls = periods_of_stalls(analysis->record, 1U << LEDGER_WORKLOAD, arena),
        .chart = time_grid_add(&commits->charts, "stream_delay", NULL, "ms"),
        .lag_ns = lag_ns};

    if (c.stalls.count > 0) /* the last is the time after the load, in which the consumer runs */
        c.stalls.count--;
    for (size_t i = 0; i < tokens->lists.count; i++)
        c.clients[i].delivered =
            arena_array(arena, tokens->lists.items[i].highest + 1, sizeof(bool));
    c.changes.problem = record_read_consumer(analysis->record, CONSUMER_FILE, take_record, &c);
    for (size_t i = 0; i < tokens->lists.count; i++)
        find_gaps(&c, i);
    c.changes.delay_p99_ns = (int64_t) histogram_percentile(&c.delays_us, 99) * 1000;
    return c.changes;
}
