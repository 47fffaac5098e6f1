/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/consumers/staleness.h"

#include <inttypes.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/ledger_consumers.h"

/* What a reader last saw of one client. */
struct view {
    uint64_t connection, seq;
    uint64_t missing; /* the first later commit that it should see; 0: not looked up */
};

struct reading {
    struct analysis *analysis;
    struct commits *commits;
    struct staleness *all;
    struct read_source *source;
    struct view views[READ_CLIENTS];
    int64_t attempted_ns, pause_ns;
    int64_t down_ns;           /* the first acknowledgment since it failed; 0: it answers */
    int64_t answered_ns;       /* its last answer; 0: none */
    struct read_outage outage; /* if it is open */
    int steady;                /* answers since its last unanswered read */
    struct query {
        int64_t oldest_ns; /* the acknowledgment of a commit that it missed; 0: none */
        bool exposed, backward;
    } query;
};

/* When the first commit after `seq` was acknowledged that no failover has lost; 0: never. */
static int64_t first_missing_ns(const struct commits *commits, uint32_t client, struct view *view)
{
    size_t slot = walk_slot(&commits->tokens->walk, client);

    if (slot >= commits->tokens->lists.count ||
        view->seq >= commits->tokens->lists.items[slot].highest)
        return 0;
    const struct token_list *list = &commits->tokens->lists.items[slot];
    for (view->missing = MAX(view->missing, view->seq + 1); view->missing <= list->highest;
         view->missing++)
        if (commits->acked_ns[slot][view->missing] != 0 &&
            token_is_final(list->state[view->missing]))
            return commits->acked_ns[slot][view->missing];
    return 0;
}

static void take_client(struct reading *reading, const struct ledger_record *at)
{
    struct view *view = &reading->views[at->client - 1];
    const uint16_t *state = tokens_state(reading->commits->tokens, at->client, at->seq);
    struct query *query = &reading->query;

    if (at->seq < view->seq && at->lsn == view->connection) {
        reasons_add(&reading->all->backward,
                    "a session on %s saw transaction %" PRIu64 " of client %" PRIu32
                    ", and later only %" PRIu64,
                    reading->source->name, view->seq, at->client, at->seq);
        if (reading->all->backward_ns == 0 || at->done_ns < reading->all->backward_ns)
            reading->all->backward_ns = at->done_ns;
    }
    query->backward |= at->seq < view->seq && at->lsn != view->connection;
    query->exposed |= reading->commits->has_final && state != NULL && !token_is_final(*state);
    *view = (struct view){at->lsn, at->seq, at->seq == view->seq ? view->missing : 0};
    int64_t missing_ns = first_missing_ns(reading->commits, at->client, view);
    if (missing_ns != 0 && (query->oldest_ns == 0 || missing_ns < query->oldest_ns))
        query->oldest_ns = missing_ns;
}

static void take_query(struct reading *reading, const char *node, int64_t sent_ns)
{
    struct read_source *source = reading->source;
    struct period stale = {reading->query.oldest_ns + reading->analysis->record->ledgers_error_ns,
                           sent_ns};
    int64_t ns = reading->query.oldest_ns == 0 ? 0 : MAX(stale.until_ns - stale.from_ns, 0);

    source->reads++;
    source->last_ns = MAX(source->last_ns, sent_ns);
    commits_plot(reading->commits, source->chart, sent_ns, ns);
    if (ns > 0)
        ROOM_APPEND(source->stale, reading->analysis->arena, stale);
    if (ns > source->worst_ns) {
        source->worst_ns = ns;
        source->worst_node = node != NULL ? arena_strdup(reading->analysis->arena, node) : NULL;
    }
    reading->all->exposed += reading->query.exposed;
    reading->all->backward_on_reconnect += reading->query.backward;
}

static void take_failure(struct reading *reading, const struct ledger_record *at)
{
    for (struct view view = reading->views[0]; reading->down_ns == 0; view.seq = view.missing) {
        int64_t acked_ns = first_missing_ns(reading->commits, 1, &view);

        if (acked_ns == 0 || acked_ns > at->done_ns)
            reading->down_ns = acked_ns != 0 ? acked_ns : INT64_MAX;
    }
    if (reading->down_ns < at->done_ns)
        ROOM_APPEND(reading->source->down, reading->analysis->arena,
                    ((struct period){reading->down_ns, at->done_ns}));
}

/* A reader that has never had an answer may lack only Ordeal's login. */
static void follow_outage(struct reading *reading, const struct ledger_record *at, bool answered)
{
    struct read_outage *outage = &reading->outage;

    if (reading->source != &reading->all->endpoint || reading->answered_ns == 0)
        return;
    if (!answered || at->done_ns - at->sent_ns >= READ_SLOW_MS * NS_PER_MS) {
        if (!outage->open)
            *outage = (struct read_outage){
                .unanswered.from_ns = at->sent_ns, .before_ns = reading->answered_ns, .open = true};
        outage->unanswered.until_ns = at->done_ns;
        outage->after_ns = reading->steady = 0;
    }
    if (!answered || !outage->open)
        return;
    if (outage->after_ns == 0)
        outage->after_ns = at->done_ns;
    outage->open = ++reading->steady < READ_STEADY;
    if (!outage->open)
        ROOM_APPEND(reading->all->outages, reading->analysis->arena, *outage);
}

