/* SPDX-License-Identifier: MIT */
/*
 * The runbook's knowledge in the run's journal. Most of it comes from looks at the healthy cluster
 * and could not be asked any more: a process that ends the run of one that died begins with it.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "topologies/ha/manual/runbook.h"

static const char *const stages[] = {
    [STAGE_CALM] = "calm", [STAGE_PROMOTING] = "promoting", [STAGE_OPENING] = "opening"};

static json_t *places(const struct runbook *runbook)
{
    json_t *all = json_object();

    for (size_t i = 0; i < runbook->care_count; i++)
        json_object_set_new(all, runbook->cares[i].patient.node->name,
                            place_tell(&runbook->cares[i].place));
    return all;
}

static json_t *known(const struct runbook *runbook)
{
    json_t *deposed = json_array(), *all = memory_tell(&runbook->memory);

    for (size_t i = 0; i < runbook->care_count; i++)
        if (runbook->cares[i].patient.deposed)
            json_array_append_new(deposed, json_string(runbook->cares[i].patient.node->name));
    json_object_set_new(all, "deposed", deposed);
    json_object_set_new(all, "places", places(runbook));
    json_object_set_new(all, "stage", json_string(stages[runbook->stage]));
    if (runbook->stage != STAGE_CALM) {
        json_object_set_new(all, "chosen", json_string(runbook->chosen->name));
        json_object_set_new(all, "allow_loss", json_boolean(runbook->allow_loss));
    }
    return all;
}

void runbook_note(struct runbook *runbook)
{
    json_t *now = known(runbook);

    if (json_equal(now, runbook->noted)) {
        json_decref(now);
        return;
    }
    json_decref(runbook->noted);
    runbook->noted = now;
    ha_report(runbook->ha, "ha.memory", runbook->memory.primary->name, json_incref(now));
}

static bool recall_stage(struct runbook *runbook, const struct ha_state *state,
                         const struct told_memory *told)
{
    const struct ha_member *chosen = memory_member_named(state, told->chosen);

    for (size_t i = 0; i < sizeof stages / sizeof stages[0]; i++)
        if (strcmp(stages[i], told->stage) == 0)
            runbook->stage = (enum stage) i;
    runbook->chosen = chosen == NULL ? NULL : chosen->node;
    runbook->allow_loss = told->allow_loss;
    return runbook->stage == STAGE_CALM || chosen != NULL;
}

/*
 * Time has passed, and an operator may have been quicker. Whoever is the only primary now serves
 * clients: it is neither replaced nor fenced for what the dead process had in mind.
 */
static enum status heed_primary(struct runbook *runbook, const struct ha_state *state,
                                struct error *err)
{
    const struct ha_member *primary = ha_primary(state);

    if (primary == NULL)
        return STATUS_OK;
    if (primary->timeline < runbook->memory.timeline) {
        error_set(err, STATUS_REFUSED,
                  "%s is the only primary, on timeline %u, but was replaced by %s on timeline %u: "
                  "both nodes are left unchanged",
                  primary->node->name, primary->timeline, runbook->memory.primary->name,
                  runbook->memory.timeline);
        return STATUS_REFUSED;
    }
    if (runbook->stage == STAGE_PROMOTING && primary->node != runbook->chosen) {
        runbook->stage = STAGE_CALM;
        runbook_care(runbook, primary->node)->patient.deposed = false;
    }
    return STATUS_OK;
}

enum status runbook_recall(struct runbook *runbook, const struct ha_state *state,
                           const json_t *event, struct error *err)
{
    struct told_memory told;

    TRY(schema_load(runbook->arena, told_memory_schema(), event, "the event ha.memory", false,
                    &told, err));
    runbook->knowledge = arena_new();
    if (!memory_recall(&runbook->memory, runbook->knowledge, state, &told) ||
        !recall_stage(runbook, state, &told))
        return error_set(
            err, STATUS_INVALID,
            "the journal names a primary that is not a database node of this topology");
    EACH (name, told.deposed) {
        const struct ha_member *member = memory_member_named(state, *name);

        if (member != NULL)
            runbook_care(runbook, member->node)->patient.deposed = true;
    }
    for (size_t i = 0; i < state->count; i++)
        TRY(place_recall(runbook->arena, state, &state->members[i], told.places,
                         &runbook->cares[i].place, err));
    runbook->accepted_ns = clock_boot_ns();
    return heed_primary(runbook, state, err);
}
