/* SPDX-License-Identifier: MIT */
/* The HA driver, from before the load until the cluster has recovered. */
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/record/record.h"

struct manager_run {
    bool begun;
};

static struct manager_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_manager);
}

bool manager_has_begun(const struct engine *engine)
{
    return state_of(engine)->begun;
}

/* Before the load: while all of its clients log in, a server may answer the driver too late. */
static enum status begin_manager(struct engine *engine, struct error *err)
{
    TRY(engine->ha.driver->begin(&engine->ha, err));
    state_of(engine)->begun = true;
    return STATUS_OK;
}

/* Only the journal still has what the driver knew before the primary was lost. */
static void resume_manager(struct engine *engine, const struct record *record)
{
    const struct ha_driver *driver = engine->ha.driver;
    const struct event_ha_memory *memory = RECORD_LAST(record, ha_memory);
    struct error error = {0};

    if (memory == NULL || driver->resume == NULL)
        return;
    state_of(engine)->begun =
        driver->resume(&engine->ha, memory->head.source.json, &error) == STATUS_OK;
    if (!state_of(engine)->begun)
        journal_note(engine->journal, "HA manager %s: %s", driver->name, error.message);
}

static void end_manager(struct engine *engine)
{
    if (state_of(engine)->begun)
        engine->ha.driver->end(&engine->ha);
}

const struct run_part part_manager = {
    .size = sizeof(struct manager_run),
    .begin = begin_manager,
    .resume = resume_manager,
    .end = end_manager,
};
