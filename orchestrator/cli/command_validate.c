/* SPDX-License-Identifier: MIT */
/* `ordeal validate` and `ordeal schema`: the errors and the form of the files that users write. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/yaml_schema.h"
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

static int run_schema(const struct invocation *invocation)
{
    const char *name = invocation_argument(invocation, 0);
    struct error err = {0};

    for (const struct input_kind *kind = input_kinds; kind->name != NULL; kind++) {
        if (name == NULL) {
            puts(kind->name);
        } else if (strcmp(name, kind->name) == 0 || strcmp(name, kind->format) == 0) {
            OWNED_JSON json_t *schema = yaml_schema_of_file(kind->format, kind->fields);

            files_print_json(schema);
            return EXIT_PASS;
        }
    }
    if (name == NULL)
        return EXIT_PASS;
    error_set(&err, STATUS_USAGE, "unknown kind of file \"%s\"", name);
    error_hint(&err, "\"ordeal schema\" lists the kinds.");
    return command_fail(&err);
}

const struct command command_schema = {
    .name = "schema",
    .arguments = "[KIND]",
    .minimum = 0,
    .maximum = 1,
    .summary = "print the JSON schema of a kind of input file, for editors",
    .text =
        "Without KIND, lists the kinds. An editor that knows the schema completes keys, faults, "
        "checks and their parameters. Only \"ordeal validate\" finds every error.",
    .run = run_schema,
};
