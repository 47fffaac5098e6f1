/* SPDX-License-Identifier: MIT */
/* `ordeal run SCENARIO|PROFILE`: one run, repeats of one, or a profile of several. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/profile/part.h"
#include "orchestrator/profile/spread.h"

enum { REPEATS_MAX = 1000 };

struct running {
    const struct invocation *invocation;
    struct arena *arena;
    const struct topology *topology;
    const char *settings; /* of --set */
    bool json;
    size_t position, count; /* of the current run among several */
};

/* ---- one ---- */

static enum status options_of(const struct running *running, const struct scenario *scenario,
                              struct engine_options *ret_options, struct error *err)
{
    *ret_options =
        (struct engine_options){.topology = running->topology,
                                .scenario = scenario,
                                .settings = running->settings,
                                .strict = invocation_flag(running->invocation, "strict"),
                                .production = invocation_flag(running->invocation, "production"),
                                .json = running->json,
                                .verbose = invocation_flag(running->invocation, "verbose"),
                                .position = running->position,
                                .count = running->count};
    return files_seed(running->invocation, scenario, &ret_options->seed, err);
}

static enum status run_single(const struct running *running, const struct scenario *scenario,
                              int *ret_exit_code, struct error *err)
{
    struct engine_options options;
    struct engine_result result = {0};
    enum status status = options_of(running, scenario, &options, err);

    if (status == STATUS_OK)
        status = files_run_folder(running->arena, invocation_option(running->invocation, "output"),
                                  scenario->name, &options.folder, err);
    if (status != STATUS_OK)
        return status;
    fprintf(stderr, "run directory %s\n", options.folder);
    status = engine_run(&options, &result, err);
    if (status == STATUS_OK)
        *ret_exit_code = result.exit_code;
    fprintf(stderr, "run directory %s\n", options.folder);
    return status;
}

/* ---- several ---- */

/*
 * What this cluster cannot do, and the profile goes on without. With --strict it counts, and a run
 * that does without something is inconclusive.
 */
static enum status skip_part(const struct running *running, struct part *part, struct error *err)
{
    bool strict = invocation_flag(running->invocation, "strict");

    *part = (struct part){.name = part->name,
                          .folder = part->folder,
                          .verdict = "skipped",
                          .skipped = part->reason,
                          .reason = part->reason,
                          .exit_code = strict ? EXIT_INCONCLUSIVE : EXIT_PASS,
                          .interrupted = part->interrupted,
                          .seconds = part->seconds};
    part->junit =
        strict ? junit_of_exit_code(running->arena, part->name, part->exit_code, part->reason)
               : junit_skipped(running->arena, part->name, part->reason);
    /* for a CI system that collects every junit.xml below the profile's directory */
    return junit_write(part->folder, part->name, &part->junit, 1, err);
}

static enum status run_part(struct running *running, const struct scenario *scenario,
                            const char *folder, int64_t delay_ms, struct part *part,
                            struct error *err)
{
    struct engine_options options;
    struct engine_result result = {0};

    running->position++;
    enum status status = options_of(running, scenario, &options, err);
    options.delay_ms = delay_ms;
    if (status == STATUS_OK)
        status = part_run(running->arena, &options, folder, part, &result, err);
    if (status == STATUS_OK && (scenario->optional || result.unrecoverable) && result.unsupported)
        status = skip_part(running, part, err);
    return status;
}

/* Parts that a signal kept from being begun make it aborted, however good those before were. */
static int worst_of(const struct part *parts, size_t count, size_t wanted)
{
    int worst = EXIT_PASS;
    size_t skipped = 0;

    for (size_t i = 0; i < count; i++) {
        bool cut_short = parts[i].interrupted && count < wanted;
        int exit_code = cut_short && part_rank(parts[i].exit_code) < part_rank(EXIT_ABORTED)
                            ? EXIT_ABORTED
                            : parts[i].exit_code;

        skipped += parts[i].skipped != NULL;
        if (part_rank(exit_code) > part_rank(worst))
            worst = exit_code;
    }
    return worst == EXIT_PASS && skipped == count && count > 0 ? EXIT_INCONCLUSIVE : worst;
}