static void take_record(void *argument, const struct ledger *file, const struct ledger_record *at)
{
    struct reading *reading = argument;

    if (reading->attempted_ns != 0)
        reading->pause_ns = MAX(reading->pause_ns, at->done_ns - reading->attempted_ns);
    reading->attempted_ns = at->done_ns;
    if (at->kind == LEDGER_SESSION_END) {
        take_failure(reading, at);
        follow_outage(reading, at, false);
    }
    if (at->kind != LEDGER_READ || at->client < 1 || at->client > READ_CLIENTS)
        return;
    reading->down_ns = 0;
    if (at->client == 1) {
        reading->query = (struct query){0};
        follow_outage(reading, at, true);
    }
    reading->answered_ns = at->done_ns;
    take_client(reading, at);
    if (at->client == READ_CLIENTS &&
        (at->flags == READ_ON_STANDBY || reading->source == &reading->all->endpoint))
        take_query(reading, at->node != 0 ? file->header.nodes[at->node] : NULL, at->sent_ns);
}

static struct read_source *source_of(struct analysis *analysis, struct staleness *all,
                                     const struct run_reader *reader)
{
    struct time_grid *charts = &commits_of(analysis)->charts;

    if (reader->endpoint && all->endpoint.name == NULL)
        all->endpoint =
            (struct read_source){.name = "the read endpoint",
                                 .chart = time_grid_add(charts, "endpoint_staleness", NULL, "ms")};
    if (reader->endpoint)
        return &all->endpoint;
    struct read_source node = {.name = reader->host,
                               .chart = time_grid_add(charts, "staleness", reader->host, "ms")};
    ROOM_APPEND(all->standbys, analysis->arena, node);
    return &all->standbys.items[all->standbys.count - 1];
}

struct staleness staleness_of(struct analysis *analysis, const struct event_readers_start *start)
{
    struct staleness all = {.problems = commits_of(analysis)->problems,
                            .backward.arena = analysis->arena};
    const char *last = NULL;

    for (size_t i = 0; i < start->readers.count; i++) {
        struct reading reading = {.analysis = analysis,
                                  .commits = commits_of(analysis),
                                  .all = &all,
                                  .source = source_of(analysis, &all, &start->readers.items[i])};
        const char *problem = record_read_consumer(
            analysis->record, arena_printf(analysis->arena, READER_FILE, i + 1), take_record,
            &reading);

        if (reading.outage.open)
            ROOM_APPEND(all.outages, analysis->arena, reading.outage);
        /* A login and a query may each take the patience. */
        if (problem == NULL && reading.answered_ns == 0)
            problem = arena_printf(analysis->arena, "a reader never had an answer from %s",
                                   reading.source->name);
        else if (problem == NULL && reading.pause_ns > 3 * start->patience_ms * NS_PER_MS)
            problem = arena_printf(analysis->arena, "a reader of %s did not run for %.1f s",
                                   reading.source->name, in_ms(reading.pause_ns) / 1000);
        if (problem != NULL && !text_equals(problem, last)) /* the endpoint has several readers */
            reasons_add(&all.problems, "%s", problem);
        last = problem;
    }
    return all;
}

struct periods staleness_over(struct arena *arena, const struct read_source *sources, size_t count,
                              size_t spare, int64_t limit_ns)
{
    struct periods *more_than = arena_array(arena, spare + 1, sizeof *more_than);
    struct periods any = {.arena = arena};

    for (size_t k = 0; k <= spare; k++)
        more_than[k].arena = arena;
    for (size_t i = 0; i < count; i++) {
        struct periods own = {.arena = arena};

        EACH (stale, sources[i].stale)
            periods_add(&own, stale->from_ns + limit_ns, stale->until_ns);
        EACH (period, own)
            periods_add(&any, period->from_ns, period->until_ns);
        EACH (down, sources[i].down)
            periods_add(&own, down->from_ns + limit_ns, down->until_ns);
        for (size_t k = spare + 1; k-- > 0;) {
            struct periods added = k == 0 ? own : periods_common(&own, &more_than[k - 1]);

            EACH (period, added)
                periods_add(&more_than[k], period->from_ns, period->until_ns);
        }
    }
    return periods_common(&any, &more_than[spare]);
}

int64_t staleness_worst_ns(const struct read_source *sources, size_t count, size_t spare)
{
    int64_t low = 0, high = 0;

    for (size_t i = 0; i < count; i++)
        high = MAX(high, sources[i].worst_ns);
    while (spare > 0 && low < high) {
        OWNED_ARENA struct arena *arena = arena_new();
        int64_t middle = low + (high - low) / 2;

        if (staleness_over(arena, sources, count, spare, middle).count == 0)
            high = middle;
        else
            low = middle + 1;
    }
    return high;
}
