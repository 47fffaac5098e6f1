/* SPDX-License-Identifier: MIT */
/*
 * Collects what the analysis of outages needs from the ledgers. Each acknowledged commit through
 * the endpoint becomes a struct ack. Most are quick, and then that is all that is kept of them.
 * Slow and failed attempts also add their times to the lists of observations, so an intent is held
 * back until its outcome is known. After the pass, the files' acknowledgements are merged by time,
 * and two scans find the latencies and the gaps.
 */
#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/late_starts.h"
#include "orchestrator/analysis/outage/ack_merge.h"
#include "orchestrator/analysis/outage/service.h"

enum {
    /* The minimum of commit_timeout: an attempt that failed sooner was ended by the other side. */
    DEADLINE_MIN_MS = 100,
    LOGIN_TIMEOUT_MS = 1000, /* of runs that do not record it */
    /* A client gives up no connection in its first second, so the other side has ended it. */
    REFUSED_WITHIN_MS = 900
};

struct start { /* of an attempt */
    int64_t at_ns;
    uint16_t node;
    bool workload;
};

struct client_state {
    struct start intent;
    bool holds_intent; /* neither outage.begins nor a quick acknowledgement has it yet */
    int64_t begun_ns;  /* of the transaction under way */
    struct ack *open;  /* its last acknowledgement, while the end of that commit's WAL is unknown */
    size_t workload_id;   /* index + 1 in outage.clients */
    int64_t scheduled_ns; /* of its last start that had an intent, or was dropped */
};

struct direct_acks {
    uint16_t node;
    uint32_t timeline;
    struct series times;
};

struct reading {
    struct outage *outage;
    const struct history *history;
    struct arena *scratch; /* freed at the end of the pass */
    int64_t fault_ns;      /* the first one */
    int64_t tick_ns;       /* schedule of the last start of the probe on warm connections */
    size_t *acks_by_file;
    struct series workload_starts;          /* without those of quick acknowledgements */
    ROOM_LIST(struct client_state) clients; /* by slot */
    ROOM_LIST(struct direct_acks) direct;
};

/* --- acknowledgements ------------------------------------------------------------------------- */

/* Clients beyond 65,536, which only a damaged ledger has, share the last index. */
static uint16_t workload_index(struct outage *outage, struct client_state *client)
{
    if (client->workload_id == 0) {
        if (outage->clients.count <= UINT16_MAX)
            ROOM_APPEND(outage->clients, outage->arena, (struct workload_client){0});
        client->workload_id = outage->clients.count;
    }
    return (uint16_t) (client->workload_id - 1);
}

/* Can the struct ack of this outcome stand for its entries in outage.begins and outage.reached? */
static bool is_quick(const struct client_state *client, const struct walk *walk)
{
    const struct ledger_record *at = walk->at;
    bool has_intent = client->holds_intent && client->intent.node == walk->node &&
                      client->intent.workload == (walk->client->role == LEDGER_WORKLOAD);
    bool in_order =
        0 < client->begun_ns && client->begun_ns <= at->sent_ns && at->sent_ns <= at->done_ns;

    return at->class == LEDGER_ACKED && at->phase == LEDGER_COMMITTING && has_intent && in_order &&
           at->done_ns - client->begun_ns <= ACK_QUICK_MS * NS_PER_MS;
}

static void add_ack(const struct reading *reading, struct client_state *client,
                    const struct walk *walk, bool quick)
{
    struct outage *outage = reading->outage;
    const struct ledger_record *at = walk->at;
    struct ack *ack = &outage->acks[outage->count++];
    bool workload = walk->client->role == LEDGER_WORKLOAD;

    *ack = (struct ack){
        .done_ns = at->done_ns,
        .sent_ns = at->sent_ns,
        .begun_ns = client->begun_ns != 0 ? client->begun_ns : at->sent_ns,
        .scheduled_ns = at->scheduled_ns,
        .timeline = walk_timeline(walk),
        .client = workload ? workload_index(outage, client) : 0,
        .node = (uint8_t) walk->node,
        .workload = workload,
        .serves = !reading->history->known || reading->history->by_server ||
                  walk_timeline(walk) == reading->history->timeline,
        .new_connection = walk->client->role == LEDGER_ENDPOINT_NEW,
        .quick = quick,
    };
    reading->acks_by_file[walk->file]++;
    client->open = ack->serves || at->lsn == 0 ? NULL : ack;
    if (!ack->serves && at->lsn == 0 && at->done_ns > reading->fault_ns)
        outage->unplaced++;
}

