/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/first_attempts.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/pg/fork_failure.h"

static constexpr int64_t MARGIN_NS = ATTEMPTS_MARGIN_MS * NS_PER_MS;
static constexpr int64_t LAST_NS = ATTEMPTS_LAST_MS * NS_PER_MS;
#define TOO_MANY_CONNECTIONS "53300"

enum { LEAST_FAILED = 3, LEAST_PERCENT = 5, HANGING_MS = 2000, ERRORS_MAX = 16, SHOWN = 100 };

enum { FEW_ATTEMPTS = 10, FEW_SUCCESSES = 4 };

struct counting {
    const struct outage *outage;
    const struct run_attempts *recorded;
    struct periods excused;
    int64_t recovered_ns;
    bool exhausts, new_connections;
};

/* --- which attempts count --------------------------------------------------------------------- */

static bool is_injected(const struct injected *fault)
{
    return !fault->action && !fault->switchover;
}

/* Ordeal's own faults, and outages that ended. From `last_ns` on, only a failover is an excuse. */
static struct periods find_excused(const struct outage *outage, int64_t last_ns)
{
    struct periods excused = {.arena = outage->arena};

    EACH (fault, *outage->faults)
        if (fault->placed && is_injected(fault))
            periods_add(&excused, injected_since_ns(fault),
                        MAX(fault->f1_ns, fault->undone_ns) + MARGIN_NS);
    for (size_t i = 0; i < outage->gap_count; i++) {
        const struct gap *gap = &outage->gaps[i];
        bool is_long = gap->end_ns - gap->begin_ns >= MAX(MARGIN_NS, 3 * outage->spacing_ns);

        if (gap->ended && (gap->to > gap->from || (is_long && gap->begin_ns < last_ns)))
            periods_add(&excused, gap->begin_ns - MARGIN_NS, gap->end_ns + MARGIN_NS);
    }
    return excused;
}

static bool is_excused(const struct counting *c, int64_t begun_ns)
{
    return periods_skip(&c->excused, begun_ns) != begun_ns;
}

/* The probe itself holds a write back while earlier ones wait. That is a failure if they hang. */
static bool server_caught_up(const struct outage *outage, const struct failed_attempt *held)
{
    size_t end = outage_ack_index(outage, held->done_ns + LAST_NS);

    for (size_t i = outage_ack_index(outage, held->first_ns); i < end; i++) {
        const struct ack *ack = &outage->acks[i];

        if (ack->new_connection == held->new_connection && ack->node == held->node &&
            (held->timeline == 0 || ack->timeline == held->timeline))
            return true;
    }
    return false;
}

static bool failure_counts(const struct counting *c, const struct failed_attempt *at)
{
    if (at->first_ns == 0 || at->new_connection != c->new_connections ||
        is_excused(c, at->first_ns))
        return false;
    if (strcmp(at->sqlstate, LEDGER_BACKLOG) == 0)
        return !server_caught_up(c->outage, at);
    if (at->sqlstate[0] != '\0')
        return !c->exhausts || strcmp(at->sqlstate, TOO_MANY_CONNECTIONS) != 0;
    /* a timeout may be the doing of a busy client host */
    return periods_within_ns(&c->outage->stalls, at->first_ns, at->done_ns) <=
           MAX(at->done_ns - at->first_ns, MARGIN_NS) / 2;
}

static int64_t count_successes(const struct counting *c, struct period within)
{
    size_t end = outage_ack_index(c->outage, within.until_ns + 1);
    int64_t count = 0;

    for (size_t i = outage_ack_index(c->outage, within.from_ns); i < end; i++) {
        const struct ack *ack = &c->outage->acks[i];

        count += ack->new_connection == c->new_connections &&
                 (ack->new_connection || ack->workload || c->outage->one_host) &&
                 !is_excused(c, ack->begun_ns);
    }
    return count;
}

static struct failed_share measure(const struct counting *c, struct period within)
{
    struct failed_share share = {.from_ns = within.from_ns,
                                 .until_ns = within.until_ns,
                                 .new_connections = c->new_connections};
    struct {
        const char *sqlstate;
        int64_t count;
    } errors[ERRORS_MAX] = {0}, *most = errors;
    size_t end = outage_failure_index(c->outage, within.until_ns + 1);

