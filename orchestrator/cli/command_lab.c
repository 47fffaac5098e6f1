/* SPDX-License-Identifier: MIT */
/* ordeal lab up | down | status | exec | power */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/next.h"
#include "topologies/lab/lab.h"
#include "topologies/lab/programs.h"

#define OPTION_FILE                                                                                \
    {.name = "topology",                                                                           \
     .letter = 't',                                                                                \
     .value = "FILE",                                                                              \
     .help = "lab file, or a shipped lab such as patroni; it also names the lab, unless "          \
             "--name is given"}
#define OPTION_NAME {.name = "name", .value = "NAME", .help = "name of the lab"}

static const struct command_option lab_options[] = {OPTION_FILE, OPTION_NAME, {.name = NULL}};

static const struct command_option status_options[] = {
    OPTION_FILE, OPTION_NAME, {.name = "json", .help = "print one JSON object"}, {.name = NULL}};

/* A path, or a shipped lab: "node", "lab-node.yaml" and "topologies/lab-node.yaml" are the same. */
static enum status find_file(struct arena *arena, const char *given, const char **ret_file,
                             struct error *err)
{
    const char *wanted = given != NULL ? given : "quorum";
    char *name = arena_strdup(arena, text_without(text_without(wanted, "topologies/"), "lab-"));
    char *suffix = strrchr(name, '.');

    *ret_file = given;
    if (given != NULL && (is_readable_file(given) || strchr(name, '/') != NULL))
        return STATUS_OK;
    if (suffix != NULL && strcmp(suffix, ".yaml") == 0)
        *suffix = '\0';
    *ret_file = shipped_file(arena, SHIPPED_LABS, name);
    if (*ret_file != NULL)
        return STATUS_OK;
    const char *names = shipped_names(arena, SHIPPED_LABS, ", ");
    error_set(err, STATUS_NOT_FOUND, "%s is neither a readable file nor a shipped lab", wanted);
    if (names[0] != '\0')
        error_hint(err, "The shipped labs are %s.", names);
    else
        error_hint(err, "No lab files are installed with %s/ordeal.", program_folder());
    return STATUS_NOT_FOUND;
}

static enum status load_spec(struct arena *arena, const struct invocation *invocation,
                             const char *manager, struct lab_spec **ret_spec, struct error *err)
{
    const struct lab_choice choice = {.name = invocation_option(invocation, "name"),
                                      .manager = manager};
    const char *file = NULL;

    TRY(find_file(arena, invocation_option(invocation, "topology"), &file, err));
    struct yaml_errors errors = {.arena = arena, .file = file};
    enum status status = lab_spec_load(arena, file, choice, ret_spec, &errors, err);
    files_complain(&errors);
    return status;
}

/* --name, else the name in -t, else the only lab there is. */
static enum status find_lab(struct arena *arena, const struct invocation *invocation, bool only_up,
                            const char **ret_name, struct error *err)
{
    const char *name = invocation_option(invocation, "name");
    struct lab_spec *spec = NULL;

    if (name != NULL) {
        *ret_name = name;
        return lab_check_name(name, err);
    }
    if (invocation_option(invocation, "topology") == NULL)
        return lab_find_name(arena, only_up, ret_name, err);
    TRY(load_spec(arena, invocation, NULL, &spec, err));
    *ret_name = spec->name;
    return STATUS_OK;
}

/* ---- up, down ---- */

static int run_up(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t started_ns = clock_boot_ns();
    struct lab_programs programs = {
        .ordeal = arena_printf(arena, "%s/ordeal", program_folder()),
        .agent = arena_printf(arena, "%s/ordeald", program_folder()),
    };
    struct lab_spec *spec = NULL;
    struct error err = {0};
    const char *version = invocation_option(invocation, "postgres");
    const char *upgrade = invocation_option(invocation, "upgrade-to");
    const char *manager = invocation_option(invocation, "manager");
    const char *manager_version = invocation_option(invocation, "patroni");
    enum status status =
        load_spec(arena, invocation,
                  manager == NULL && manager_version != NULL ? "patroni" : manager, &spec, &err);

    if (status == STATUS_OK && version != NULL)
        status = lab_postgres_choose(arena, spec, version, &err);
    if (status == STATUS_OK && upgrade != NULL)
        status = lab_postgres_choose_upgrade(arena, spec, upgrade, &err);
    if (status == STATUS_OK && manager_version != NULL)
        status = lab_manager_choose(spec, manager_version, &err);
    if (status == STATUS_OK)
        status = lab_up(spec, &programs, started_ns, &err);
    if (status != STATUS_OK)
        return command_fail(&err);
    printf("lab %s is up after %.1f s, topology " LAB_ROOT "/%s/topology.yaml\n", spec->name,
           (double) (clock_boot_ns() - started_ns) / 1e9, spec->name);
    next_with_topology("", "run primary-kill",
                       arena_printf(arena, LAB_ROOT "/%s/topology.yaml", spec->name));
    return EXIT_PASS;
}