/*
 * A commit on an older timeline belongs to the final history when its record lies before the end of
 * that timeline. The next position that its client saw there is an upper limit for the record;
 * without one, the commit counts as abandoned.
 */
static void place_last_ack(const struct history *history, struct client_state *client,
                           const struct walk *walk)
{
    struct ack *ack = client->open;
    uint64_t end;

    if (ack == NULL || walk->at->lsn == 0 || ack->timeline != walk_timeline(walk))
        return;
    ack->serves = history_end(history, ack->timeline, &end) && walk->at->lsn <= end;
    client->open = NULL;
}

/* --- attempts --------------------------------------------------------------------------------- */

/*
 * When an attempt really began: its transaction, or its connection when it found no host. Never its
 * schedule, which may lie far back, since late starts queue.
 */
static int64_t begin_of(const struct ledger_record *at)
{
    return at->sent_ns != 0 ? at->sent_ns : at->done_ns;
}

static bool has_one_host(const struct outage *outage, const struct walk *walk)
{
    return outage->by_address || walk->unknown >= 0;
}

static bool has_sqlstate(const struct ledger_record *at, const char *sqlstate)
{
    return strncmp(at->sqlstate, sqlstate, sizeof at->sqlstate) == 0;
}

/*
 * A failed attempt shows that service was missing at some moment after its last request, and the
 * time of that request is the safe assumption. An attempt that found no host asked every host; one
 * in a transaction asked only its own. Its end shows that service had ended on that host if the
 * other side ended the session. An ERROR, or the client's own deadline, does not. A login that
 * Ordeal replaced before an answer was due shows nothing.
 */
static void add_failure(struct outage *outage, const struct walk *walk)
{
    const struct ledger_record *at = walk->at;
    bool searching = at->phase == LEDGER_CONNECTING;
    bool cut = at->class == LEDGER_UNSENT || at->class == LEDGER_IN_DOUBT;
    bool replaced = has_sqlstate(at, LEDGER_REPLACED);
    bool early = at->done_ns - begin_of(at) < DEADLINE_MIN_MS * NS_PER_MS;
    struct failed_attempt failure = {.done_ns = at->done_ns,
                                     .scheduled_ns = at->scheduled_ns,
                                     .timeline = at->timeline,
                                     .node = (uint8_t) walk->node,
                                     .connected = !searching,
                                     .read_only = has_sqlstate(at, LEDGER_READ_ONLY),
                                     .new_connection = walk->client->role == LEDGER_ENDPOINT_NEW};

    failure.first_ns = ledger_first_failure_ns(at, walk->client->role, has_one_host(outage, walk));
    if (!replaced) /* a timeout like any other */
        memcpy(failure.sqlstate, at->sqlstate, sizeof failure.sqlstate);
    ROOM_APPEND(outage->failures, outage->arena, failure);
    if (replaced && early)
        return;
    observations_add(&outage->missing, outage->arena, begin_of(at),
                     searching ? OUTAGE_ANY_NODE : walk->node);
    observations_add(&outage->waits, outage->arena, at->done_ns, walk->node);
    if (!searching && cut && early)
        observations_add(&outage->cuts, outage->arena, at->done_ns, walk->node);
}

/* Only an attempt that failed to connect records when it began; the others began on schedule. */
static void add_connection(struct outage *outage, const struct ledger_record *at)
{
    bool connecting = at->phase == LEDGER_CONNECTING;
    struct connection_attempt attempt = {
        .from_ns = connecting && at->sent_ns != 0 ? at->sent_ns : at->scheduled_ns,
        .until_ns = at->done_ns};

    if (at->class != LEDGER_ACKED && !has_sqlstate(at, LEDGER_BACKLOG) &&
        !has_sqlstate(at, LEDGER_REPLACED))
        attempt.refused = at->sqlstate[0] != '\0' ||
                          attempt.until_ns - attempt.from_ns < REFUSED_WITHIN_MS * NS_PER_MS;
    ROOM_APPEND(outage->connections, outage->arena, attempt);
}

/* The probe on kept connections tries each scheduled write on several hosts: that is one start. */
static void add_probe_start(struct reading *reading, const struct walk *walk)
{
    const struct ledger_record *at = walk->at;
    bool tick = walk->client->role == LEDGER_ENDPOINT_OLD;

    if (tick && at->scheduled_ns == reading->tick_ns)
        return;
    if (tick)
        reading->tick_ns = at->scheduled_ns;
    series_add(&reading->outage->starts, begin_of(at));
}

static struct start note_start(struct reading *reading, const struct walk *walk, uint16_t node)
{
    bool workload = walk->client->role == LEDGER_WORKLOAD;

