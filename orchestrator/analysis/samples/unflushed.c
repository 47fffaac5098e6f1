/* SPDX-License-Identifier: MIT */
/*
 * Each sample of a primary gives an upper limit for what the quorum has confirmed of the WAL that
 * was written since the previous one. A sample is not atomic, so it is compared with the one before
 * the previous, of the same session. Every doubt raises the limit:
 *
 * - A WAL sender that has come or gone in that time may have confirmed everything. Only the
 *   position of one and the same process never goes back.
 * - So may a standby that is in neither sample, unless its slot has stood still.
 * - Processes reload at different times, so around a reload any one standby is a quorum.
 * - FIRST counts like ANY.
 */
#include "orchestrator/analysis/samples/unflushed.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/series.h"
#include "topologies/ha/quorum.h"

struct range {
    uint64_t server, after_lsn, to_lsn;
};

struct unflushed {
    ROOM_LIST(struct range) ranges; /* sorted; they do not overlap */
};

/* Of a WAL sender, or of a physical slot. */
struct position {
    const char *name;
    int64_t pid;
    uint64_t lsn;
};

struct positions {
    size_t count;
    struct position *items;
};

struct snapshot {
    struct sample_server server;
    struct positions senders, slots;
};

struct standby {
    const char *name;
    const char *slot; /* NULL: never seen to stream; "": not always through the same slot */
};

struct reading {
    struct arena *arena;
    ROOM_LIST(struct snapshot) snapshots;
    ROOM_LIST(struct standby) standbys; /* the other members, and all that were ever sampled */
};

static const struct position *with_pid(const struct positions *positions, int64_t pid)
{
    EACH (position, *positions)
        if (position->pid == pid)
            return position;
    return NULL;
}

static const struct position *with_name(const struct positions *positions, const char *name)
{
    EACH (position, *positions)
        if (name != NULL && strcasecmp(position->name, name) == 0)
            return position;
    return NULL;
}

/* --- reading ---------------------------------------------------------------------------------- */

static struct standby *standby_named(struct reading *reading, const char *name)
{
    EACH (standby, reading->standbys)
        if (strcasecmp(standby->name, name) == 0)
            return standby;
    ROOM_APPEND(reading->standbys, reading->arena,
                (struct standby){.name = arena_strdup(reading->arena, name)});
    return &reading->standbys.items[reading->standbys.count - 1];
}

static struct position take_sender(struct reading *reading, const struct positions *slots,
                                   const struct sample_standby *row)
{
    struct standby *standby = standby_named(reading, row->name != NULL ? row->name : "");
    const struct position *slot = with_pid(slots, row->pid.value);

    if (row->flush_lsn.known) {
        bool same =
            slot != NULL && (standby->slot == NULL || strcmp(standby->slot, slot->name) == 0);
        standby->slot = same ? slot->name : "";
    }
    /* remote_apply waits for the replay position alone */
    return (struct position){standby->name, row->pid.value,
                             MAX(row->flush_lsn.value, row->replay_lsn.value)};
}

static void take(struct reading *reading, const struct sample_views *views)
{
    struct arena *arena = reading->arena;
    struct snapshot now = {
        .server = views->server,
        .senders.items = arena_array(arena, views->standbys.count + 1, sizeof(struct position)),
        .slots.items = arena_array(arena, views->slots.count + 1, sizeof(struct position))};

    if (now.server.sync_set != NULL)
        now.server.sync_set = arena_strdup(arena, now.server.sync_set);
    EACH (slot, views->slots)
        if (slot->slot_type != NULL && strcmp(slot->slot_type, "physical") == 0)
            now.slots.items[now.slots.count++] = (struct position){
                arena_strdup(arena, slot->name), slot->active_pid.value, slot->restart_lsn.value};
    EACH (row, views->standbys)
        now.senders.items[now.senders.count++] = take_sender(reading, &now.slots, row);
    ROOM_APPEND(reading->snapshots, arena, now);
}

static void read_node(struct reading *reading, struct analysis *analysis, const char *node)
{
    struct sample_cursor at =
        samples_in(samples_stream(analysis, node, "postgres"),
                   (struct sample_range){.from_ns = INT64_MIN, .to_ns = INT64_MAX});

    EACH (member, analysis->record->topology->nodes)
        if ((member->roles & 1U << NODE_DATABASE) != 0 && strcmp(member->name, node) != 0)
            standby_named(reading, member->application_name != NULL ? member->application_name
                                                                    : member->name);
    while (samples_next(&at) && at.postgres->views.server.identity.known)
        if (!at.postgres->views.server.recovery && at.postgres->views.server.lsn.known)
            take(reading, &at.postgres->views);
}

