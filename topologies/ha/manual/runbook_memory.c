/* SPDX-License-Identifier: MIT */
/*
 * The runbook's knowledge in the run's journal. Most of it comes from looks at the healthy cluster
 * and could not be asked any more: a process that ends the run of one that died begins with it.
 */
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "topologies/ha/manual/runbook.h"

static const char *const stages[] = {
    [STAGE_CALM] = "calm", [STAGE_PROMOTING] = "promoting", [STAGE_OPENING] = "opening"};

static json_t *places(const struct runbook *runbook)
{
    json_t *all = json_object();

    for (size_t i = 0; i < runbook->care_count; i++)
        json_object_set_new(all, runbook->cares[i].patient.node->name,
                            place_save(&runbook->cares[i].place));
    return all;
}

static json_t *memory_json(const struct runbook *runbook)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct saved_memory saved = memory_save(arena, &runbook->memory);

    for (size_t i = 0; i < runbook->care_count; i++)
        if (runbook->cares[i].patient.deposed)
            LIST_ADD(arena, saved.deposed, runbook->cares[i].patient.node->name);
    saved.places.json = json_own(arena, places(runbook));
    saved.stage = stages[runbook->stage];
    if (runbook->stage != STAGE_CALM) {
        saved.chosen = runbook->chosen->name;
        saved.allow_loss = (struct opt_flag){runbook->allow_loss, true};
    }
    return JSON_FROM(saved_memory, &saved);
}

void runbook_note(struct runbook *runbook)
{
    json_t *now = memory_json(runbook);

    if (json_equal(now, runbook->noted)) {
        json_decref(now);
        return;
    }
    json_decref(runbook->noted);
    runbook->noted = now;
    ha_report(runbook->ha, "ha.memory", runbook->memory.primary->name, json_incref(now));
}

static bool recall_stage(struct runbook *runbook, const struct ha_state *state,
                         const struct saved_memory *saved)
{
    const struct ha_member *chosen = memory_member_named(state, saved->chosen);

    for (size_t i = 0; i < countof(stages); i++)
        if (strcmp(stages[i], saved->stage) == 0)
            runbook->stage = (enum stage) i;
    runbook->chosen = chosen == NULL ? NULL : chosen->node;
    runbook->allow_loss = saved->allow_loss.value;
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
    if (primary->timeline < runbook->memory.timeline ||
        (primary->timeline == runbook->memory.timeline &&
         primary->node != runbook->memory.primary)) {
        error_set(err, STATUS_REFUSED,
                  "%s is the only primary, on timeline %u, but was replaced by %s on timeline %u: "
                  "both nodes are left unchanged",
                  primary->node->name, primary->timeline, runbook->memory.primary->name,
                  runbook->memory.timeline);
        return STATUS_REFUSED;
    }
    if ((runbook->stage == STAGE_PROMOTING && primary->node != runbook->chosen) ||
        (runbook->stage == STAGE_OPENING && primary->timeline > runbook->memory.timeline)) {
        runbook->stage = STAGE_CALM;
        runbook_care(runbook, primary->node)->patient.deposed = false;
    }
    return STATUS_OK;
}

/* Its server is down, and would be a primary if it were started. */
static bool would_lead(const struct ha_member *member)
{
    return member->reachable && !member->running && !member->erased && !member->server.in_recovery;
}

static enum status require_one_cluster(const struct ha_state *state, struct error *err)
{
    const struct ha_member *first = NULL;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (member->erased || member->server.system_identifier == NULL)
            continue;
        if (first == NULL)
            first = member;
        if (strcmp(first->server.system_identifier, member->server.system_identifier) != 0)
            return error_set(
                err, STATUS_CONFLICT,
                "%s and %s have the data of different clusters, so no member is changed",
                first->node->name, member->node->name);
    }
    return STATUS_OK;
}

/* After another promotion whose primary is not the only one up, the newest data may be anywhere. */
enum status runbook_heed_changes(struct runbook *runbook, const struct ha_state *state,
                                 struct error *err)
{
    const struct memory *memory = &runbook->memory;
    const struct ha_member *primary = ha_primary(state);
    const struct ha_member *chosen =
        runbook->stage != STAGE_CALM ? ha_member_of(state, runbook->chosen) : NULL;
    bool served = primary != NULL && primary->timeline >= memory->timeline;
    uint32_t timeline = served ? primary->timeline : memory->timeline;

    if (!runbook->recalled || runbook->ha->kept.node != NULL)
        return STATUS_OK;
    TRY(require_one_cluster(state, err));
    if (chosen != NULL)
        timeline = MAX(timeline, chosen->timeline);
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        bool *deposed = &runbook_care(runbook, member->node)->patient.deposed;
        bool known = *deposed || member == ha_member_of(state, memory->primary) || member == chosen;

        if (member->timeline > timeline || (!served && !known && would_lead(member)))
            return error_set(
                err, STATUS_CONFLICT,
                "%s shows a promotion that came after the run, so no member is changed",
                member->node->name);
        *deposed |= served && would_lead(member);
    }
    return STATUS_OK;
}

enum status runbook_recall(struct runbook *runbook, const struct ha_state *state,
                           const json_t *event, struct error *err)
{
    struct saved_memory saved;

    TRY(schema_load(runbook->arena, saved_memory_schema(), event, "the event ha.memory", false,
                    &saved, err));
    runbook->knowledge = arena_new();
    if (!memory_recall(&runbook->memory, runbook->knowledge, state, &saved) ||
        !recall_stage(runbook, state, &saved))
        return error_set(
            err, STATUS_INVALID,
            "the journal names a primary that is not a database node of this topology");
    EACH (name, saved.deposed) {
        const struct ha_member *member = memory_member_named(state, *name);

        if (member != NULL)
            runbook_care(runbook, member->node)->patient.deposed = true;
    }
    for (size_t i = 0; i < state->count; i++)
        TRY(place_recall(runbook->arena, state, &state->members[i], saved.places,
                         &runbook->cares[i].place, err));
    runbook->accepted_ns = clock_boot_ns();
    runbook->recalled = true;
    return heed_primary(runbook, state, err);
}
