/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/history.h"

#include <inttypes.h>
#include <string.h>

struct server {
    const char *address; /* "": unknown */
    int64_t timeline;    /* 0: unknown */
};

static struct server server_of(const struct record *record, uint32_t number)
{
    const struct event_load_end *end = RECORD_LAST(record, load_end);
    struct server server = {.address = ""};

    if (end == NULL || number == 0 || number > end->servers.count)
        return server;
    server.address = end->servers.items[number - 1].address;
    RECORD_EACH (record, member, member)
        if (member->started != NULL &&
            strcmp(member->started, end->servers.items[number - 1].started) == 0)
            server.timeline = member->timeline;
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

bool history_servers_differ(const struct record *record, uint32_t one, uint32_t other)
{
    const struct server a = server_of(record, one), b = server_of(record, other);

    return strcmp(a.address, b.address) != 0 ||
           (a.timeline != 0 && b.timeline != 0 && a.timeline != b.timeline);
}

/* A final primary that the load never saw is the next in order. */
static struct history of_servers(const struct record *record)
{
    const struct event_load_end *end = RECORD_LAST(record, load_end);
    const struct event_member *last = RECORD_LAST(record, member);
    struct history history = {.by_server = true, .word = "server"};
    uint32_t index = 0;

    if (end == NULL || end->servers.count == 0 || last == NULL || last->started == NULL)
        return history;
    while (index < end->servers.count &&
           strcmp(end->servers.items[index].started, last->started) != 0)
        index++;
    history.known = true;
    history.node = last->node;
    history.timeline = index + 1;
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