/* --- the limit -------------------------------------------------------------------------------- */

/* Then there was no crash, restart or new timeline in between. */
static bool same_session(const struct snapshot *one, const struct snapshot *other)
{
    return one->server.identity.value == other->server.identity.value &&
           one->server.session.value == other->server.session.value;
}

/* `next` is the sample after the one in question, or NULL. */
static struct quorum_set quorum_between(struct arena *arena, const struct snapshot *before,
                                        const struct snapshot *next)
{
    static const char *const any[] = {"*"};
    struct quorum_set set;

    if (next != NULL && same_session(before, next) &&
        before->server.reloaded.value == next->server.reloaded.value &&
        quorum_parse(arena, before->server.sync_set, &set, NULL) == STATUS_OK && set.k > 0)
        return set;
    return (struct quorum_set){
        .method = QUORUM_ANY, .k = 1, .count = 1, .names = any, .wildcard = true};
}

static bool may_have_streamed_unseen(const struct standby *standby, const struct snapshot *before,
                                     const struct snapshot *now)
{
    const struct position *slot_before = with_name(&before->slots, standby->slot);
    const struct position *slot = with_name(&now->slots, standby->slot);

    return with_name(&now->senders, standby->name) == NULL &&
           (slot == NULL || slot_before == NULL || slot->lsn != slot_before->lsn);
}

static uint64_t confirmed_at_most(const struct reading *reading, const struct snapshot *before,
                                  const struct snapshot *now, const struct snapshot *next)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct quorum_set set = quorum_between(arena, before, next);
    struct series limits = {.arena = arena};

    EACH (sender, now->senders)
        if (quorum_names(&set, sender->name))
            series_add(&limits, with_pid(&before->senders, sender->pid) == NULL
                                    ? INT64_MAX
                                    : (int64_t) MIN(sender->lsn, INT64_MAX));
    EACH (sender, before->senders)
        if (quorum_names(&set, sender->name) && with_pid(&now->senders, sender->pid) == NULL)
            series_add(&limits, INT64_MAX);
    EACH (standby, reading->standbys)
        if (quorum_names(&set, standby->name) && may_have_streamed_unseen(standby, before, now))
            series_add(&limits, INT64_MAX);
    return limits.count < set.k ? 0 : (uint64_t) series_select(&limits, limits.count - set.k);
}

/* Ranges that overlap are equal. */
static int compare(const void *left, const void *right)
{
    const struct range *a = left, *b = right;

    if (a->server != b->server)
        return a->server < b->server ? -1 : 1;
    return (a->after_lsn >= b->to_lsn) - (a->to_lsn <= b->after_lsn);
}

const struct unflushed *unflushed_of(struct analysis *analysis, const char *node)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct unflushed *found = arena_alloc(analysis->arena, sizeof *found);
    struct reading reading = {.arena = arena};

    read_node(&reading, analysis, node);
    for (size_t i = 2; i < reading.snapshots.count; i++) {
        const struct snapshot *now = &reading.snapshots.items[i], *before = now - 2;
        uint64_t confirmed = confirmed_at_most(&reading, before, now,
                                               i + 1 < reading.snapshots.count ? now + 1 : NULL);
        struct range range = {(uint64_t) now->server.identity.value,
                              MAX(confirmed, now[-1].server.lsn.value), now->server.lsn.value};

        if (same_session(before, now) && range.after_lsn < range.to_lsn)
            ROOM_APPEND(found->ranges, analysis->arena, range);
    }
    if (found->ranges.count > 0)
        qsort(found->ranges.items, found->ranges.count, sizeof(struct range), compare);
    return found;
}

bool unflushed_at(const struct unflushed *unflushed, uint64_t server, uint64_t lsn,
                  uint64_t later_lsn)
{
    if (unflushed->ranges.count == 0 || lsn == 0 || later_lsn <= lsn)
        return false;
    const struct range wanted = {server, lsn - 1, lsn};
    const struct range *range =
        bsearch(&wanted, unflushed->ranges.items, unflushed->ranges.count, sizeof *range, compare);
    return range != NULL && later_lsn <= range->to_lsn;
}