    for (size_t i = outage_failure_index(c->outage, within.from_ns); i < end; i++) {
        const struct failed_attempt *at = &c->outage->failures.items[i];
        size_t slot = 0;

        if (at->first_ns < within.from_ns || !failure_counts(c, at))
            continue;
        share.failed++;
        while (slot + 1 < ERRORS_MAX && errors[slot].sqlstate != NULL &&
               strcmp(errors[slot].sqlstate, at->sqlstate) != 0)
            slot++;
        errors[slot].sqlstate = at->sqlstate;
        if (++errors[slot].count > most->count)
            most = &errors[slot];
    }
    share.attempts = share.failed + count_successes(c, within);
    if (most->sqlstate == NULL || most->sqlstate[0] == '\0')
        return share;
    share.sqlstate = most->sqlstate;
    EACH (error, c->recorded->errors)
        if (strcmp(error->sqlstate, share.sqlstate) == 0)
            share.message = error->message;
    return share;
}

/* --- shares ----------------------------------------------------------------------------------- */

/* Sessions that end all at once are no period, nor is an outage of new connections that ended. */
static void find_periods(const struct counting *c, bool fails, struct first_attempts *found)
{
    struct periods failing = {.arena = c->outage->arena};

    EACH (at, c->outage->failures)
        if (failure_counts(c, at))
            periods_add(&failing, at->first_ns, at->done_ns + LAST_NS);
    EACH (period, failing) {
        struct failed_share share =
            measure(c, (struct period){period->from_ns, period->until_ns - LAST_NS});
        bool open = share.until_ns + MARGIN_NS >= c->outage->work_until_ns;

        share.fails = fails && period->until_ns >= c->recorded->watched_ns;
        if (share.failed >= LEAST_FAILED && share.until_ns - share.from_ns >= MARGIN_NS &&
            (share.failed < share.attempts || open))
            ROOM_APPEND(found->periods, c->outage->arena, share);
    }
}

static void find_shares(const struct counting *c, int64_t last_ns, struct first_attempts *found)
{
    int64_t until_ns = c->recorded->watched_ns;
    struct failed_share last = {0};

    if (until_ns > last_ns) {
        last = measure(c, (struct period){last_ns, until_ns});
        /* a distant server gets too few logins in 10 s to show three failures */
        while (last.attempts < (last.failed > 0 ? FEW_ATTEMPTS : FEW_SUCCESSES) &&
               last.from_ns > c->recovered_ns)
            last =
                measure(c, (struct period){MAX(c->recovered_ns, last.from_ns - LAST_NS), until_ns});
        last.fails =
            last.failed >= LEAST_FAILED && 100 * last.failed >= LEAST_PERCENT * last.attempts;
        ROOM_APPEND(found->last, c->outage->arena, last);
    }
    find_periods(c, last.fails, found);
}

/* --- sessions that hang ----------------------------------------------------------------------- */

/* A session that its server answered in the end was only slow, unless that server was replaced. */
static void add_kept(const struct outage *outage, const struct ledger_record *kept,
                     struct periods *hanging, struct first_attempts *found)
{
    const struct ack *other = outage_first(outage, kept->timeline + 1, kept->sent_ns);

    if (other == NULL && kept->seq == LEDGER_KEPT_SILENT)
        other = outage_first(outage, 0, kept->scheduled_ns);
    if (other == NULL || kept->done_ns - other->done_ns < HANGING_MS * NS_PER_MS)
        return;
    found->hanging_ns = MAX(found->hanging_ns, kept->done_ns - other->done_ns);
    periods_add(hanging, kept->sent_ns, kept->done_ns + MARGIN_NS);
}

/* A host that Ordeal itself has cut off or powered off is silent in any cluster. */
static void find_hanging(const struct outage *outage, struct first_attempts *found)
{
    struct periods hanging = {.arena = outage->arena};
    uint32_t timeline = outage_timeline_at(outage, outage->work_until_ns);
    bool injected = false;

    EACH (fault, *outage->faults)
        injected = injected || is_injected(fault);
    EACH (end, outage->silences)
        if (end->seq >= LEDGER_KEPT_ANSWERED)
            add_kept(outage, end, &hanging, found);
    EACH (end, outage->silences) {
        found->hanging +=
            end->seq == LEDGER_UNANSWERED && periods_skip(&hanging, end->done_ns) != end->done_ns;
        found->host_silent +=
            end->seq == LEDGER_HOST_SILENT && !injected && end->timeline < timeline;
    }
}