    if (!workload)
        add_probe_start(reading, walk);
    return (struct start){begin_of(walk->at), node, workload};
}

static void store_start(struct reading *reading, struct start start)
{
    observations_add(&reading->outage->begins, reading->outage->arena, start.at_ns, start.node);
    if (start.workload)
        series_add(&reading->workload_starts, start.at_ns);
}

/* A client that hangs has no later schedule: it tried until it gave up. */
static void note_schedule(struct outage *outage, const struct walk *walk, bool failed)
{
    const struct ledger_record *at = walk->at;
    int64_t until_ns = failed && at->done_ns > at->scheduled_ns ? at->done_ns : at->scheduled_ns;

    if (outage->work_from_ns == 0 || at->scheduled_ns < outage->work_from_ns)
        outage->work_from_ns = at->scheduled_ns;
    if (at->scheduled_ns > outage->work_until_ns)
        outage->work_until_ns = at->scheduled_ns;
    if (walk->client->role == LEDGER_WORKLOAD && until_ns > outage->workload_until_ns)
        outage->workload_until_ns = until_ns;
}

static void add_intent(struct reading *reading, struct client_state *client,
                       const struct walk *walk)
{
    note_schedule(reading->outage, walk, false);
    if (client->holds_intent)
        store_start(reading, client->intent);
    client->intent = note_start(reading, walk, walk->node);
    client->holds_intent = true;
    client->scheduled_ns = walk->at->scheduled_ns;
    client->begun_ns = walk->at->sent_ns;
}

static void add_outcome(struct reading *reading, struct client_state *client,
                        const struct walk *walk)
{
    struct outage *outage = reading->outage;
    const struct ledger_record *at = walk->at;
    uint16_t node = at->phase == LEDGER_CONNECTING ? OUTAGE_ANY_NODE : walk->node;
    bool quick = is_quick(client, walk);

    note_schedule(outage, walk, at->class != LEDGER_ACKED);
    if (walk->client->role == LEDGER_ENDPOINT_NEW)
        add_connection(outage, at);
    if (quick)
        client->holds_intent = false;
    else if (at->phase == LEDGER_COMMITTING)
        observations_add(&outage->reached, outage->arena, begin_of(at), node);
    else /* it ended before it had an intent record */
        store_start(reading, note_start(reading, walk, node));
    place_last_ack(reading->history, client, walk);
    if (at->class == LEDGER_ACKED)
        add_ack(reading, client, walk, quick);
    else
        add_failure(outage, walk);
}

/* A client records them only when it is free again, which may be long after their time. */
static void add_drops(struct outage *outage, struct client_state *client,
                      const struct ledger_record *at)
{
    int64_t to_ns = at->done_ns - SCHEDULE_LATE_MS * NS_PER_MS;
    struct dropped_starts drops = {client->scheduled_ns != 0 ? client->scheduled_ns : to_ns, to_ns,
                                   at->seq};

    if (to_ns < drops.from_ns) /* they were not late, but due when the load ended */
        return;
    ROOM_APPEND(outage->drops, outage->arena, drops);
    client->scheduled_ns = to_ns;
}

static void read_endpoint_record(struct reading *reading, const struct walk *walk)
{
    struct outage *outage = reading->outage;
    const struct ledger_record *at = walk->at;

    if (at->kind == LEDGER_MISSED)
        outage->missed += at->seq;
    if (at->kind == LEDGER_SESSION_END && at->seq == LEDGER_DROPPED)
        observations_add(&outage->cuts, outage->arena, at->done_ns, walk->node);
    if (at->kind != LEDGER_INTENT && at->kind != LEDGER_OUTCOME && at->kind != LEDGER_MISSED)
        return;
    while (reading->clients.count <= walk->slot)
        ROOM_APPEND(reading->clients, reading->scratch, (struct client_state){0});
    struct client_state *client = &reading->clients.items[walk->slot];
    if (at->kind == LEDGER_INTENT)
        add_intent(reading, client, walk);
    else if (at->kind == LEDGER_OUTCOME)
        add_outcome(reading, client, walk);
    else if (walk->client->role == LEDGER_WORKLOAD)
        add_drops(outage, client, at);
}

/* --- direct probes ---------------------------------------------------------------------------- */

static void add_direct_ack(struct reading *reading, const struct walk *walk)
{
    struct direct_acks added = {walk->node, walk_timeline(walk), {.arena = reading->scratch}};
    size_t i = 0;

    while (i < reading->direct.count && (reading->direct.items[i].node != added.node ||
                                         reading->direct.items[i].timeline != added.timeline))
        i++;
    if (i == reading->direct.count)
        ROOM_APPEND(reading->direct, reading->scratch, added);
    series_add(&reading->direct.items[i].times, walk->at->done_ns);
}

