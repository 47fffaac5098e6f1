/* SPDX-License-Identifier: MIT */
/* `ordeal run SCENARIO|PROFILE`: one run, repeats of one, or a profile of several. */
#include <stdio.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/profile/sequence_reports.h"

enum { REPEATS_MAX = 1000 };

struct running {
    const struct invocation *invocation;
    struct arena *arena;
    const struct topology *topology;
    const char *settings; /* of --set */
    bool json;
};

/* ---- one ---- */

static enum status options_of(void *argument, const struct scenario *scenario,
                              struct engine_options *ret_options, struct error *err)
{
    const struct running *running = argument;

    *ret_options = (struct engine_options){
        .topology = running->topology,
        .scenario = scenario,
        .settings = running->settings,
        .strict = invocation_flag(running->invocation, "strict"),
        .production = invocation_flag(running->invocation, "production"),
        .risk_all_data = invocation_flag(running->invocation, "risk-all-data"),
        .json = running->json,
        .verbose = invocation_flag(running->invocation, "verbose")};
    return files_seed(running->invocation, scenario, &ret_options->seed, err);
}

static enum status run_single(struct running *running, const struct scenario *scenario,
                              int *ret_exit_code, struct error *err)
{
    struct engine_options options;
    struct engine_result result = {0};

    TRY(options_of(running, scenario, &options, err));
    TRY(files_run_folder(running->arena, invocation_option(running->invocation, "output"),
                         scenario->name, &options.folder, err));
    fprintf(stderr, "run directory %s\n", options.folder);
    TRY(engine_run(&options, &result, err));
    *ret_exit_code = result.exit_code;
    return STATUS_OK;
}

/* ---- several ---- */

/* A profile, or repeats of a scenario. `times` is that of --repeat, or 0: as each scenario says. */
static enum status run_several(struct running *running, const struct scenario_file *file,
                               int64_t times, int *ret_exit_code, struct error *err)
{
    const struct profile *profile = file->profile;
    const char *folder;

    TRY(files_outer_folder(running->arena, invocation_option(running->invocation, "output"),
                           profile != NULL ? profile->name : file->scenario->name, &folder, err));
    struct sequence sequence =
        profile != NULL ? sequence_of_profile(running->arena, profile, times, folder)
                        : sequence_of_repeats(running->arena, file->scenario, times, folder);
    fprintf(stderr, "run directory %s\n", folder);
    enum status status = sequence_run(
        &sequence, &(struct sequence_options){.prepare = options_of, .argument = running}, err);
    *ret_exit_code = sequence.exit_code;
    enum status printed = sequence_print(&sequence, running->json ? &sequence_json : &sequence_text,
                                         status == STATUS_OK ? err : NULL);
    if (profile != NULL && sequence.count < sequence.wanted)
        fprintf(stderr, "%zu of %zu scenarios did not run\n", sequence.wanted - sequence.count,
                sequence.wanted);
    return status != STATUS_OK ? status : printed;
}

/* ---- a dry run ---- */

static void print_dry_run(const struct running *running, const struct sequence *sequence)
{
    OWNED_JSON json_t *json = json_pack("{s:s, s:i, s:[]}", "schema", "ordeal/dry-run-1",
                                        "exit_code", sequence->exit_code, "scenarios");

    for (size_t i = 0; i < sequence->wanted; i++) {
        const struct part *part = &sequence->parts[i];
        const char *outcome = i < sequence->count ? part->verdict : "untried";
        const char *reason = part->reason != NULL ? part->reason : "";

        json_array_append_new(json_object_get(json, "scenarios"),
                              json_pack("{s:s, s:s, s:o}", "name", part->name, "outcome", outcome,
                                        "reason", json_lossy_string(reason)));
        if (!running->json)
            printf("%-8s %s%s%s\n", outcome, part->name, reason[0] != '\0' ? ": " : "",
                   terminal_plain(arena_strdup(running->arena, reason)));
    }
    if (running->json)
        files_print_json(json);
}

