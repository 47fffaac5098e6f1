/* SPDX-License-Identifier: MIT */
/* `ordeal gameday SCENARIO`: a run whose steps wait for the operator. */
#include <stdio.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/engine/engine.h"

enum { MAX_WAIT_LEAST_MS = 1000, MAX_WAIT_MOST_MS = 24 * 3600 * 1000 };

static enum status read_max_wait(const char *text, int64_t *ret_ms, struct error *err)
{
    if (text == NULL)
        return STATUS_OK;
    if (units_duration(text, ret_ms, err) != STATUS_OK || *ret_ms < MAX_WAIT_LEAST_MS ||
        *ret_ms > MAX_WAIT_MOST_MS)
        return error_set(err, STATUS_USAGE,
                         "--max-wait needs a duration from 1s to 24h, such as 90m, not \"%s\"",
                         text);
    return STATUS_OK;
}

static enum status read_scenario(struct arena *arena, const char *name,
                                 struct engine_options *options, struct error *err)
{
    struct scenario_file file = {0};
    enum status status = files_scenario(arena, name, options->topology, &file, err);

    options->scenario = file.scenario;
    if (status != STATUS_OK || file.profile == NULL)
        return status;
    error_set(err, STATUS_USAGE, "%s is a profile, but a game day plays one scenario", name);
    if (file.profile->count > 0)
        error_hint(err, "Choose one of its scenarios, such as %s.",
                   file.profile->scenarios[file.profile->count - 1]->name);
    return STATUS_USAGE;
}

static enum status prepare(struct arena *arena, const struct invocation *invocation,
                           struct engine_options *options, struct error *err)
{
    struct topology *topology = NULL;
    enum status status =
        read_max_wait(invocation_option(invocation, "max-wait"), &options->max_wait_ms, err);

    if (status == STATUS_OK)
        status = access_topology(arena, invocation, NULL, &topology, err);
    options->topology = topology;
    if (status == STATUS_OK)
        status = read_scenario(arena, invocation_argument(invocation, 0), options, err);
    if (status == STATUS_OK)
        status = files_seed(invocation, options->scenario, &options->seed, err);
    if (status != STATUS_OK)
        return status;
    TRY(access_confirm(invocation, topology, &options->scenario, 1, err));
    return files_run_folder(arena, invocation_option(invocation, "output"), options->scenario->name,
                            &options->folder, err);
}

static int run_gameday(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine_options options = {.gameday = true,
                                     .production = invocation_flag(invocation, "production"),
                                     .risk_all_data = invocation_flag(invocation, "risk-all-data"),
                                     .json = invocation_flag(invocation, "json"),
                                     .verbose = invocation_flag(invocation, "verbose")};
    struct engine_result result = {0};
    struct error err = {0};

    if (prepare(arena, invocation, &options, &err) != STATUS_OK)
        return command_fail(&err);
    OWNED_MEMORY char *absolute = realpath(options.folder, NULL);
    fprintf(stderr, "run directory %s\nlive page %s/report.html\n", options.folder,
            absolute != NULL ? absolute : options.folder);
    return engine_run(&options, &result, &err) == STATUS_OK ? result.exit_code : command_fail(&err);
}

static const struct command_option options[] = {
    ACCESS_OPTIONS,
    ACTION_OPTIONS,
    OPTION_OUTPUT,
    OPTION_SEED,
    {.name = "max-wait",
     .value = "DURATION",
     .help = "stop after waiting this long for answers, in all (default: 1h; less for a workload "
             "above 333 commits/s)"},
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "json", .group = FOR_OUTPUT, .help = "print one JSON object instead of the summary"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_gameday = {
    .name = "gameday",
    .arguments = "SCENARIO",
    .minimum = 1,
    .maximum = 1,
    .summary = "run a scenario step by step, with notes and a live page",
    .text = "Runs the scenario once, as `ordeal run` does, but shows each step with its target and "
            "its expected effect, and waits for go, skip or stop on standard input. Steps that "
            "overlap are decided before the first of them starts. Every fault ends on time.\n\n"
            "At any time, `note TEXT` records a note and `stop` undoes all faults. The first note "
            "after a fault, and before the next go, gives the time to detect, which the reports "
            "show beside the time to recover. `comment TEXT` records a note that does not count "
            "for it.\n\n"
            "report.html in the run directory refreshes itself during the game day, and is its "
            "record afterwards. A scenario's `stop-conditions` can be Prometheus queries, so that "
            "your own alerts end the exercise.\n\n"
            "After a skip the run cannot pass (exit code 2). A stop, or the end of input at a "
            "question, aborts it (exit code 3).",
    .options = options,
    .run = run_gameday,
};