const struct first_attempts *first_attempts_find(struct analysis *analysis, bool exhausts)
{
    const struct event_load_end *end = RECORD_LAST(analysis->record, load_end);
    const struct event_recovered *recovered = RECORD_FIRST(analysis->record, recovered);

    if (end == NULL || end->attempts == NULL)
        return NULL;
    struct first_attempts *found = arena_alloc(analysis->arena, sizeof *found);
    struct opt_int at =
        recovered != NULL ? record_time(analysis->record, &recovered->head) : (struct opt_int){0};
    int64_t last_ns = at.known && end->attempts->watched_ns != 0
                          ? MAX(at.value, end->attempts->watched_ns - LAST_NS)
                          : INT64_MAX;
    struct counting c = {.outage = outage_of(analysis),
                         .recorded = end->attempts,
                         .recovered_ns = at.value,
                         .exhausts = exhausts,
                         .new_connections = true};

    if (at.known &&
        analysis->history.by_server) /* no member was awaited, only Ordeal's own login */
        c.recovered_ns -= recovered->ms * NS_PER_MS;
    *found = (struct first_attempts){.old_agent = end->attempts->old_agent};
    c.excused = find_excused(c.outage, last_ns);
    RECORD_EACH (analysis->record, load_reduced, reduced) {
        at = record_time(analysis->record, &reduced->head);
        if (reduced->yielded && at.known) /* Ordeal's own connections had filled the pool */
            periods_add(&c.excused, at.value - 2 * MARGIN_NS, at.value + MARGIN_NS);
    }
    find_shares(&c, last_ns, found);
    c.new_connections = false;
    find_shares(&c, last_ns, found);
    series_sort_items(found->periods.items, found->periods.count, sizeof *found->periods.items);
    find_hanging(c.outage, found);
    return found;
}

/* --- for the reports -------------------------------------------------------------------------- */

static const char *error_text(const struct failed_share *share, struct arena *arena)
{
    const char *message = share->message;

    if (share->sqlstate == NULL)
        return "the connection failed or timed out, without an error from the server";
    if (strcmp(share->sqlstate, LEDGER_BACKLOG) == 0)
        return "earlier writes still wait on the server";
    if (strcmp(share->sqlstate, LEDGER_UNRESOLVED) == 0)
        return "could not resolve the host name";
    if (fork_failure_text(share->sqlstate) != NULL)
        return arena_printf(arena, "the server %s", fork_failure_text(share->sqlstate));
    if (message == NULL)
        message = strcmp(share->sqlstate, LEDGER_READ_ONLY) == 0
                      ? "the server is a standby or read-only"
                      : "an error of the server";
    return arena_printf(arena, "%s (SQLSTATE %s)", message, share->sqlstate);
}

const char *failed_share_text(const struct failed_share *share, const char *failed_when,
                              struct arena *arena)
{
    double percent = 100.0 * (double) share->failed / (double) share->attempts;

    return arena_printf(arena, "%.*f%% of writes on %s (%" PRId64 " of %" PRId64 ") %s: %s",
                        percent < LEAST_PERCENT ? 1 : 0, percent,
                        share->new_connections ? "new connections" : "established sessions",
                        share->failed, share->attempts, failed_when, error_text(share, arena));
}

static json_t *shares_json(const struct failed_share *shares, size_t count,
                           const struct record *record)
{
    int64_t start_ns = record_time(record, &record->start->head).value;
    json_t *list = json_array();

    for (size_t i = 0; i < count && i < SHOWN; i++) {
        const struct failed_share *at = &shares[i];

        json_array_append_new(
            list,
            json_pack("{s:o, s:o, s:b, s:I, s:I, s:o?, s:s?}", "from_ms",
                      ms_json(at->from_ns - start_ns), "to_ms", ms_json(at->until_ns - start_ns),
                      "new_connections", at->new_connections, "attempts", (json_int_t) at->attempts,
                      "failed", (json_int_t) at->failed, "sqlstate",
                      at->sqlstate != NULL ? json_lossy_string(at->sqlstate) : NULL, "message",
                      at->message));
    }
    return list;
}

json_t *first_attempts_json(const struct first_attempts *found, const struct record *record)
{
    return json_pack("{s:o, s:o, s:o?}", "last",
                     shares_json(found->last.items, found->last.count, record), "periods",
                     shares_json(found->periods.items, found->periods.count, record),
                     "hanging_sessions",
                     found->old_agent ? NULL : json_integer(found->hanging + found->host_silent));
}