static void print_table(const struct part *parts, size_t count)
{
    OWNED_BUFFER struct buffer text = BUFFER(16 << 20);

    part_table(parts, count, &text);
    fputs(buffer_text(&text), stdout);
}

/* An error stands as it is, unless a run had found something worse. */
static int exit_code_with(int exit_code, const struct error *err)
{
    return part_rank(exit_code) > part_rank(EXIT_INCONCLUSIVE) ? exit_code
                                                               : exit_code_of(err->code);
}

static enum status write_junit(const char *folder, const char *name, const struct part *parts,
                               size_t count, const char *const *remaining, int exit_code,
                               enum status status, struct error *err)
{
    if (status == STATUS_OK)
        return part_junit(folder, name, parts, count, remaining, exit_code, err);
    enum status ignored =
        part_junit(folder, name, parts, count, remaining, exit_code_with(exit_code, err), NULL);
    (void) ignored; /* the first error is the one to report */
    return status;
}

/* ---- repeats ---- */

static void report_repeats(struct running *running, const struct part *parts, size_t count,
                           const char *folder, int exit_code)
{
    OWNED_JSON json_t *spread = spread_json(running->arena, parts, count);
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);

    if (running->json) {
        OWNED_JSON json_t *all =
            json_pack("{s:s, s:o}", "folder", folder, "runs", part_json(parts, count));
        json_object_update(all, spread);
        json_object_set_new(all, "exit_code", json_integer(exit_code));
        files_print_json(all);
        return;
    }
    print_table(parts, count);
    spread_text(spread, &text);
    fputs(buffer_text(&text), stdout);
}

static enum status run_repeats(struct running *running, const struct scenario *scenario,
                               int64_t times, int *ret_exit_code, struct error *err)
{
    struct part *parts = arena_array(running->arena, (size_t) times, sizeof *parts);
    const char *folder;
    size_t count = 0;
    enum status status =
        files_outer_folder(running->arena, invocation_option(running->invocation, "output"),
                           scenario->name, &folder, err);

    if (status != STATUS_OK)
        return status;
    fprintf(stderr, "run directory %s\n", folder);
    junit_write_unfinished(folder, scenario->name, "the repeats did not finish");
    running->count = (size_t) times;
    for (int64_t i = 0; status == STATUS_OK && i < times; i++) {
        const char *inner = arena_printf(running->arena, "%s/%02" PRId64, folder, i + 1);

        status =
            run_part(running, scenario, inner, scenario->spread_ms * i / times, &parts[count], err);
        if (status != STATUS_OK)
            break;
        const struct part *done = &parts[count++];
        if (part_ends_all(done) || done->exit_code == EXIT_REFUSED) /* so would be the next one */
            break;
    }
    *ret_exit_code = worst_of(parts, count, (size_t) times);
    report_repeats(running, parts, count, folder, *ret_exit_code);
    fprintf(stderr, "run directory %s\n", folder);
    return write_junit(folder, scenario->name, parts, count, (const char *const[]){NULL},
                       *ret_exit_code, status, err);
}

/* ---- profiles ---- */

