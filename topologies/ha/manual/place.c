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
    return member->delayed && !member->streaming &&
           json_is_null(json_object_get(member->state, "primary_conninfo_host"));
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
    const json_t *slot;
    size_t index;

    json_array_foreach(json_object_get(member->state, "slots"), index, slot)
    {
        const char *name = json_text(slot, "name", "");

        if (!json_flag(slot, "logical", false) && !json_flag(slot, "temporary", false) &&
            !is_member_slot(state, name))
            json_object_set_new(foreign, name,
                                json_boolean(json_text(slot, "restart_lsn", NULL) != NULL));
    }
    return foreign;
}

struct place place_of(struct arena *arena, const struct ha_state *state,
                      const struct ha_member *member)
{
    return (struct place){.upstream = member->cascading ? member->upstream->node : NULL,
                          .slot = slot_of(arena, state, member),
                          .delayed = member->delayed,
                          .archive_only = is_archive_only(member),
                          .foreign = json_own(arena, foreign_slots(state, member))};
}

json_t *place_tell(const struct place *place)
{
    return json_pack("{s:s?, s:s, s:b, s:b, s:O}", "upstream",
                     place->upstream != NULL ? place->upstream->name : NULL, "slot", place->slot,
                     "delayed", place->delayed, "archive_only", place->archive_only,
                     "foreign_slots", place->foreign);
}

/* A journal without places is of a release that knew only a star with a slot for each member. */
struct place place_recall(struct arena *arena, const struct ha_state *state,
                          const struct ha_member *member, const json_t *told)
{
    const struct ha_member *upstream = memory_member_named(state, json_text(told, "upstream", ""));
    const char *standard = slot_name_of(arena, member->node->application_name);
    const json_t *foreign = json_object_get(told, "foreign_slots");

    return (struct place){
        .upstream = upstream != NULL ? upstream->node : NULL,
        .slot = arena_strdup(arena, json_text(told, "slot", standard)),
        .delayed = json_flag(told, "delayed", false),
        .archive_only = json_flag(told, "archive_only", false),
        .foreign =
            json_own(arena, json_is_object(foreign) ? json_deep_copy(foreign) : json_object())};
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
    const json_t *settings = json_object_get(ha_primary(state)->state, "settings");

    if (strcmp(json_text(settings, "hot_standby", "on"), "on") != 0) {
        error_set(err, STATUS_REFUSED,
                  "hot_standby is off on %s: it would accept no connections as a standby",
                  state->primary->name);
        error_hint(err, "Set hot_standby = on, and restart PostgreSQL there.");
        return STATUS_REFUSED;
    }
    return ha->topology->ha.allow_loss ? STATUS_OK : check_voters(state, err);
}
