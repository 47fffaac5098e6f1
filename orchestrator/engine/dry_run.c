/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/dry_run.h"

#include <sys/stat.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/step_outlook.h"
#include "orchestrator/scenario/step_possible.h"
#include "orchestrator/scenario/wal_plan.h"

static enum status inspect(struct arena *arena, struct engine *engine, const struct facts *facts,
                           struct dry_run *ret_run, struct error *err)
{
    const struct preflight *preflight = &engine->preflight;
    enum status status = engine_preflight(engine, err);
    const struct scenario *scenario = engine->scenario;
    const char *obstacle = status == STATUS_OK ? NULL : error_with_hint(arena, &preflight->refusal);

    if (status != STATUS_OK &&
        (preflight->refusals == 0 || preflight->refusals != preflight->refusals_of_scenario))
        return status;
    for (size_t i = 0; i < scenario->step_count && obstacle == NULL; i++)
        if (scenario->steps[i].kind == STEP_FAULT && !scenario->steps[i].optional)
            obstacle = step_obstacle(engine->arena, &engine->ha, &scenario->steps[i]);
    *ret_run = (struct dry_run){
        .obstacle = obstacle != NULL ? arena_strdup(arena, obstacle) : NULL,
        .scenario = json_own(arena, scenario_json(scenario)),
        .expected_ms = engine_expected_ms(scenario) + engine->ha.settings.reaction_ms +
                       costs_ms(facts, (struct values){scenario->checks}),
        .warning = outlook_stays_down(arena, scenario, engine->topology),
        .wal_mib = scenario_wal_mib(scenario, engine->topology, &facts->state),
        .table = stated_load_new_table(engine)};
    return STATUS_OK;
}

enum status engine_dry_run(struct arena *arena, struct engine_options options,
                           const struct facts *facts, struct dry_run *ret_run, struct error *err)
{
    const char *folder = options.folder;
    OWNED_FILE FILE *nowhere = fopen("/dev/null", "we");

    file_remove_tree(folder); /* of one that was killed */
    if (nowhere == NULL || mkdir(folder, 0700) != 0)
        return error_system(err, "could not create %s", folder);
    struct engine *engine = engine_new(&options);
    progress_free(engine->progress);
    engine->progress =
        progress_new(nowhere, &(struct progress_options){.scenario = options.scenario->name,
                                                         .directory = folder});
    enum status status = journal_open(folder, NULL, NULL, &engine->journal, err);
    if (status == STATUS_OK) {
        status = inspect(arena, engine, facts, ret_run, err);
        engine_close(engine);
    }
    if (engine->signals > 0)
        status = error_set(err, STATUS_ABORTED, "interrupted");
    engine_free(engine);
    file_remove_tree(folder);
    return status;
}
