/* SPDX-License-Identifier: MIT */
/* Whom each standby must follow and through which slot, and the slots that this requires. */
#include <string.h>

#include "lib/data/json.h"
#include "topologies/ha/layout.h"
#include "topologies/ha/manual/runbook.h"

enum { SLOTS_TIMEOUT_MS = 5000 };

static const struct place *place(struct runbook *runbook, const struct topology_node *node)
{
    return &runbook_care(runbook, node)->place;
}

const struct topology_node *runbook_upstream(struct runbook *runbook,
                                             const struct topology_node *node)
{
    const struct topology_node *upstream = place(runbook, node)->upstream;

    return upstream != NULL ? upstream : runbook->memory.primary;
}

bool runbook_is_delayed(struct runbook *runbook, const struct ha_member *member)
{
    return place(runbook, member->node)->delayed || member->delay_ms > LAYOUT_SHORT_DELAY_MS;
}

bool runbook_cascades(struct runbook *runbook, const struct ha_member *member)
{
    return member->cascading && member->upstream->node == place(runbook, member->node)->upstream;
}

/* A cascading standby's slot name may be another member's on the primary. */
const char *runbook_slot_on(struct runbook *runbook, struct arena *arena,
                            const struct topology_node *node, const struct topology_node *upstream)
{
    const char *slot = place(runbook, node)->slot;

    return slot[0] == '\0' || upstream == runbook_upstream(runbook, node)
               ? slot
               : runbook_slot(arena, node);
}

void runbook_place_patient(struct runbook *runbook, const struct ha_state *state,
                           const struct ha_member *member, const struct ha_member *primary)
{
    struct care *care = runbook_care(runbook, member->node);
    const struct ha_member *upstream = ha_member_of(state, care->place.upstream);
    const struct ha_member *source = upstream != NULL ? upstream : primary;

    care->patient.upstream = upstream;
    care->patient.slot = care->place.slot;
    care->patient.delayed = runbook_is_delayed(runbook, member);
    care->patient.archive_only = care->place.archive_only;
    care->patient.primary_address =
        source != NULL ? cluster_address(runbook->ha->cluster, source->node->name) : NULL;
    if (member->running && repair_awaits_upstream(&care->patient, primary))
        care->moved_ns = 0; /* the patience with it begins when it has somebody to follow */
}

/* ---- slots ---- */

struct slot_changes {
    struct texts create, create_unreserved, drop;
    bool pending; /* one must go that a standby still uses */
};

static bool has_slot(const struct ha_member *member, const char *name)
{
    EACH (slot, member->server.slots)
        if (strcmp(slot->name, name) == 0)
            return true;
    return false;
}

static bool is_wanted(struct runbook *runbook, const struct ha_state *state,
                      const struct ha_member *holder, const char *name)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        const struct place *own = place(runbook, member->node);

        if (member != holder && !member->primary && strcmp(own->slot, name) == 0 &&
            (own->upstream != NULL ? own->upstream == holder->node : holder->primary))
            return true;
    }
    return false;
}

static bool is_in_use(const struct ha_state *state, const struct ha_member *holder,
                      const char *name)
{
    for (size_t i = 0; i < state->count; i++) {
        const char *slot = layout_slot(&state->members[i]);

        if (state->members[i].upstream == holder && slot != NULL && strcmp(slot, name) == 0)
            return true;
    }
    return false;
}

static void plan_member_slot(struct runbook *runbook, const struct ha_state *state,
                             const struct ha_member *holder, const char *name,
                             struct slot_changes *changes)
{
    bool wanted = is_wanted(runbook, state, holder, name);
    bool lost = values_is_true(holder->answer.lost_slots, name);
    bool exists = has_slot(holder, name) && !(wanted && lost); /* creating it replaces that one */

    if (name[0] == '\0' || exists == wanted)
        return;
    if (!exists)
        LIST_ADD(state->arena, changes->create, name);
    else if (values_has(place(runbook, holder->node)->foreign, name))
        return;
    else if (is_in_use(state, holder, name))
        changes->pending = true;
    else
        LIST_ADD(state->arena, changes->drop, name);
}

/* A rewind or a rebuild removes all slots of a node, also those of backup tools. */
static void plan_foreign_slots(struct arena *arena, const struct care *care,
                               const struct ha_member *holder, struct slot_changes *changes)
{
    const struct values foreign = care->place.foreign;

    EACH_KEY (name, foreign) {
        struct texts *list =
            values_is_true(foreign, name) ? &changes->create : &changes->create_unreserved;

        if (care->copied && !has_slot(holder, name))
            LIST_ADD(arena, *list, name);
    }
}

/* Only slots that members use are ever dropped, or that a copy of a member was made through. */
static struct slot_changes plan_slots(struct runbook *runbook, const struct ha_state *state,
                                      const struct ha_member *holder)
{
    struct slot_changes changes = {.create.items = schema_no_items,
                                   .create_unreserved.items = schema_no_items,
                                   .drop.items = schema_no_items};

    for (size_t i = 0; i < state->count; i++) {
        const char *own = place(runbook, state->members[i].node)->slot;
        const char *standard = runbook_slot(state->arena, state->members[i].node);

        plan_member_slot(runbook, state, holder, own, &changes);
        if (strcmp(own, standard) != 0)
            plan_member_slot(runbook, state, holder, standard, &changes);
    }
    plan_foreign_slots(state->arena, runbook_care(runbook, holder->node), holder, &changes);
    return changes;
}

static enum status change_slots(struct runbook *runbook, const char *node,
                                const struct slot_changes *changes, struct error *err)
{
    struct error problem = {0};

    if (cluster_call(runbook->ha->cluster, node,
                     REQUEST_OF(postgres_slots, .run = runbook_run(runbook),
                                .timeout_ms = KNOWN(SLOTS_TIMEOUT_MS), .ensure = changes->create,
                                .unreserved = changes->create_unreserved, .drop = changes->drop),
                     SLOTS_TIMEOUT_MS + ANSWER_MARGIN_MS, NULL, &problem) == STATUS_OK)
        return STATUS_OK;
    return runbook_hold(runbook, node, "could not update replication slots", &problem, err);
}

enum status runbook_tidy_slots(struct runbook *runbook, const struct ha_state *state,
                               bool *ret_right, struct error *err)
{
    enum status status = STATUS_OK;

    *ret_right = true;
    for (size_t i = 0; status == STATUS_OK && i < state->count; i++) {
        if (!state->members[i].running)
            continue;
        struct slot_changes changes = plan_slots(runbook, state, &state->members[i]);
        size_t count = changes.create.count + changes.drop.count + changes.create_unreserved.count;
        *ret_right = *ret_right && count == 0 && !changes.pending;
        if (count > 0)
            status = change_slots(runbook, state->members[i].node->name, &changes, err);
    }
    return status;
}
