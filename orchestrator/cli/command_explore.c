/* SPDX-License-Identifier: MIT */
/* `ordeal explore` */
#include <fnmatch.h>
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/explore/exploration.h"

enum { DEFAULT_MS = 30 * 60 * 1000, DEFAULT_REPEATS = 3, REPEATS_MAX = 1000 };
static const int64_t longest_ms = INT64_C(30) * 86400 * 1000;

static enum status connect_nodes(const struct exploration_options *options,
                                 struct cluster **ret_cluster, struct error *err)
{
    return files_connect_with(options->arena, options->run.topology, "explore",
                              &(struct cluster_options){.production = options->run.production},
                              ret_cluster, err);
}

/* ---- the command line ---- */

static enum status read_duration(const struct invocation *invocation, int64_t *ms,
                                 struct error *err)
{
    const char *text = invocation_option(invocation, "for");
    struct error problem = {0};

    if (text != NULL && units_duration(text, ms, &problem) != STATUS_OK)
        return error_set(err, STATUS_USAGE, "--for: %s", problem.message);
    if (*ms <= 0 || *ms > longest_ms)
        return error_set(err, STATUS_USAGE, "--for must be more than 0 and at most 30 days");
    return STATUS_OK;
}

static enum status check_pattern(const char *pattern, struct error *err)
{
    OWNED_BUFFER struct buffer names = BUFFER(2048);

    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        if ((*fault)->variants == NULL)
            continue;
        if (fnmatch(pattern, (*fault)->name, 0) == 0)
            return STATUS_OK;
        buffer_printf(&names, "%s%s", names.length == 0 ? "" : ", ", (*fault)->name);
    }
    error_set(err, STATUS_USAGE, "--faults: \"%s\" matches no fault that can be explored", pattern);
    error_hint(err, "These can: %s.", buffer_text(&names));
    return STATUS_USAGE;
}

static enum status read_faults(const struct invocation *invocation,
                               struct exploration_options *options, struct error *err)
{
    const char *list = invocation_option(invocation, "faults");
    char *rest = NULL;

    if (list == NULL)
        return STATUS_OK;
    const char **patterns = arena_array(options->arena, strlen(list) + 1, sizeof *patterns);
    options->faults = patterns;
    for (char *pattern = strtok_r(arena_strdup(options->arena, list), ", ", &rest); pattern != NULL;
         pattern = strtok_r(NULL, ", ", &rest))
        if (check_pattern(*patterns++ = pattern, err) != STATUS_OK)
            return STATUS_USAGE;
    return options->faults[0] != NULL ? STATUS_OK : check_pattern(list, err);
}

static enum status read_options(const struct invocation *invocation,
                                struct exploration_options *options, struct error *err)
{
    struct topology *topology = NULL;
    enum status status = read_duration(invocation, &options->duration_ms, err);

    if (status == STATUS_OK)
        status = read_faults(invocation, options, err);
    if (status == STATUS_OK)
        status = files_number(invocation, "repeat", 0, REPEATS_MAX, &options->repeats, err);
    if (status == STATUS_OK)
        status = files_seed(invocation, &(struct scenario){0}, &options->run.seed, err);
    if (status == STATUS_OK)
        status = files_topology(options->arena, invocation, &topology, err);
    if (status == STATUS_OK)
        status = files_run_id(options->arena, "explore", &options->session, err);
    if (status == STATUS_OK)
        status = files_outer_folder(options->arena, invocation_option(invocation, "output"),
                                    "explore", &options->directory, err);
    options->run.topology = topology;
    return status;
}

/* ---- the command ---- */

static enum status deliver(const struct exploration *exploration, bool as_json, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);
    OWNED_JSON json_t *json = exploration_json(exploration);

    exploration_text(exploration, &text);
    if (as_json)
        files_print_json(json);
    if (!as_json)
        TRY(report_print(&text, err));
    TRY(report_write_file(exploration->options->directory, "summary.txt", &text, err));
    return json_write_file(exploration_path(exploration, "exploration.json"), json, err);
}

static int run_explore(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct exploration_options options = {
        .arena = arena,
        .run = {.production = invocation_flag(invocation, "production"),
                .risk_all_data = invocation_flag(invocation, "risk-all-data"),
                .verbose = invocation_flag(invocation, "verbose")},
        .duration_ms = DEFAULT_MS,
        .repeats = DEFAULT_REPEATS,
        .beyond_quorum = invocation_flag(invocation, "beyond-quorum"),
        .connect = connect_nodes};
    struct exploration exploration;
    struct error err = {0};

    if (read_options(invocation, &options, &err) != STATUS_OK)
        return command_fail(&err);
    fprintf(stderr, "exploring with seed %" PRIu64 " into %s\n", options.run.seed,
            options.directory);
    if (exploration_run(&options, &exploration, &err) != STATUS_OK)
        return command_fail(&err);
    int exit_code = exploration_exit_code(&exploration);
    if (deliver(&exploration, invocation_flag(invocation, "json"), &err) == STATUS_OK)
        return exit_code;
    int failed = command_fail(&err);
    return exit_code == EXIT_PASS ? failed : exit_code;
}

static const struct command_option options[] = {
    OPTION_TOPOLOGY,
    {.name = "output",
     .group = FOR_OUTPUT,
     .letter = 'o',
     .value = "DIR",
     .help = "directory for the results, which must be empty (default: a new one in runs/)"},
    {.name = "for",
     .value = "DURATION",
     .help = "start new schedules for so long; shrinking takes extra time (default: 30m)"},
    {.name = "seed", .value = "N", .help = "seed for the schedules (default: a random one)"},
    {.name = "beyond-quorum",
     .help = "also take away more than the cluster promises to survive, and judge only durability "
             "and single-writer"},
    {.name = "faults",
     .value = "LIST",
     .help = "use only these faults, such as 'process.kill,network.*'"},
    {.name = "repeat",
     .value = "N",
     .help = "run the minimal scenario N times to see how often it fails (default: 3)"},
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "json", .group = FOR_OUTPUT, .help = "print one JSON object instead of the summary"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_explore = {
    .name = "explore",
    .arguments = "",
    .summary = "search for a failure with random, overlapping faults",
    .text = "Runs schedules of two to four overlapping faults, aimed at elections, promotions and "
            "rejoins. They stay within what the cluster promises to survive and what the nodes' "
            "policies allow.\n\n"
            "When a check fails, Ordeal waits for the cluster to recover, removes the faults that "
            "the failure does not need, writes DIR/minimal.yaml, which is an ordinary scenario, "
            "says how often it reproduces the failure, and exits with 1. If the cluster cannot be "
            "restored, it stops with the whole schedule in DIR/found.yaml and exits with 5. The "
            "summary lists which pairs of faults were covered.",
    .options = options,
    .run = run_explore,
};