/* Repeats have the same preflight, so each scenario is tried once. */
static enum status run_dry(struct running *running, const struct scenario_file *file,
                           int *ret_exit_code, struct error *err)
{
    struct sequence sequence = file->profile != NULL
                                   ? sequence_of_profile(running->arena, file->profile, 1, "")
                                   : sequence_of_repeats(running->arena, file->scenario, 1, "");

    TRY(files_check_unused(invocation_option(running->invocation, "output"), err));
    TRY(sequence_dry_run(
        &sequence, &(struct sequence_options){.prepare = options_of, .argument = running}, err));
    print_dry_run(running, &sequence);
    *ret_exit_code = sequence.exit_code;
    return STATUS_OK;
}

/* ---- the command ---- */

static enum status run_any(struct running *running, int *ret_exit_code, struct error *err)
{
    struct scenario_file file = {0};
    struct topology *topology = NULL;

    if (invocation_repeated(running->invocation, "set", 1) != NULL)
        return error_set(err, STATUS_USAGE,
                         "--set can be given only once; separate the settings with semicolons");
    TRY(files_settings(running->invocation, 0, &running->settings, err));
    TRY(access_topology(running->arena, running->invocation, NULL, &topology, err));
    TRY(files_scenario(running->arena, invocation_argument(running->invocation, 0), topology, &file,
                       err));
    running->topology = topology;
    int64_t times = file.profile != NULL ? 0 : file.scenario->repeat;
    TRY(files_number(running->invocation, "repeat", 1, REPEATS_MAX, &times, err));
    struct scenario **scenarios = file.profile != NULL ? file.profile->scenarios : &file.scenario;
    TRY(access_confirm(running->invocation, topology, (const struct scenario *const *) scenarios,
                       file.profile != NULL ? file.profile->count : 1, err));
    if (invocation_flag(running->invocation, "dry-run"))
        return run_dry(running, &file, ret_exit_code, err);
    if (file.profile != NULL || times > 1)
        return run_several(running, &file, times, ret_exit_code, err);
    return run_single(running, file.scenario, ret_exit_code, err);
}

static int run_run(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct running running = {
        .invocation = invocation, .arena = arena, .json = invocation_flag(invocation, "json")};
    struct error err = {0};
    int exit_code = EXIT_PASS;

    if (run_any(&running, &exit_code, &err) == STATUS_OK)
        return exit_code;
    command_fail(&err);
    return sequence_exit_code_with(exit_code, &err);
}

static const struct command_option options[] = {
    ACCESS_OPTIONS,
    ACTION_OPTIONS,
    OPTION_OUTPUT,
    OPTION_SEED,
    {.name = "dry-run", .help = "do only the preflight of each scenario, and change nothing"},
    {.name = "repeat",
     .value = "N",
     .help = "run each scenario N times, spreading the injection time over the HA manager's loop "
             "interval"},
    {.name = "set",
     .value = "SETTINGS",
     .help = "settings of PostgreSQL or Patroni for all database nodes during the run, such as "
             "'work_mem=64kB; "
             "jit=off'"},
    {.name = "strict",
     .help = "treat skipped optional steps and scenarios, and checks that a URL rules out, "
             "as inconclusive"},
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "json", .group = FOR_OUTPUT, .help = "print one JSON object instead of the summary"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_run = {
    .name = "run",
    .is_main = true,
    .arguments = "SCENARIO|PROFILE",
    .minimum = 1,
    .maximum = 1,
    .summary = "run a scenario or a profile and evaluate the result",
    .text = "A run checks the cluster (preflight), measures a baseline, executes the scenario's "
            "steps, waits for recovery and evaluates the checks. All evidence is saved in the run "
            "directory.\n\n"
            "With --dry-run, Ordeal stops after the preflight and creates no run directory. It "
            "prints whether each scenario is ready, skipped or refused, and exits with code 4 if "
            "one is refused.\n\n"
            "The summary goes to stdout and progress goes to stderr. A terminal shows one status "
            "line; a pipe gets a line for each phase and each fault. Warnings and errors always "
            "get their own lines.\n\n"
            "SIGINT, SIGTERM or SIGHUP aborts the run: Ordeal undoes all faults, recovers the "
            "cluster, evaluates what it has recorded and exits with code 3. After a second signal "
            "it exits as soon as all faults are undone, without waiting for recovery or collecting "
            "evidence. The exit code is 5 if the cluster is not healthy by then.",
    .options = options,
    .run = run_run,
};