static const struct command_option up_options[] = {
    OPTION_FILE,
    OPTION_NAME,
    {.name = "manager",
     .value = "NAME",
     .help = "HA manager to use instead of the one in the lab file; patroni adds etcd and HAProxy"},
    {.name = "postgres",
     .value = "VERSION",
     .help =
         "version of PostgreSQL, such as 18 or 17.9, to use instead of the one in the lab file"},
    {.name = "upgrade-to",
     .value = "VERSION",
     .help = "minor version, such as 17.10, that the scenario rolling-upgrade installs"},
    {.name = "patroni", .value = "VERSION", .help = "run this version of Patroni, such as 4.0.5"},
    {.name = NULL}};

const struct command command_lab_up = {
    .name = "lab up",
    .is_main = true,
    .arguments = "",
    .summary = "start a lab: a replicated PostgreSQL cluster on this host",
    .text = "Creates the nodes of a lab file (schema ordeal/lab-1; default: lab-quorum.yaml), each "
            "with its own namespaces, volumes and agent. Starts PostgreSQL on them and writes a "
            "topology file, which the other commands find automatically. The lab does not appear "
            "in the host's network or mounts.\n\n"
            "If the lab is already running or the host lacks a requirement, nothing is changed and "
            "the exit code is 4.",
    .options = up_options,
    .run = run_up,
};

static int run_down(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = NULL;
    bool was_up = false;
    struct error err = {0};
    enum status status = find_lab(arena, invocation, false, &name, &err);

    if (status == STATUS_NOT_FOUND && invocation_option(invocation, "topology") == NULL) {
        puts("no lab is up");
        return EXIT_PASS;
    }
    if (status == STATUS_OK)
        status = lab_down(name, &was_up, &err);
    if (status != STATUS_OK)
        return command_fail(&err);
    printf(was_up ? "lab %s is down, nothing is left of it\n" : "lab %s is not up\n", name);
    return EXIT_PASS;
}

const struct command command_lab_down = {
    .name = "lab down",
    .is_main = true,
    .arguments = "",
    .summary = "stop a lab and remove it",
    .text =
        "Kills all processes of the lab and removes its volumes, cgroups and state, including the "
        "leftovers of an interrupted \"lab up\". It is not an error if the lab is not running.",
    .options = lab_options,
    .run = run_down,
};

/* ---- status ---- */

static void print_postgres(const json_t *node)
{
    const json_t *postgres = json_object_get(node, "postgres");

    if (postgres == NULL)
        printf("-\n");
    else if (json_flag(postgres, "running", false))
        printf("%s, timeline %lld\n", json_text(postgres, "role", ""),
               (long long) json_number(postgres, "timeline", 0));
    else if (json_flag(postgres, "silent", false))
        printf("down\n");
    else
        printf("could not be queried: %s\n", json_text(postgres, "error", ""));
}

static void print_node(const json_t *node)
{
    const char *power = json_text(node, "power", "");

    printf("%-6s %-5s %-13s %-9s %8.0f s  %-8s ", json_text(node, "name", ""),
           json_text(node, "zone", ""), json_text(node, "address", ""), power,
           json_real_value(json_object_get(node, "since_s")),
           strcmp(power, "on") != 0          ? "-"
           : json_flag(node, "agent", false) ? "answers"
                                             : "silent");
    print_postgres(node);
}

static void print_status(const json_t *status)
{
    size_t index = 0;
    json_t *node = NULL;

    printf("lab %s is %s, %.0f s, pid %lld\ntopology %s\n\n", json_text(status, "name", ""),
           json_flag(status, "up", false) ? "up" : "partly up",
           json_real_value(json_object_get(status, "up_s")),
           (long long) json_number(status, "pid", 0), json_text(status, "topology", ""));
    printf("node   zone  address       power     for         agent    postgres\n");
    json_array_foreach(json_object_get(status, "nodes"), index, node) print_node(node);
}

