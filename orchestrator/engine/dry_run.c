/* SPDX-License-Identifier: MIT */
#include "orchestrator/engine/dry_run.h"

#include <string.h>
#include <sys/stat.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/engine/parts/archive.h"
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
    if (status == STATUS_OK)
        TRY(settings_check(engine, err));
    if (facts == NULL)
        return STATUS_OK;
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

/* ---- what the scenarios lack ---- */

static void add_notice(struct arena *arena, struct dry_runner *runner, const char *effect,
                       const char *text, const char *scenario)
{
    size_t at = 0, count = runner->notices.count;

    while (at < count && strcmp(runner->notices.items[at].text, text) != 0)
        at++;
    if (at == count)
        LIST_ADD(arena, runner->notices, .effect = effect, .text = arena_strdup(arena, text));
    if (!texts_has(runner->notices.items[at].scenarios, scenario))
        LIST_ADD(arena, runner->notices.items[at].scenarios, scenario);
}

/* A certification prints the first reason itself, as the obstacle. */
static void add_notices(struct arena *arena, struct dry_runner *runner, const struct engine *engine)
{
    const struct preflight *preflight = &engine->preflight;
    const char *name = engine->options->scenario->name;

    for (size_t i = engine->options->certifying;
         i < preflight->reasons.count && !preflight->refused_lack; i++)
        add_notice(arena, runner, "stops", preflight->reasons.items[i], name);
    EACH (text, preflight->limits)
        add_notice(arena, runner, "limits", *text, name);
    const char *stays_down = outlook_stays_down(arena, engine->scenario, engine->topology);
    if (stays_down != NULL && !engine->options->certifying)
        add_notice(arena, runner, "affects", stays_down, name);
}

static void add_backup(struct arena *arena, struct dry_runner *runner, const struct engine *engine)
{
    const char *name = engine->options->scenario->name;

    if (engine->preflight.refusals > 0 || !archive_takes_backup(engine))
        return;
    if (archive_needs_trial(engine))
        LIST_ADD(arena, runner->trials, name);
    else if (runner->backs_up == NULL && runner->trials.count == 0)
        runner->backs_up = name;
}

static void report_backups(const struct dry_runner *runner)
{
    if (runner->backs_up != NULL)
        fprintf(stderr, "note: %s will take one base backup, which later scenarios share\n",
                runner->backs_up);
    EACH (name, runner->trials)
        fprintf(stderr, "note: %s will take a full base backup for its trial restore\n", *name);
    if (runner->backs_up != NULL || runner->trials.count > 0)
        fputs("  A base backup stays in the archive, and counts toward your retention.\n", stderr);
}

void dry_runner_report(const struct dry_runner *runner)
{
    OWNED_ARENA struct arena *arena = arena_new();

    EACH (notice, runner->notices) {
        fprintf(stderr, "warning: %s\n  %s:", terminal_plain(arena_strdup(arena, notice->text)),
                notice->effect);
        EACH (name, notice->scenarios)
            fprintf(stderr, "%s %s", name == notice->scenarios.items ? "" : ",", *name);
        fputc('\n', stderr);
    }
    report_backups(runner);
}

/* ---- the runner ---- */

static struct engine *add_engine(struct arena *arena, struct dry_runner *runner,
                                 const struct engine_options *options)
{
    struct engine *engine =
        engine_new(memcpy(arena_alloc(arena, sizeof *options), options, sizeof *options));

    progress_free(engine->progress);
    engine->progress = progress_new(runner->aloud ? stderr : runner->nowhere,
                                    &(struct progress_options){.scenario = options->scenario->name,
                                                               .directory = "dry run",
                                                               .position = options->position,
                                                               .count = options->count,
                                                               .verbose = options->verbose});
    if (runner->connected != NULL) {
        engine->cluster = engine->ha.cluster = runner->connected->cluster;
        memcpy(engine->run, runner->connected->run, sizeof engine->run);
    }
    LIST_ADD(arena, runner->engines, engine);
    return engine;
}

static bool is_interrupted(const struct dry_runner *runner)
{
    return runner->connected != NULL && runner->connected->signals > 0;
}

/* A real run counts every error before its first change as a refusal. */
static void keep_result(struct dry_runner *runner, const struct engine *engine,
                        const struct error *refusal)
{
    int exit_code = refusal->code == STATUS_OK ? EXIT_PASS : EXIT_REFUSED;

    runner->refusal = *refusal;
    hint_add_topology(&runner->refusal, engine->topology->file);
    runner->result = (struct engine_result){.exit_code = exit_code,
                                            .unsupported = engine_unsupported(engine, exit_code),
                                            .too_risky = engine->preflight.too_risky};
}

enum status engine_dry_run(struct arena *arena, struct dry_runner *runner,
                           struct engine_options options, const struct facts *facts,
                           struct dry_run *ret_run, struct error *err)
{
    const char *folder = options.folder;

    if (runner->nowhere == NULL)
        runner->nowhere = fopen("/dev/null", "we");
    file_remove_tree(folder); /* of one that was killed */
    if (runner->nowhere == NULL || mkdir(folder, 0700) != 0)
        return error_system(err, "could not create %s", folder);
    struct engine *engine = add_engine(arena, runner, &options);
    enum status status = journal_open(folder, runner->aloud ? progress_event : NULL,
                                      engine->progress, &engine->journal, err);
    if (status == STATUS_OK)
        status = inspect(arena, engine, facts, ret_run, err);
    progress_end(engine->progress);
    keep_result(runner, engine, status != STATUS_OK ? err : &engine->preflight.refusal);
    if (status == STATUS_OK && !runner->aloud)
        add_notices(arena, runner, engine);
    if (status == STATUS_OK)
        add_backup(arena, runner, engine);
    if (runner->connected == NULL && engine->cluster != NULL)
        runner->connected = engine;
    file_remove_tree(folder);
    return is_interrupted(runner) ? error_set(err, STATUS_ABORTED, "interrupted") : status;
}

bool dry_runner_close(struct dry_runner *runner)
{
    OWNED_FILE FILE *nowhere = runner->nowhere;

    if (runner->connected != NULL)
        engine_close(runner->connected);
    bool interrupted = is_interrupted(runner);
    EACH (engine, runner->engines)
        engine_free(*engine);
    *runner = (struct dry_runner){0};
    return interrupted;
}
