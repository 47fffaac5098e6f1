/* SPDX-License-Identifier: MIT */
#include "topologies/ha/manual/place.h"

#include <string.h>

#include "lib/data/json.h"
#include "lib/pg/slot_name.h"
#include "topologies/ha/layout.h"
#include "topologies/ha/manual/memory.h"
#include "topologies/ha/quorum.h"

static bool is_archive_only(const struct ha_member *member)
{
    return member->delayed && !member->streaming && member->server.primary_conninfo_host == NULL;
}

static size_t standbys_with_slot(const struct ha_state *state, const char *slot)
{
    size_t count = 0;

    for (size_t i = 0; i < state->count; i++) {
        const char *own = layout_slot(&state->members[i]);

        count += !state->members[i].primary && own != NULL && strcmp(own, slot) == 0;
    }
    return count;
}

/* The primary's own setting is unused, and may be a copy of another member's. */
static const char *slot_of(struct arena *arena, const struct ha_state *state,
                           const struct ha_member *member)
{
    const char *own = layout_slot(member);

    if (is_archive_only(member))
        return "";
    if (own != NULL && !member->primary)
        return arena_strdup(arena, own);
    if (standbys_with_slot(state, "") == state->count - 1)
        return "";
    if (own != NULL && own[0] != '\0' && standbys_with_slot(state, own) == 0)
        return arena_strdup(arena, own);
    return slot_name_of(arena, member->node->application_name);
}

static bool is_member_slot(const struct ha_state *state, const char *slot)
{
    for (size_t i = 0; i < state->count; i++)
        if (strcmp(slot_of(state->arena, state, &state->members[i]), slot) == 0)
            return true;
    return false;
}

static json_t *foreign_slots(const struct ha_state *state, const struct ha_member *member)
{
    json_t *foreign = json_object();

    EACH (slot, member->server.slots)
        if (!slot->logical && !slot->temporary && !is_member_slot(state, slot->name))
            json_object_set_new(foreign, slot->name, json_boolean(slot->restart_lsn.known));
    return foreign;
}

struct place place_of(struct arena *arena, const struct ha_state *state,
                      const struct ha_member *member)
{
    return (struct place){.upstream = member->cascading ? member->upstream->node : NULL,
                          .slot = slot_of(arena, state, member),
                          .delayed = member->delayed,
                          .archive_only = is_archive_only(member),
                          .foreign = {json_own(arena, foreign_slots(state, member))}};
}

json_t *place_save(const struct place *place)
{
    return JSON_OF(saved_place, .upstream = place->upstream != NULL ? place->upstream->name : NULL,
                   .slot = place->slot, .delayed = place->delayed,
                   .archive_only = place->archive_only, .foreign_slots = place->foreign);
}

/* A journal without places is of a release that knew only a star with a slot for each member. */
enum status place_recall(struct arena *arena, const struct ha_state *state,
                         const struct ha_member *member, struct values places,
                         struct place *ret_place, struct error *err)
{
    struct saved_place saved = {.slot = slot_name_of(arena, member->node->application_name),
                                .foreign_slots = {json_own(arena, json_object())}};
    struct values place = values_in(places, member->node->name);

    if (values_is_object(place))
        TRY(schema_load(arena, saved_place_schema(), place.json, "a place in the event ha.memory",
                        false, &saved, err));
    const struct ha_member *upstream = memory_member_named(state, saved.upstream);
    *ret_place = (struct place){.upstream = upstream != NULL ? upstream->node : NULL,
                                .slot = saved.slot,
                                .delayed = saved.delayed,
                                .archive_only = saved.archive_only,
                                .foreign = saved.foreign_slots};
    return STATUS_OK;
}

/* ---- before the first fault ---- */

static enum status check_voter(const struct ha_state *state, const char *name, struct error *err)
{
    const struct ha_member *member = layout_member(state, name);

    if (member != NULL && (!member->delayed || member->streaming))
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "synchronous_standby_names on %s lists %s, which %s: a failover could not rule out "
              "that it holds the only copy of a commit",
              state->primary->name, name,
              member == NULL ? "is no database node of the topology"
                             : "is delayed and not streaming");
    error_hint(err, "Remove it from synchronous_standby_names%s.",
               member == NULL ? ", or add it to the topology" : "");
    return STATUS_REFUSED;
}

static enum status check_voters(const struct ha_state *state, struct error *err)
{
    struct quorum_set set = {0};
    enum status status = quorum_parse(state->arena, state->sync_set, &set, err);

    if (set.wildcard || quorum_size(&set, state->primary->application_name) <= set.k)
        return status; /* every one of them has every commit */
    for (size_t i = 0; status == STATUS_OK && i < set.count; i++)
        status = check_voter(state, set.names[i], err);
    return status;
}

enum status place_check_failover(const struct ha *ha, const struct ha_state *state,
                                 struct error *err)
{
    if (strcmp(ha_primary(state)->answer.settings.hot_standby, "on") != 0) {
        error_set(err, STATUS_REFUSED,
                  "hot_standby is off on %s: it would accept no connections as a standby",
                  state->primary->name);
        error_hint(err, "Set hot_standby = on, and restart PostgreSQL there.");
        return STATUS_REFUSED;
    }
    return ha->topology->ha.allow_loss ? STATUS_OK : check_voters(state, err);
}
