/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/response.h"

#include <string.h>
#include <sys/param.h>

static const char *failovers_text(const struct incidents *incidents, struct arena *arena)
{
    const char *text = NULL;

    EACH (item, *incidents) {
        if (!item->failover)
            continue;
        if (item->old_primary == NULL || item->primary == NULL)
            return "failed over";
        text = arena_printf(arena, "%s%s%s over from %s to %s", text != NULL ? text : "",
                            text != NULL ? ", then " : "",
                            item->fault != NULL && item->fault->switchover ? "switched" : "failed",
                            item->old_primary, item->primary);
    }
    return text;
}

/* Clients saw no failover, which leaves the states of the members. */
static const char *members_text(const struct record *record, struct arena *arena)
{
    const struct event_member *first = NULL, *last = NULL;

    RECORD_EACH (record, member, member) {
        if (first == NULL && member->role == MEMBER_PRIMARY)
            first = member;
        if (first == NULL)
            continue;
        if (strcmp(member->node, first->node) == 0)
            last = member;
        else if (member->role == MEMBER_PRIMARY && member->timeline == first->timeline)
            return arena_printf(
                arena, "no standby was promoted; %s is primary on the same timeline", member->node);
        else if (member->role == MEMBER_PRIMARY)
            return arena_printf(arena, "promoted %s", member->node);
    }
    if (last == NULL || last->role == MEMBER_UNKNOWN)
        return NULL;
    if (last->role != MEMBER_PRIMARY)
        return arena_printf(arena, "did not fail over, and %s is no longer primary", last->node);
    if (first->started == NULL || last->started == NULL)
        return "did not fail over";
    return strcmp(first->started, last->started) != 0
               ? arena_printf(arena, "restarted %s in place, without a failover", last->node)
               : arena_printf(arena, "kept %s as primary, without a restart or a failover",
                              last->node);
}

/* Behind a connection string, a restart can look like a failover by disk. */
static const char *servers_text(const struct record *record, const struct incidents *incidents,
                                struct arena *arena)
{
    static const char *const words[] = {
        [SERVER_UNKNOWN] = "restarted or replaced, on an unknown timeline",
        [SERVER_SAME_TIMELINE] = "no standby was promoted; restarted, or moved with its disk",
        [SERVER_PROMOTED] = "failed over",
        [SERVER_OTHER_CLUSTER] = "switched to another cluster"};
    const char *text = NULL;
    unsigned kind = SERVER_UNKNOWN;

    EACH (item, *incidents) {
        if (!item->failover)
            continue;
        text = arena_printf(arena, "%s, then %s", text != NULL ? text : item->old_primary,
                            item->primary);
        kind = MAX(kind, history_change(record, item->gap.from, item->gap.to).kind);
    }
    if (text == NULL)
        return "no other server accepted writes";
    return arena_printf(arena, "%s: %s", words[kind], text);
}

const char *response_text(const struct record *record, const struct incidents *incidents,
                          struct arena *arena)
{
    const char *failovers = failovers_text(incidents, arena);

    if (record->topology->connection != NULL)
        return servers_text(record, incidents, arena);
    if (RECORD_LAST(record, ha_restore) != NULL)
        return "was restored from its archive";
    return failovers != NULL ? failovers : members_text(record, arena);
}