static void add_direct_periods(struct outage *outage, const struct record *record,
                               struct direct_acks *acks)
{
    const struct event_load_start *start = RECORD_LAST(record, load_start);
    int64_t pause_ms =
        MAX(WRITE_PAUSE_MS, start == NULL ? 0 : 3 * start->probes.direct_interval_ms);
    struct periods stalls = periods_of_stalls(record, 1U << LEDGER_DIRECT, acks->times.arena);

    series_sort(&acks->times);
    for (size_t i = 0; i < acks->times.count; i++) {
        int64_t at_ns = acks->times.values[i];
        struct write_period period = {outage->nodes[acks->node], acks->timeline, at_ns, at_ns};
        int64_t last_ns = i == 0 ? at_ns : acks->times.values[i - 1];
        if (i == 0 ||
            at_ns - last_ns - periods_within_ns(&stalls, last_ns, at_ns) > pause_ms * NS_PER_MS)
            ROOM_APPEND(outage->direct, outage->arena, period);
        outage->direct.items[outage->direct.count - 1].until_ns = at_ns;
    }
}

/* --- all ledgers ------------------------------------------------------------------------------ */

static void add_record(void *state, const struct walk *walk)
{
    struct reading *reading = state;
    const struct ledger_record *at = walk->at;

    if (at->kind == LEDGER_SESSION_END && at->seq >= LEDGER_UNANSWERED &&
        at->flags == LEDGER_WORKLOAD)
        ROOM_APPEND(reading->outage->silences, walk->arena, *at);
    if (at->kind == LEDGER_SESSION_END && at->lsn != LEDGER_NO_CRASH)
        ROOM_APPEND(reading->outage->crashed, walk->arena, *at);
    if (walk->client == NULL)
        return;
    if (walk->client->role != LEDGER_DIRECT)
        read_endpoint_record(reading, walk);
    else if (at->kind == LEDGER_OUTCOME && at->class == LEDGER_ACKED)
        add_direct_ack(reading, walk);
}

/* Without probes, the workload's starts tell how closely the endpoint was watched. */
static void use_workload_starts(struct outage *outage, const struct series *not_quick)
{
    outage->starts.count = 0;
    for (size_t i = 0; i < outage->count; i++)
        if (outage->acks[i].workload && outage->acks[i].quick)
            series_add(&outage->starts, outage->acks[i].begun_ns);
    for (size_t i = 0; i < not_quick->count; i++)
        series_add(&outage->starts, not_quick->values[i]);
}

/* Moves what is still in the scratch arena into the outage, and frees the arena. */
static void finish_reading(struct reading *reading, const struct walk *walk)
{
    struct outage *outage = reading->outage;

    assert(outage->count <= walk->record->ledger_counts.kinds[LEDGER_OUTCOME]);
    outage->acks =
        ack_merge(outage->acks, reading->acks_by_file, walk->record->ledger_count, outage->arena);
    outage->one_host = has_one_host(outage, walk);
    outage->node_count = walk->node_count;
    outage->nodes = arena_array(outage->arena, walk->node_count + 1, sizeof *outage->nodes);
    for (size_t i = 0; i < walk->node_count; i++)
        outage->nodes[i] = walk->nodes[i];
    EACH (acks, reading->direct)
        add_direct_periods(outage, walk->record, acks);
    EACH (client, reading->clients)
        if (client->holds_intent)
            store_start(reading, client->intent);
    if (outage->starts.count < 2)
        use_workload_starts(outage, &reading->workload_starts);
    arena_free(reading->scratch);
    reading->scratch = NULL;
}

static void sort_all(struct outage *outage)
{
    series_sort_items(outage->failures.items, outage->failures.count,
                      sizeof *outage->failures.items);
    series_sort_items(outage->connections.items, outage->connections.count,
                      sizeof *outage->connections.items);
    series_sort(&outage->starts);
    observations_sort(&outage->begins);
    observations_sort(&outage->cuts);
    observations_sort(&outage->missing);
    observations_sort(&outage->waits);
    observations_sort(&outage->reached);
}

static void note_workload_ack(struct outage *outage, struct ack *ack)
{
    struct workload_client *client = &outage->clients.items[ack->client];

    ack->delayed = ack->scheduled_ns < client->delayed_ns ||
                   periods_within_ns(&outage->workload_stalls, ack->scheduled_ns, ack->done_ns) > 0;
    if (ack->delayed)
        client->delayed_ns = ack->done_ns;
    if (client->first_ns == 0)
        client->first_ns = ack->done_ns;
    if (ack->serves)
        client->last_ns = ack->done_ns;
}

