/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/run_part.h"

#include "orchestrator/engine/parts/parts.h"

struct part_run {
    void *state;
    bool ended;
};

static const struct run_part *const agent_parts[] = {
    &part_alerts,
    &part_units,
    &part_logs,
    &part_samples,
    &part_members,
    &part_settings,
    &part_manager, /* before the workload: a driver that routes opens the endpoint */
    &part_tables,
    &part_archive, /* its backup has the tables, since no later WAL may reach the archive */
    &part_consumers,
    &part_workload,
    &part_user_loads,
    &part_takeover,
    &part_stated_load,
    &part_integrity,
    &part_member_errors,
    &part_leftovers, /* last: the agents keep a node's state only if the run begins */
    NULL,
};

static const struct run_access through_agents = {
    .parts = agent_parts,
    .names_members = true,
    .lack_hint =
        "Use a topology that has what the step needs, or another test from `ordeal scenarios`.",
    .survey = step_survey,
    .fit_load = load_fit_to_topology,
};

static const struct run_part *const url_parts[] = {&part_alerts, &part_samples,  &part_manager,
                                                   &part_url,    &part_workload, NULL};

static const struct run_access through_url = {
    .parts = url_parts,
    .lack_hint = "The profile endpoint has what a connection string allows.",
    .survey = url_survey,
    .fit_load = url_fit_load,
};

void run_parts_new(struct engine *engine)
{
    size_t count = 0;

    engine->access = engine->topology->url != NULL ? &through_url : &through_agents;
    while (engine->access->parts[count] != NULL)
        count++;
    engine->parts = arena_array(engine->arena, count, sizeof *engine->parts);
    for (size_t i = 0; i < count; i++)
        engine->parts[i].state = arena_alloc(engine->arena, engine->access->parts[i]->size);
}

static struct part_run *find(const struct engine *engine, const struct run_part *part)
{
    for (size_t i = 0; engine->access->parts[i] != NULL; i++)
        if (engine->access->parts[i] == part)
            return &engine->parts[i];
    return NULL;
}

void *run_part_state(const struct engine *engine, const struct run_part *part)
{
    const struct part_run *run = find(engine, part);

    return run == NULL ? NULL : run->state;
}

void run_part_end(struct engine *engine, const struct run_part *part)
{
    struct part_run *run = find(engine, part);

    if (run == NULL)
        return;
    run->ended = true;
    part->end(engine);
}

void run_parts_check_ended(struct engine *engine)
{
    for (size_t i = 0; engine->access->parts[i] != NULL; i++)
        if (engine->access->parts[i]->end != NULL && !engine->parts[i].ended)
            engine_note_unclean(engine, NULL,
                                "internal error: the cleanup omitted part %zu of the run", i + 1);
}

void run_part_collect(struct engine *engine, const struct run_part *part)
{
    if (run_part_state(engine, part) != NULL)
        part->collect(engine);
}
