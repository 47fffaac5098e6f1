/* SPDX-License-Identifier: MIT */
/* `ordeal validate`: the errors in the files that users write. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/input/kinds.h"

static int validate_one(struct arena *arena, const char *name, const struct topology **topology)
{
    struct input_file file = {.path = strcmp(name, "-") == 0 ? "/dev/stdin"
                                                             : scenario_find(arena, name),
                              .topology = *topology,
                              .errors = {.arena = arena}};
    struct yaml_node *root = NULL;
    struct error err = {0};

    if (yaml_load(arena, file.path, &root, &file.errors, &err) == STATUS_OK) {
        file.root = root;
        input_check(&file);
    } else if (file.errors.count == 0) {
        files_suggest_scenario(arena, name, &err);
        return command_fail(&err);
    }
    files_complain(&file.errors);
    if (file.errors.count > 0)
        return EXIT_REFUSED;
    *topology = file.topology;
    printf("%s: valid\n", file.path);
    return EXIT_PASS;
}

static int run_validate(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct topology *given = NULL;
    struct error err = {0};
    int exit_code = EXIT_PASS;

    if (invocation_flag(invocation, "topology") &&
        files_any_topology(arena, invocation_option(invocation, "topology"), &given, &err) !=
            STATUS_OK)
        return command_fail(&err);
    const struct topology *topology = given;
    for (size_t i = 0; i < invocation_count(invocation); i++) {
        int code = validate_one(arena, invocation_argument(invocation, i), &topology);
        if (code > exit_code)
            exit_code = code;
    }
    return exit_code;
}

static const struct command_option options[] = {
    {.name = "topology",
     .letter = 't',
     .value = "FILE",
     .help = "also check scenarios and profiles against this topology"},
    {0},
};

const struct command command_validate = {
    .name = "validate",
    .arguments = "FILE...",
    .minimum = 1,
    .maximum = -1,
    .summary = "check scenario, topology and other input files for errors",
    .text =
        "Validates scenario, profile, topology, lab, policy and Redfish files, and prints every "
        "error with file, line and column. Scenarios listed after a topology are also checked "
        "against what it has, such as nodes and volumes. The command does not connect to the "
        "cluster or resolve "
        "host names. The FILE - is standard input.",
    .options = options,
    .run = run_validate,
};