/* `times` is that of --repeat, or 0: as each scenario says. */
static enum status run_profile(struct running *running, const struct profile *profile,
                               int64_t times, int *ret_exit_code, struct error *err)
{
    size_t wanted;
    const struct planned_part *planned = part_plan(running->arena, profile, times, &wanted);
    struct part *parts = arena_array(running->arena, wanted + 1, sizeof *parts);
    const char *folder;
    size_t count = 0;
    enum status status =
        files_outer_folder(running->arena, invocation_option(running->invocation, "output"),
                           profile->name, &folder, err);

    if (status != STATUS_OK)
        return status;
    fprintf(stderr, "run directory %s\n", folder);
    junit_write_unfinished(folder, profile->name, "the profile did not finish");
    running->count = wanted;
    for (size_t i = 0; i < wanted; i++) {
        const char *inner =
            arena_printf(running->arena, "%s/%02zu-%s", folder, i + 1, planned[i].scenario->name);

        status =
            run_part(running, planned[i].scenario, inner, planned[i].delay_ms, &parts[count], err);
        if (status != STATUS_OK)
            break;
        if (part_ends_all(&parts[count++]))
            break;
    }
    *ret_exit_code = worst_of(parts, count, wanted);
    if (running->json) {
        OWNED_JSON json_t *all =
            json_pack("{s:s, s:s, s:o, s:i}", "profile", profile->name, "folder", folder, "runs",
                      part_json(parts, count), "exit_code", *ret_exit_code);
        files_print_json(all);
    } else {
        print_table(parts, count);
    }
    if (count < wanted)
        fprintf(stderr, "%zu of %zu scenarios did not run\n", wanted - count, wanted);
    fprintf(stderr, "run directory %s\n", folder);
    const char **remaining = arena_array(running->arena, wanted + 1, sizeof *remaining);
    for (size_t i = count; i < wanted; i++)
        remaining[i - count] = planned[i].scenario->name;
    return write_junit(folder, profile->name, parts, count, remaining, *ret_exit_code, status, err);
}

/* ---- the command ---- */

static enum status read_settings(struct running *running, struct error *err)
{
    if (invocation_repeated(running->invocation, "set", 1) != NULL)
        return error_set(err, STATUS_USAGE,
                         "--set can be given only once; separate the settings with semicolons");
    return files_settings(running->invocation, 0, &running->settings, err);
}

static enum status run_any(struct running *running, int *ret_exit_code, struct error *err)
{
    struct scenario_file file = {0};
    struct topology *topology = NULL;
    enum status status = read_settings(running, err);

    if (status == STATUS_OK)
        status = files_topology(running->arena, running->invocation, &topology, err);
    if (status == STATUS_OK)
        status = files_scenario(running->arena, invocation_argument(running->invocation, 0),
                                topology, &file, err);
    if (status != STATUS_OK)
        return status;
    running->topology = topology;
    int64_t times = file.profile != NULL ? 0 : file.scenario->repeat;
    status = files_number(running->invocation, "repeat", 1, REPEATS_MAX, &times, err);
    if (status != STATUS_OK)
        return status;
    if (file.profile != NULL)
        return run_profile(running, file.profile, times, ret_exit_code, err);
    if (times > 1)
        return run_repeats(running, file.scenario, times, ret_exit_code, err);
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
    return exit_code_with(exit_code, &err);
}

static const struct command_option options[] = {
    OPTION_TOPOLOGY,
    OPTION_OUTPUT,
    OPTION_SEED,
    {.name = "repeat",
     .value = "N",
     .help = "run each scenario N times, spreading the injection time over the HA manager's loop "
             "interval"},
    {.name = "set",
     .value = "SETTINGS",
     .help = "PostgreSQL settings for all database nodes during the run, such as 'work_mem=64kB; "
             "jit=off'"},
    {.name = "strict", .help = "treat skipped optional steps and scenarios as inconclusive"},
    OPTION_PRODUCTION,
    {.name = "json", .help = "print one JSON object instead of the summary"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_run = {
    .name = "run",
    .arguments = "SCENARIO|PROFILE",
    .minimum = 1,
    .maximum = 1,
    .summary = "run a scenario or a profile and evaluate the result",
    .text = "A run checks the cluster (preflight), measures a baseline, executes the scenario's "
            "steps, waits for recovery and evaluates the checks. All evidence is saved in the run "
            "directory.\n\n"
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
