/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/erase_obstacle.h"

#include "topologies/ha/blast_radius.h"

const char *erase_lacks_successor(const struct ha *ha, const struct ha_state *state,
                                  const struct target_nodes *lost)
{
    struct ha_state after = *state;
    const char *why = "no standby would be left that may be promoted";

    if (state->primary == NULL || !target_includes(lost, state->primary))
        return NULL;
    after.members = arena_array(state->arena, state->count, sizeof *after.members);
    for (size_t i = 0; i < state->count; i++) {
        after.members[i] = state->members[i];
        after.members[i].running &= !target_includes(lost, state->members[i].node);
        if (after.members[i].running && ha_is_candidate(&after.members[i]))
            why = NULL;
    }
    if (why == NULL && ha->driver->why_no_promotion != NULL)
        why = ha->driver->why_no_promotion(ha, &after);
    return why == NULL
               ? NULL
               : arena_printf(state->arena, "no member could be promoted in place of %s: %s",
                              state->primary->name, why);
}

bool erase_stops_commits(const struct ha *ha, const struct ha_state *state,
                         const struct target_nodes *lost)
{
    struct active_fault *faults = arena_array(state->arena, lost->count, sizeof *faults);

    for (size_t i = 0; i < lost->count; i++)
        faults[i] = (struct active_fault){lost->nodes[i], IMPACT_SERVER | IMPACT_DATA, NULL};
    return blast_radius_of(state->arena, ha, state, faults, lost->count).writes == BLAST_STOP;
}
