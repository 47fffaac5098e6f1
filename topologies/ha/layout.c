/* SPDX-License-Identifier: MIT */
#include "topologies/ha/layout.h"

#include <stdlib.h>
#include <string.h>

static bool is_streaming(const struct server_standby *row)
{
    return row != NULL && strcmp(row->state, "streaming") == 0;
}

bool layout_confirms(const struct server_standby *row)
{
    return is_streaming(row) &&
           (strcmp(row->sync_state, "sync") == 0 || strcmp(row->sync_state, "quorum") == 0);
}

/* A walsender whose standby has reconnected may still be listed. */
const struct server_standby *layout_sender_row(const struct ha_member *sender,
                                               const char *application_name)
{
    const struct server_standby *found = NULL;

    EACH (row, sender->server.standbys)
        if (strcasecmp(row->name, application_name) == 0 && !is_streaming(found))
            found = row;
    return found;
}

bool layout_sends_to(const struct ha_member *sender, const char *application_name)
{
    return is_streaming(layout_sender_row(sender, application_name));
}

const char *layout_slot(const struct ha_member *member)
{
    return member->answer.settings.primary_slot_name;
}

const struct ha_member *layout_member(const struct ha_state *state, const char *application_name)
{
    for (size_t i = 0; i < state->count; i++)
        if (strcasecmp(state->members[i].node->application_name, application_name) == 0)
            return &state->members[i];
    return NULL;
}

size_t layout_foreign_sync(const struct ha_state *state, const struct ha_member *primary)
{
    size_t count = 0;

    EACH (row, primary->server.standbys)
        count += layout_confirms(row) && layout_member(state, row->name) == NULL;
    return count;
}

static bool may_confirm_as(const struct server_standby *row, const struct ha_member *member)
{
    return strcasecmp(row->name, member->node->application_name) == 0 &&
           (layout_confirms(row) ||
            (is_streaming(row) && strcmp(row->sync_state, "potential") == 0));
}

static bool has_active_slot(const struct ha_member *sender, const char *name)
{
    EACH (slot, sender->server.slots)
        if (strcmp(slot->name, name) == 0)
            return slot->active;
    return false;
}

/*
 * Addresses prove nothing behind NAT or a proxy, so the walsenders are counted: a member explains
 * one if it streams from the primary. Without a slot, which admits only one, it may also have left
 * one behind when it reconnected. That one trails, and does no harm unless commits wait for it.
 */
bool layout_has_namesake(const struct ha_member *primary, const struct ha_member *member)
{
    const char *slot = member->streaming ? member->server.receiver->slot : NULL;
    bool direct =
        member->streaming && !member->cascading && (slot == NULL || has_active_slot(primary, slot));
    uint64_t newest = 0;
    size_t count = 0;

    if (!member->primary && !member->streaming)
        return false; /* its walsender may outlive it */
    EACH (row, primary->server.standbys)
        if (may_confirm_as(row, member) && row->flush_lsn.value > newest)
            newest = row->flush_lsn.value;
    EACH (row, primary->server.standbys)
        count += may_confirm_as(row, member) && (slot != NULL || row->flush_lsn.value == newest ||
                                                 strcmp(row->sync_state, "sync") == 0);
    return count > (direct ? 1 : 0);
}

static bool is_host_of(const struct cluster *cluster, const char *host,
                       const struct topology_node *node)
{
    const char *address = cluster_address(cluster, node->name);

    return strcasecmp(host, node->address) == 0 || strcasecmp(host, node->name) == 0 ||
           (address != NULL && strcmp(host, address) == 0);
}

/* The host may be an alias, a virtual address or a proxy: then only the sender can tell. */
static const struct ha_member *find_upstream(const struct cluster *cluster,
                                             const struct ha_state *state,
                                             const struct ha_member *member)
{
    const struct server_receiver *receiver = member->server.receiver;
    const char *host = receiver != NULL && receiver->sender_host != NULL
                           ? receiver->sender_host
                           : member->server.primary_conninfo_host;
    const struct ha_member *sender = NULL;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *other = &state->members[i];

        if (other == member)
            continue;
        if (host != NULL && is_host_of(cluster, host, other->node))
            return other;
        if (member->streaming && layout_sends_to(other, member->node->application_name) &&
            (sender == NULL || other->primary))
            sender = other;
    }
    return sender;
}

static void read_standby(const struct cluster *cluster, const struct ha_state *state,
                         struct ha_member *member)
{
    bool archive_only = member->server.primary_conninfo_host == NULL;

    member->upstream = find_upstream(cluster, state, member);
    member->cascading =
        member->upstream != NULL && member->upstream->running && !member->upstream->primary;
    member->delay_ms = strtoll(member->answer.settings.recovery_min_apply_delay, NULL, 10);
    member->delayed = member->delay_ms > LAYOUT_SHORT_DELAY_MS;
    member->holding = member->delayed && (archive_only || !member->answer.awaits_wal);
}

/* A standby gets no further than its upstream server. */
static void inherit_delay(struct ha_member *member)
{
    if (!member->cascading)
        return;
    member->delayed = member->delayed || member->upstream->delayed;
    member->holding = member->holding || (member->streaming && member->upstream->holding);
}

void layout_read(const struct cluster *cluster, struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].running && !state->members[i].primary)
            read_standby(cluster, state, &state->members[i]);
    for (size_t depth = 1; depth < state->count; depth++)
        for (size_t i = 0; i < state->count; i++)
            inherit_delay(&state->members[i]);
}