static void summarize_acks(struct outage *outage, const struct history *history)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    struct series latencies = {.arena = scratch};

    for (size_t i = 0; i < outage->count; i++) {
        struct ack *ack = &outage->acks[i];
        series_add(&latencies, ack->done_ns - ack->begun_ns);
        if (ack->done_ns - ack->scheduled_ns > outage->slowest_ns)
            outage->slowest_ns = ack->done_ns - ack->scheduled_ns;
        if (!history->known && !history->by_server && ack->timeline != outage->acks[0].timeline)
            outage->branches_unknown = true;
        if (ack->workload)
            note_workload_ack(outage, ack);
    }
    outage->latency_ns = series_select_quantile(&latencies, 50);
}

/* The first problem may only be that the load has no recorded end, which is no damage. */
static const char *find_unreadable(const struct record *record)
{
    const struct texts *problems = &record->ledger_problems;

    return record->ledgers_damaged ? problems->items[problems->count - 1] : NULL;
}

/* Workers that ran until the load ended have not stalled after their last heartbeat. */
static struct periods stalls_of(const struct outage *outage, const struct record *record,
                                unsigned roles)
{
    struct periods stalls = periods_of_stalls(record, roles, outage->arena);

    if (stalls.count > 0 &&
        stalls.items[stalls.count - 1].from_ns >= outage->work_until_ns - STALL_MS * NS_PER_MS)
        stalls.count--;
    return stalls;
}

static void find_stalls(struct outage *outage, const struct record *record)
{
    const unsigned workload = 1U << LEDGER_WORKLOAD, connections = 1U << LEDGER_ENDPOINT_NEW;

    outage->stalls = stalls_of(outage, record, workload | connections | 1U << LEDGER_ENDPOINT_OLD);
    outage->workload_stalls = stalls_of(outage, record, workload);
    outage->connection_stalls = stalls_of(outage, record, connections);
}

static int64_t login_timeout_ns(const struct record *record)
{
    const struct event_load_start *start = RECORD_LAST(record, load_start);
    bool known = start != NULL && start->login_timeout_ms.known;

    return (known ? start->login_timeout_ms.value : LOGIN_TIMEOUT_MS) * NS_PER_MS;
}

static void *begin_pass(struct analysis *analysis)
{
    const struct record *record = analysis->record;
    const struct injected *first = injections_first(&analysis->faults);
    struct arena *arena = analysis->arena, *scratch = arena_new();
    struct outage *outage = arena_alloc(arena, sizeof *outage);
    struct reading *reading = arena_alloc(arena, sizeof *reading);
    size_t outcomes = record->ledger_counts.kinds[LEDGER_OUTCOME];

    *outage = (struct outage){.arena = arena,
                              .faults = &analysis->faults,
                              .unreadable = find_unreadable(record),
                              /* its unused part is never touched, and so takes no memory */
                              .acks = arena_array(scratch, outcomes + 1, sizeof(struct ack)),
                              .starts.arena = arena,
                              .login_timeout_ns = login_timeout_ns(record),
                              .clocks_ns = record->ledgers_error_ns,
                              .by_address = record->topology->endpoint.address != NULL,
                              .baseline = arena_alloc(arena, sizeof(struct service))};
    *reading = (struct reading){.outage = outage,
                                .history = &analysis->history,
                                .scratch = scratch,
                                .fault_ns = first == NULL ? INT64_MIN : first->f0_ns,
                                .workload_starts.arena = scratch};
    reading->acks_by_file = arena_array(scratch, record->ledger_count + 1, sizeof(size_t));
    return reading;
}

static void end_pass(void *state, const struct walk *walk)
{
    struct reading *reading = state;
    struct outage *outage = reading->outage;

    finish_reading(reading, walk);
    find_stalls(outage, walk->record);
    sort_all(outage);
    summarize_acks(outage, reading->history);
    outage->spacing_ns = series_median_spacing(outage->starts.values, outage->starts.count,
                                               sizeof *outage->starts.values);
    outage_find_gaps(outage, reading->history);
}

const struct collector outage_collector = {
    .kinds =
        1U << LEDGER_SESSION_END | 1U << LEDGER_INTENT | 1U << LEDGER_OUTCOME | 1U << LEDGER_MISSED,
    .begin = begin_pass,
    .add = add_record,
    .end = end_pass,
};

const struct outage *outage_of(struct analysis *analysis)
{
    const struct reading *reading = pass_result(analysis, &outage_collector);

    return reading->outage;
}