static int run_status(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *found = NULL;
    const char *name = NULL;
    struct error err = {0};
    enum status status = find_lab(arena, invocation, true, &name, &err);

    if (status == STATUS_OK)
        status = lab_status(name, &found, &err);
    if (status != STATUS_OK)
        return command_fail(&err);
    if (!invocation_flag(invocation, "json")) {
        print_status(found);
        return EXIT_PASS;
    }
    json_dumpf(found, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(6));
    puts("");
    return EXIT_PASS;
}

const struct command command_lab_status = {
    .name = "lab status",
    .arguments = "",
    .summary = "show power, agent, role and timeline of each lab node",
    .options = status_options,
    .run = run_status,
};

/* ---- exec, power ---- */

static int run_exec(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *argv = invocation_rest(invocation);
    const char *name = NULL;
    int exit_code = 0;
    struct error err = {0};
    enum status status = STATUS_OK;

    if (argv == NULL || argv[0] == NULL) {
        status = error_set(&err, STATUS_USAGE, "lab exec needs a command");
        error_hint(&err, "For example: ordeal lab exec n1 -- psql -U " USER_ADMIN " postgres");
    }
    if (status == STATUS_OK)
        status = find_lab(arena, invocation, true, &name, &err);
    if (status == STATUS_OK)
        status = lab_exec(name, invocation_argument(invocation, 0), argv, &exit_code, &err);
    return status == STATUS_OK ? exit_code : command_fail(&err);
}

const struct command command_lab_exec = {
    .name = "lab exec",
    .runs_program = true,
    .arguments = "NODE",
    .minimum = 1,
    .maximum = 1,
    .summary = "run a command on a node: lab exec NODE -- COMMAND...",
    .text = "Enters the node's namespaces as root and runs the command that follows \"--\". The "
            "exit code is that of the command, or 128 + N if it was killed by signal N.",
    .options = lab_options,
    .run = run_exec,
};

static const struct command_option power_options[] = {
    OPTION_FILE,
    OPTION_NAME,
    {.name = "at",
     .value = "NS",
     .help = "for off and cut: act at this time of the host's boot clock, so that several nodes "
             "can lose power together"},
    {.name = NULL}};

static enum status take_instant(const struct invocation *invocation, int64_t *ret_ns,
                                struct error *err)
{
    const char *text = invocation_option(invocation, "at");
    char *end = NULL;

    if (text == NULL)
        return STATUS_OK;
    errno = 0;
    *ret_ns = strtoll(text, &end, 10);
    if (errno != 0 || end == text || *end != '\0' || *ret_ns < 0)
        return error_set(err, STATUS_USAGE, "--at takes nanoseconds, not \"%s\"", text);
    return STATUS_OK;
}

static int run_power(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *word = invocation_argument(invocation, 0),
               *node = invocation_argument(invocation, 1);
    const char *name = NULL;
    int64_t started_ns = clock_boot_ns(), at_ns = 0;
    struct error err = {0};
    enum status status = find_lab(arena, invocation, true, &name, &err);

    if (status == STATUS_OK)
        status = take_instant(invocation, &at_ns, &err);
    if (status == STATUS_OK)
        status = lab_power(name, node, word, at_ns, &err);
    if (status != STATUS_OK)
        return command_fail(&err);
    printf("node %s: power %s, done after %.3f s\n", node, word,
           (double) (clock_boot_ns() - started_ns) / 1e9);
    return EXIT_PASS;
}

const struct command command_lab_power = {
    .name = "lab power",
    .arguments = "off|cut|on NODE",
    .minimum = 2,
    .maximum = 2,
    .summary = "power a lab node off or on",
    .text = "off: takes the network link down, then kills all processes of the node at once. Data "
            "that was written still reaches the volumes.\n\n"
            "cut: like off, but the volumes are shut down without flushing their log, so data that "
            "was not synced is lost.\n\n"
            "on: boots the node and replays the file system log. Starting PostgreSQL is left to "
            "the HA manager.\n\n"
            "The command returns when the change is complete.",
    .options = power_options,
    .run = run_power,
};
