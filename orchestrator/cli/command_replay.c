/* SPDX-License-Identifier: MIT */
/* `ordeal replay RUN`: the resolved schedule of a recorded run once more. */
#include <stdio.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/record/record.h"
#include "orchestrator/replay/replay.h"
#include "orchestrator/result/result.h"
#include "topologies/ha/ha.h"

struct replaying {
    const struct invocation *invocation;
    struct arena *arena;
    struct replay replay;
    struct scenario *scenario;
    const char *folder; /* of the new run */
};

static enum status ask_roles(struct replaying *replaying, struct error *err)
{
    const struct topology *topology = replaying->replay.topology;
    struct cluster *cluster = NULL;
    struct ha_state state = {0};

    TRY(files_connect(replaying->arena, topology, "replay", true, &cluster, err));
    enum status status = files_members(replaying->arena, topology, cluster, &state, err);
    if (status == STATUS_OK)
        status = replay_place(&replaying->replay, &state,
                              invocation_flag(replaying->invocation, "follow-roles"), err);
    cluster_free(cluster);
    return status;
}

/* The pinned scenario lies in the new run directory: what is done can be read there. */
static enum status pin(struct replaying *replaying, struct error *err)
{
    const char *name =
        arena_printf(replaying->arena, "%s-replay", replaying->replay.record->scenario->name);
    struct scenario_file file = {0};
    enum status status =
        files_run_folder(replaying->arena, invocation_option(replaying->invocation, "output"), name,
                         &replaying->folder, err);
    const char *path = arena_printf(replaying->arena, "%s/replay.yaml", replaying->folder);

    if (status == STATUS_OK)
        status = replay_write(&replaying->replay, path, err);
    if (status == STATUS_OK)
        status = files_scenario(replaying->arena, path, replaying->replay.topology, &file, err);
    if (status != STATUS_OK)
        return status;
    replaying->scenario = file.scenario;
    replaying->scenario->name = name;
    replay_compare_scenario(&replaying->replay, replaying->scenario);
    return STATUS_OK;
}

static void tell_differences(const struct replay *replay)
{
    for (size_t i = 0; i < json_array_size(replay->differences); i++)
        fprintf(stderr, "differs from the recorded run: %s\n",
                json_string_value(json_array_get(replay->differences, i)));
}

/* A replay that did something else says nothing about the run that it repeats. */
static void compare_schedule(void *argument, struct result *result)
{
    const struct replaying *replaying = argument;
    OWNED_BUFFER struct buffer difference = BUFFER(1024 * 1024);
    struct error err = {0};
    bool same = false;

    if (replay_compare(&replaying->replay, replaying->folder, &same, &difference, &err) !=
        STATUS_OK)
        fprintf(stderr, "schedule: could not be compared: %s\n", err.message);
    else if (same)
        fputs("schedule: identical to the recorded run\n", stderr);
    else
        fprintf(stderr, "schedule: differs from the recorded run\n%s", buffer_text(&difference));
    if (!same && result->verdict == RUN_PASS)
        result_overrule(result, RUN_INCONCLUSIVE,
                        "the replay did not follow the recorded run's schedule");
}

static enum status run_pinned(struct replaying *replaying, int *ret_exit_code, struct error *err)
{
    const struct event_run_start *start = replaying->replay.record->start;
    OWNED_JSON json_t *replays = replay_json(&replaying->replay);
    struct engine_options options = {
        .topology = replaying->replay.topology,
        .scenario = replaying->scenario,
        .folder = replaying->folder,
        .seed = (uint64_t) start->seed,
        .settings = replay_settings(replaying->arena, start->settings),
        .delay_ms = start->delay_ms,
        .strict = start->strict,
        .production = invocation_flag(replaying->invocation, "production"),
        .risk_all_data = invocation_flag(replaying->invocation, "risk-all-data"),
        .replays = replays,
        .take_result = compare_schedule,
        .argument = replaying,
        .verbose = invocation_flag(replaying->invocation, "verbose"),
        .json = invocation_flag(replaying->invocation, "json")};
    struct engine_result result = {0};

    fprintf(stderr, "run directory %s\n", replaying->folder);
    TRY(engine_run(&options, &result, err));
    *ret_exit_code = result.exit_code;
    return STATUS_OK;
}

static enum status replay_any(struct replaying *replaying, int *ret_exit_code, struct error *err)
{
    struct topology *topology = NULL;
    enum status status = files_topology_of(replaying->arena, replaying->invocation,
                                           replaying->replay.record->topology, &topology, err);

    replaying->replay.topology = topology;
    if (status == STATUS_OK)
        status = access_actions(replaying->arena, replaying->invocation, topology, err);
    if (status == STATUS_OK)
        status = replay_check(&replaying->replay, err);
    if (status == STATUS_OK)
        status = ask_roles(replaying, err);
    if (status == STATUS_OK)
        status = pin(replaying, err);
    if (status != STATUS_OK)
        return status;
    tell_differences(&replaying->replay);
    return run_pinned(replaying, ret_exit_code, err);
}

static int run_replay(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct replaying replaying = {.invocation = invocation, .arena = arena};
    struct record *record = NULL;
    struct error err = {0};
    int exit_code = EXIT_INTERNAL;
    enum status status = record_load(arena, invocation_argument(invocation, 0), &record, &err);

    replaying.replay.record = record;
    if (status == STATUS_OK)
        status = replay_any(&replaying, &exit_code, &err);
    replay_done(&replaying.replay);
    record_close(record);
    return status == STATUS_OK ? exit_code : command_fail(&err);
}

static const struct command_option options[] = {
    {.name = "topology",
     .letter = 't',
     .value = "FILE",
     .help = "topology file (default: the one that the run used)"},
    OPTION_OUTPUT,
    {.name = "follow-roles",
     .help = "put the current primary in place of the recorded run's primary"},
    ACTION_OPTIONS,
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "json", .group = FOR_OUTPUT, .help = "print one JSON object instead of the summary"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_replay = {
    .name = "replay",
    .arguments = "RUN",
    .minimum = 1,
    .maximum = 1,
    .summary = "repeat exactly what a recorded run did",
    .text =
        "Repeats the schedule recorded in the run directory RUN: the same faults with the same "
        "parameters on the same nodes at the same times, with the same workload and seeds. The new "
        "run directory contains this schedule as replay.yaml and names the original run.\n\n"
        "The replay is refused (exit code 4) if a node or a fault no longer exists, if a step of "
        "the original run never started, or if the roles have changed (see --follow-roles). Other "
        "differences that may affect the outcome, such as another version, are printed before the "
        "replay starts.\n\n"
        "At the end the two schedules are compared. If the replay passed but its schedule differs, "
        "the exit code is 2.",
    .options = options,
    .run = run_replay,
};
