/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/history.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"

struct server {
    const char *address, *system_identifier;              /* "": unknown */
    int64_t timeline;                                     /* 0: unknown */
    bool seen;                                            /* by more than the load */
    bool had_standbys, moves_disk, published, subscribed; /* at any time */
};

static void take_member(struct server *server, const struct event_member *member)
{
    const struct run_reached *reached = member->reached;

    server->seen = true;
    if (member->timeline != 0)
        server->timeline = member->timeline;
    if (reached == NULL)
        return;
    if (reached->system_identifier != NULL)
        server->system_identifier = reached->system_identifier;
    server->had_standbys |= reached->standbys > 0 || reached->standbys_hidden;
    server->moves_disk |= reached->moves_disk;
    server->published |= reached->publishes;
    server->subscribed |= reached->subscribes;
}

static uint32_t count_servers(const struct record *record)
{
    const struct event_load_end *end = RECORD_LAST(record, load_end);

    return end != NULL ? (uint32_t) end->servers.count : 0;
}

/* A final primary that the load never saw is the next in order. */
static uint32_t number_of(const struct record *record, const char *started)
{
    const struct event_load_end *end = RECORD_LAST(record, load_end);
    uint32_t index = 0;

    while (end != NULL && index < end->servers.count &&
           strcmp(end->servers.items[index].started, started) != 0)
        index++;
    return index + 1;
}

static struct server server_of(const struct record *record, uint32_t number)
{
    const struct event_member *last = RECORD_LAST(record, member);
    const struct event_load_end *end = RECORD_LAST(record, load_end);
    struct server server = {.address = "", .system_identifier = ""};

    if (end == NULL || number == 0 || number > end->servers.count) {
        if (last != NULL && last->started != NULL && number_of(record, last->started) == number)
            take_member(&server, last);
        return server;
    }
    server.address = end->servers.items[number - 1].address;
    RECORD_EACH (record, member, member)
        if (member->started != NULL && number_of(record, member->started) == number)
            take_member(&server, member);
    return server;
}

const char *history_server(const struct record *record, uint32_t number)
{
    const struct server server = server_of(record, number);
    const char *facts = server.address;

    if (server.timeline != 0)
        facts = arena_printf(record->arena, "%s%stimeline %" PRId64, facts,
                             facts[0] != '\0' ? ", " : "", server.timeline);
    return facts[0] == '\0' ? arena_printf(record->arena, "server %u", number)
                            : arena_printf(record->arena, "server %u (%s)", number, facts);
}

static bool is_other_cluster(const struct server *a, const struct server *b)
{
    return a->system_identifier[0] != '\0' && b->system_identifier[0] != '\0' &&
           strcmp(a->system_identifier, b->system_identifier) != 0;
}

/* Only the load may have met a short-lived server. Those before and after it then stand in. */
struct server_change history_change(const struct record *record, uint32_t from, uint32_t to)
{
    struct server a = server_of(record, from), b = server_of(record, to);
    struct server_change change = {.same_address = strcmp(a.address, b.address) == 0};

    while (!a.seen && from > 1 && from <= count_servers(record))
        a = server_of(record, --from);
    while (!b.seen && to <= count_servers(record))
        b = server_of(record, ++to);
    change.had_standbys = a.had_standbys;
    change.moves_disk = a.moves_disk || record->topology->connection->moves_disk;
    if (is_other_cluster(&a, &b))
        change.kind = SERVER_OTHER_CLUSTER;
    else if (a.timeline != 0 && b.timeline != 0)
        change.kind = a.timeline == b.timeline ? SERVER_SAME_TIMELINE : SERVER_PROMOTED;
    return change;
}

bool history_is_restart(const struct record *record, uint32_t from, uint32_t to)
{
    bool described = false; /* up to 1.0, no run recorded whether the service moves its disk */

    RECORD_EACH (record, member, member)
        described |= member->reached != NULL;
    if (record->topology->connection == NULL || !described)
        return false;
    struct server_change change = history_change(record, from, to);
    return change.kind == SERVER_SAME_TIMELINE && !change.moves_disk;
}

/*
 * An old disk, or a cluster that was initialized anew, also lacks the run's rows, and has really
 * lost them. So one sign is not enough: it takes two of a slot on the first server, a subscription
 * that only the last one has, and another system identifier. Without the subscription, which is
 * often dropped at the switch, the last server must have been running before the run.
 */
static bool is_logical_switch(const struct record *record, const struct event_member *last)
{
    uint32_t number = number_of(record, last->started);
    const struct server a = server_of(record, 1), b = server_of(record, number);
    const struct run_reached *now = last->reached;

    if (now == NULL || !a.seen || now->subscribes_schema)
        return false;
    /* The tables may have been created there, empty. A third server may have lost their rows. */
    if (now->subscribes && !a.subscribed)
        return (a.published || is_other_cluster(&a, &b)) && (!now->has_schema || number == 2);
    return !now->has_schema && a.published && is_other_cluster(&a, &b) &&
           now->uptime_ms > (last->head.t - record->start->head.t) / NS_PER_MS;
}

static struct history of_servers(const struct record *record)
{
    const struct event_member *last = RECORD_LAST(record, member);
    struct history history = {.by_server = true, .word = "server"};

    if (count_servers(record) == 0 || last == NULL || last->started == NULL)
        return history;
    history.known = true;
    history.node = last->node;
    history.timeline = number_of(record, last->started);
    history.logical_switch = is_logical_switch(record, last);
    history.lacks_tables = history.logical_switch && !last->reached->has_schema;
    return history;
}

struct history history_find(const struct record *record)
{
    const struct event_timeline *event = RECORD_LAST(record, timeline);

    if (record->topology->connection != NULL)
        return of_servers(record);
    if (event == NULL)
        return (struct history){.word = "timeline"};
    return (struct history){.known = event->timeline > 0,
                            .word = "timeline",
                            .node = event->node,
                            .timeline = (uint32_t) event->timeline,
                            .count = event->history.count,
                            .items = event->history.items};
}

bool history_end(const struct history *history, uint32_t timeline, uint64_t *ret_lsn)
{
    EACH (ancestor, *history) {
        if (ancestor->timeline != timeline)
            continue;
        *ret_lsn = ancestor->lsn;
        return true;
    }
    return false;
}
