/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/primaries.h"

#include <string.h>

#include "lib/base/clock.h"

/* --- evidence --------------------------------------------------------------------------------- */

/* That a node was the primary. The time comes first, for sorting. */
struct claim {
    int64_t from_ns;
    struct primary_term term;
    bool timed;
};

struct claims {
    struct arena *arena;
    ROOM_LIST(struct claim) list; /* the most reliable ones first */
};

static void add_period(struct claims *claims, struct write_period period)
{
    struct claim claim = {
        period.from_ns, {period.node, period.timeline, period.from_ns, period.until_ns}, true};

    if (period.node != NULL && period.timeline != 0)
        ROOM_APPEND(claims->list, claims->arena, claim);
}

static void add_event(struct claims *claims, const struct record *record, const struct event *event,
                      int64_t timeline)
{
    struct opt_int at = record_time(record, event);
    struct claim claim = {
        at.value, {event->node, (uint32_t) timeline, at.value, at.value}, at.known};

    if (event->node != NULL && timeline != 0)
        ROOM_APPEND(claims->list, claims->arena, claim);
}

/* Without an endpoint address every client chooses its node itself. */
static void add_client_writes(struct claims *claims, const struct outage *outage)
{
    struct write_period periods[WALK_NODES_MAX] = {0};

    for (size_t i = 0; !outage->by_address && i < outage->count; i++) {
        const struct ack *ack = &outage->acks[i];
        struct write_period *period = &periods[ack->node];
        if (ack->timeline != period->timeline ||
            ack->done_ns - period->until_ns > WRITE_PAUSE_MS * NS_PER_MS) {
            add_period(claims, *period);
            *period =
                (struct write_period){outage->nodes[ack->node], ack->timeline, ack->done_ns, 0};
        }
        period->until_ns = ack->done_ns;
    }
    for (size_t i = 0; i < WALK_NODES_MAX; i++)
        add_period(claims, periods[i]);
}

static void add_servers(struct claims *claims, const struct analysis *analysis,
                        const struct outage *outage)
{
    const struct event_load_end *end = RECORD_LAST(analysis->record, load_end);
    size_t count = end != NULL ? end->servers.count : 0;
    struct write_period *periods = arena_array(claims->arena, count + 1, sizeof *periods);

    for (size_t i = 0; i < outage->count; i++) {
        const struct ack *ack = &outage->acks[i];
        struct write_period *period = &periods[ack->timeline <= count ? ack->timeline : 0];

        if (period->node == NULL)
            *period = (struct write_period){history_server(analysis->record, ack->timeline),
                                            ack->timeline, ack->done_ns, 0};
        period->until_ns = ack->done_ns;
    }
    for (uint32_t number = 1; number <= count; number++) {
        struct claim unused = {.term = {history_server(analysis->record, number), number, 0, 0}};

        add_period(claims, periods[number]);
        ROOM_APPEND(claims->list, claims->arena, unused);
    }
}

static struct claims find_claims(struct analysis *analysis)
{
    const struct record *record = analysis->record;
    const struct outage *outage = outage_of(analysis);
    struct claims claims = {.arena = analysis->arena};

    if (analysis->history.by_server) {
        add_servers(&claims, analysis, outage);
        return claims;
    }
    EACH (period, outage->direct)
        add_period(&claims, *period);
    RECORD_EACH (record, member, member)
        if (member->role == MEMBER_PRIMARY)
            add_event(&claims, record, &member->head, member->timeline);
    RECORD_EACH (record, ha_promote, promotion)
        add_event(&claims, record, &promotion->head, promotion->timeline);
    RECORD_EACH (record, timeline, final)
        add_event(&claims, record, &final->head, final->timeline);
    add_client_writes(&claims, outage);
    return claims;
}

/* --- owners of timelines ---------------------------------------------------------------------- */

const char *primaries_owner(const struct primaries *primaries, uint32_t timeline)
{
    EACH (owner, primaries->owners)
        if (owner->timeline == timeline)
            return owner->node;
    return NULL;
}

/* The first source that names a timeline's node decides. */
struct primaries primaries_find(struct analysis *analysis)
{
    struct primaries primaries = {.outage = outage_of(analysis)};
    struct claims claims = find_claims(analysis);

    EACH (claim, claims.list) {
        struct timeline_owner owner = {claim->term.timeline, claim->term.node};
        if (primaries_owner(&primaries, owner.timeline) == NULL)
            ROOM_APPEND(primaries.owners, analysis->arena, owner);
    }
    return primaries;
}

struct write_period primaries_writer(const struct primaries *primaries, int64_t from_ns,
                                     int64_t until_ns)
{
    struct write_period best = {0};

    EACH (period, primaries->outage->direct) {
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

/* --- terms ------------------------------------------------------------------------------------ */

static bool ended_before(const struct record *record, const struct primary_term *term,
                         int64_t at_ns)
{
    RECORD_EACH (record, member, member) {
        if ((member->role != MEMBER_DOWN && member->role != MEMBER_STANDBY) ||
            strcmp(member->node, term->node) != 0)
            continue;
        struct opt_int seen = record_time(record, &member->head);
        if (seen.known && seen.value > term->to_ns && seen.value < at_ns)
            return true;
    }
    return false;
}

/* The latest term of the same node and timeline, or NULL. */
static struct primary_term *latest_like(struct primary_term *terms, size_t count,
                                        const struct primary_term *like)
{
    for (size_t i = count; i-- > 0;)
        if (terms[i].timeline == like->timeline && strcmp(terms[i].node, like->node) == 0)
            return &terms[i];
    return NULL;
}

struct primary_terms primary_terms(struct analysis *analysis)
{
    struct claims claims = find_claims(analysis);
    struct primary_term *terms = arena_array(analysis->arena, claims.list.count + 1, sizeof *terms);
    size_t count = 0;

    series_sort_items(claims.list.items, claims.list.count, sizeof *claims.list.items);
    EACH (claim, claims.list) {
        if (!claim->timed)
            continue;
        struct primary_term *term = latest_like(terms, count, &claim->term);
        if (term == NULL || ended_before(analysis->record, term, claim->from_ns))
            terms[count++] = claim->term;
        else if (claim->term.to_ns > term->to_ns)
            term->to_ns = claim->term.to_ns;
    }
    return (struct primary_terms){count, terms};
}
