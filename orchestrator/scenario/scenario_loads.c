/* SPDX-License-Identifier: MIT */
/*
 * A scenario's `loads`: the user's pgbench scripts and commands. Script files are read here, so
 * that the journal has their text and a replay needs nothing else.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/scenario.h"
#include "orchestrator/scenario/scenario_reading.h"
#include "orchestrator/scenario/scenario_schema.h"
#include "topologies/file/topology_policy.h"

enum {
    LOADS_MAX = 8,
    NAME_LENGTH_MAX = 32,
    ITEMS_MAX = 128,               /* pgbench's limit for scripts; also arguments and variables */
    SCRIPT_BYTES_MAX = 256 * 1024, /* of all scripts: they are in one line of the journal */
    CLIENTS_MAX = 1000,
    LOGINS_PER_SECOND = 4
};

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define KEY(owner, key, kind, member, ...)                                                         \
    {.name = key, .type = kind, .offset = offsetof(struct owner, member), __VA_ARGS__}

struct loads_reading {
    const char *file; /* that has the list */
    struct scenario_reading *scenario;
    struct yaml_errors *errors;
    size_t script_bytes;
};

/* ---- scripts ---- */

struct script_fields {
    const char *file, *builtin, *sql, *name;
    int64_t weight;
};

static const struct yaml_field script_fields[] = {
    KEY(script_fields, "file", YAML_TEXT, file),
    KEY(script_fields, "builtin", YAML_CHOICE, builtin,
        .choices = "tpcb-like|simple-update|select-only"),
    KEY(script_fields, "sql", YAML_TEXT, sql),
    KEY(script_fields, "name", YAML_TEXT, name),
    KEY(script_fields, "weight", YAML_INTEGER, weight, .minimum = 1, .maximum = 1000000),
    {.type = YAML_END},
};

static const char *beside_file(const struct loads_reading *reading, const char *file)
{
    const char *slash = strrchr(reading->file, '/');

    if (file[0] == '/' || slash == NULL)
        return file;
    return arena_printf(reading->scenario->arena, "%.*s/%s", (int) (slash - reading->file),
                        reading->file, file);
}

static enum status read_text(struct arena *arena, const char *path, const char **ret_text,
                             struct error *err)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0)
        return error_system(err, "could not open script %s", path);
    if (!S_ISREG(info.st_mode) || info.st_size > SCRIPT_BYTES_MAX)
        return error_set(err, STATUS_INVALID, "script %s is not a regular file of at most %d KiB",
                         path, SCRIPT_BYTES_MAX / 1024);
    char *text = arena_alloc(arena, (size_t) info.st_size + 1);
    if (read(fd, text, (size_t) info.st_size) != info.st_size)
        return error_system(err, "could not read script %s", path);
    OWNED_JSON json_t *valid = json_string(text);
    if (valid == NULL || strlen(text) != (size_t) info.st_size)
        return error_set(err, STATUS_INVALID, "script %s is not UTF-8 text", path);
    *ret_text = strncmp(text, "\xef\xbb\xbf", 3) == 0 ? text + 3 : text; /* a byte order mark */
    return STATUS_OK;
}

static void check_sql(struct loads_reading *reading, const struct yaml_node *at, const char *sql)
{
    bool fitted = reading->script_bytes <= SCRIPT_BYTES_MAX;

    reading->script_bytes += strlen(sql);
    if (sql[strspn(sql, " \t\r\n")] == '\0')
        yaml_complain(reading->errors, at, "the script is empty");
    if (fitted && reading->script_bytes > SCRIPT_BYTES_MAX)
        yaml_complain(reading->errors, at, "the scripts of a scenario may have %d KiB in total",
                      SCRIPT_BYTES_MAX / 1024);
}

static json_t *read_script(struct loads_reading *reading, const struct yaml_node *node)
{
    struct script_fields script = {.weight = 1};
    struct error error = {0};
    size_t before = reading->errors->count;

    if (node->kind == YAML_SCALAR && !node->null)
        script.file = node->text;
    else
        yaml_read(node, script_fields, &script, reading->errors);
    if (reading->errors->count != before)
        return json_null();
    if ((script.file != NULL) + (script.builtin != NULL) + (script.sql != NULL) != 1)
        yaml_complain(reading->errors, node, "a script has exactly one of file, builtin and sql");
    else if (script.file != NULL &&
             read_text(reading->scenario->arena, beside_file(reading, script.file), &script.sql,
                       &error) != STATUS_OK)
        yaml_complain(reading->errors, node, "%s", error.message);
    else if (script.sql != NULL)
        check_sql(reading, node, script.sql);
    if (script.name == NULL)
        script.name = script.file != NULL ? script.file : "inline";
    return json_pack("{s:s, s:s*, s:I}", "name",
                     script.builtin != NULL ? script.builtin : script.name, "sql", script.sql,
                     "weight", (json_int_t) script.weight);
}

static json_t *read_scripts(struct loads_reading *reading, const struct yaml_node *list)
{
    json_t *scripts = json_array();

    if (list == NULL)
        return scripts;
    if (list->kind != YAML_SEQUENCE)
        json_array_append_new(scripts, read_script(reading, list));
    else if (list->count == 0 || list->count > ITEMS_MAX)
        yaml_complain(reading->errors, list, "pgbench takes 1 to %d scripts", ITEMS_MAX);
    else
        for (size_t i = 0; i < list->count && reading->script_bytes <= SCRIPT_BYTES_MAX; i++)
            json_array_append_new(scripts, read_script(reading, list->items[i]));
    return scripts;
}

/* ---- pgbench ---- */

struct pgbench_fields {
    const struct yaml_node *scripts, *variables;
    int64_t clients, threads;
    const char *rate, *protocol;
    bool connect;
};

static const struct yaml_field pgbench_fields[] = {
    KEY(pgbench_fields, "scripts", YAML_NODE, scripts, .required = true,
        .help =
            "file names, or mappings with weight and one of file, sql and builtin; 256 KiB in all"),
    KEY(pgbench_fields, "clients", YAML_INTEGER, clients, .minimum = 1, .maximum = CLIENTS_MAX,
        .help = "as --client; default 1"),
    KEY(pgbench_fields, "threads", YAML_INTEGER, threads, .minimum = 1, .maximum = CLIENTS_MAX,
        .help = "as --jobs; default 1"),
    KEY(pgbench_fields, "rate", YAML_TEXT, rate, .help = "of all clients together; default max"),
    KEY(pgbench_fields, "protocol", YAML_CHOICE, protocol, .choices = "simple|extended|prepared",
        .help = "default simple"),
    KEY(pgbench_fields, "connect", YAML_BOOLEAN, connect,
        .help = "yes opens a connection for each transaction"),
    KEY(pgbench_fields, "variables", YAML_NODE, variables, .help = "a mapping, for --define"),
    {.type = YAML_END},
};

static json_t *read_variables(struct yaml_errors *errors, const struct yaml_node *mapping)
{
    json_t *variables = json_array();

    if (mapping == NULL)
        return variables;
    if (mapping->kind != YAML_MAPPING || mapping->count > ITEMS_MAX) {
        yaml_complain(errors, mapping, "variables must be a mapping of at most %d names",
                      ITEMS_MAX);
        return variables;
    }
    for (size_t i = 0; i < mapping->count; i++) {
        const struct yaml_node *name = mapping->keys[i], *value = mapping->items[i];

        if (!text_consists_of(name->text, ALPHANUMERIC "_"))
            yaml_complain(errors, name, "a variable's name has only letters, digits and _");
        else if (value->kind != YAML_SCALAR || value->text[0] == '\0')
            yaml_complain(errors, value, "variable %s needs a single value", name->text);
        else
            json_array_append_new(variables, json_sprintf("%s=%s", name->text, value->text));
    }
    return variables;
}

static json_t *read_pgbench(struct loads_reading *reading, const struct yaml_node *node)
{
    struct pgbench_fields given = {.clients = 1, .threads = 1, .rate = "max", .protocol = "simple"};

    yaml_read(node, pgbench_fields, &given, reading->errors);
    json_t *scripts = read_scripts(reading, given.scripts);
    const struct yaml_node *at = node->kind == YAML_MAPPING ? yaml_get(node, "rate") : NULL;
    json_t *rate = scenario_read_rate(reading->scenario, at != NULL ? at : node, given.rate);
    return json_pack("{s:o, s:I, s:I, s:o?, s:s, s:b, s:o}", "scripts", scripts, "clients",
                     (json_int_t) given.clients, "threads", (json_int_t) given.threads, "rate",
                     rate, "protocol", given.protocol, "connect", given.connect, "variables",
                     read_variables(reading->errors, given.variables));
}

/* A new session for each transaction, so that every one of them proves the login. */
static json_t *login_pgbench(void)
{
    return json_pack("{s:[{s:s, s:s, s:i}], s:i, s:i, s:f, s:s, s:b, s:[]}", "scripts", "name",
                     "login", "sql", "SELECT 1;", "weight", 1, "clients", 1, "threads", 1, "rate",
                     (double) LOGINS_PER_SECOND, "protocol", "simple", "connect", true,
                     "variables");
}

/* ---- a load ---- */

struct load_fields {
    const char *name, *node, *database, *user, *password_file;
    const struct yaml_node *pgbench;
    const char *const *command;
};

const struct yaml_field scenario_load_fields[] = {
    KEY(load_fields, "name", YAML_TEXT, name, .required = true,
        .help = "up to 32 characters; also the application_name"),
    KEY(load_fields, "pgbench", YAML_NODE, pgbench, .fields = pgbench_fields,
        .help = "scripts to run; a load with only a user logs in four times a second"),
    KEY(load_fields, "command", YAML_TEXTS, command,
        .help = "a program's absolute path and its arguments, without a shell"),
    KEY(load_fields, "node", YAML_TEXT, node, .help = "a client node; default the first"),
    KEY(load_fields, "database", YAML_TEXT, database, .help = "default the workload's"),
    KEY(load_fields, "user", YAML_TEXT, user, .help = "default the workload's"),
    KEY(load_fields, "password-file", YAML_TEXT, password_file,
        .help = "on the client node, with mode 600"),
    {.type = YAML_END},
};

static void check_name(struct yaml_errors *errors, const struct yaml_node *at, const json_t *others)
{
    if (!text_consists_of(at->text, SCENARIO_NAME_CHARACTERS) || at->text[0] == '.' ||
        strlen(at->text) > NAME_LENGTH_MAX)
        yaml_complain(
            errors, at,
            "a load's name has at most %d letters, digits, _, . and -, and no . at the start",
            NAME_LENGTH_MAX);
    for (size_t i = 0; i < json_array_size(others); i++)
        if (strcmp(json_text(json_array_get(others, i), "name", ""), at->text) == 0)
            yaml_complain(errors, at, "there is already a load named %s", at->text);
}

static void check_command(struct yaml_errors *errors, const struct yaml_node *at,
                          const char *const *argv)
{
    if (at->kind != YAML_SEQUENCE || argv[0] == NULL || at->count > ITEMS_MAX)
        yaml_complain(errors, at,
                      "command is a list of the program and its arguments (at most %d); no shell "
                      "splits it",
                      ITEMS_MAX);
    else if (argv[0][0] != '/')
        yaml_complain(errors, at, "the program %s needs its absolute path on the client node",
                      argv[0]);
}

static void check_load(const struct loads_reading *reading, const struct yaml_node *node,
                       const struct load_fields *given, const json_t *load)
{
    const struct topology *topology = reading->scenario->topology;

    if ((given->pgbench != NULL) == (yaml_get(node, "command") != NULL) &&
        !topology_load_is_login(node))
        yaml_complain(reading->errors, node,
                      "a load has either pgbench or command, or else only logs in as a user");
    if (given->command != NULL)
        check_command(reading->errors, yaml_get(node, "command"), given->command);
    if (given->password_file != NULL && given->password_file[0] != '/')
        yaml_complain(reading->errors, yaml_get(node, "password-file"),
                      "password-file needs its absolute path on the client node");
    if (given->node != NULL && topology != NULL && scenario_load_node(load, topology) == NULL)
        yaml_complain(reading->errors, yaml_get(node, "node"), "topology %s has no client node %s",
                      topology->name, given->node);
}

json_t *scenario_loads_redacted(const json_t *loads)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *copy = json_deep_copy(loads);

    for (size_t i = 0; i < json_array_size(copy); i++) {
        json_t *command = json_object_get(json_array_get(copy, i), "command");
        const char *previous = "";

        for (size_t j = 1; j < json_array_size(command); j++) {
            const char *argument =
                arena_strdup(arena, json_string_value(json_array_get(command, j)));

            json_array_set_new(command, j,
                               json_lossy_string(redact_argument(arena, previous, argument)));
            previous = argument;
        }
    }
    return copy;
}

static void read_load(struct loads_reading *reading, const struct yaml_node *node, json_t *loads)
{
    struct load_fields given = {0};

    yaml_read(node, scenario_load_fields, &given, reading->errors);
    if (given.name == NULL)
        return;
    OWNED_JSON json_t *load = json_pack("{s:s, s:s*, s:s*, s:s*, s:s*}", "name", given.name, "node",
                                        given.node, "database", given.database, "user", given.user,
                                        "password-file", given.password_file);
    check_load(reading, node, &given, load);
    if (given.pgbench != NULL)
        json_object_set_new(load, "pgbench", read_pgbench(reading, given.pgbench));
    if (topology_load_is_login(node))
        json_object_set_new(load, "pgbench", login_pgbench());
    if (given.command != NULL)
        json_object_set_new(load, "command", json_from_argv(given.command));
    OWNED_JSON json_t *recorded = scenario_loads_redacted(loads);
    for (size_t i = 0; i < reading->scenario->scenario->stated_loads; i++)
        if (json_equal(json_array_get(loads, i), load) ||
            json_equal(json_array_get(recorded, i), load))
            return; /* the scenario of a replay repeats the topology's */
    for (const char *const *at = given.command; at != NULL && *at != NULL; at++)
        if (strstr(*at, REDACTED) != NULL)
            yaml_complain(reading->errors, yaml_get(node, "command"),
                          "the command of load %s was recorded without its secret; run the "
                          "original scenario instead",
                          given.name);
    check_name(reading->errors, yaml_get(node, "name"), loads);
    json_array_append(loads, load);
}

static void read_list(struct scenario_reading *reading, const char *file,
                      const struct yaml_node *loads)
{
    struct loads_reading own = {.file = file, .scenario = reading, .errors = reading->errors};

    if (loads == NULL || (loads->kind == YAML_SEQUENCE && loads->count == 0))
        return;
    if (loads->kind != YAML_SEQUENCE ||
        loads->count > LOADS_MAX + reading->scenario->stated_loads) {
        yaml_complain(reading->errors, loads, "loads must be a list of at most %d", LOADS_MAX);
        return;
    }
    if (reading->scenario->loads == NULL)
        reading->scenario->loads = scenario_own(reading->arena, json_array());
    for (size_t i = 0; i < loads->count; i++)
        read_load(&own, loads->items[i], reading->scenario->loads);
}

void scenario_read_loads(struct scenario_reading *reading, const struct yaml_node *loads)
{
    const char *file = reading->errors->file;

    if (reading->topology != NULL) {
        reading->errors->file = reading->topology->file;
        read_list(reading, reading->topology->file, reading->topology->load.programs);
        reading->errors->file = file;
        reading->scenario->stated_loads = json_array_size(reading->scenario->loads);
    }
    read_list(reading, reading->scenario->file, loads);
}

const json_t *scenario_check_programs(const struct topology *topology, struct yaml_errors *errors)
{
    struct scenario none = {0};

    scenario_read_loads(&(struct scenario_reading){errors->arena, errors, topology, &none}, NULL);
    return none.loads;
}

const struct topology_node *scenario_load_node(const json_t *load, const struct topology *topology)
{
    return topology_load_node(topology, json_text(load, "node", NULL));
}

/* ---- as a file again ---- */

static json_t *variables_file(const json_t *variables)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *mapping = json_object();

    for (const char *const *pair = json_argv(arena, variables); *pair != NULL; pair++) {
        char *value = arena_strdup(arena, *pair);
        const char *name = strsep(&value, "=");

        json_object_set_new(mapping, name, json_string(value));
    }
    return mapping;
}

static void pgbench_file(json_t *pgbench)
{
    const json_t *scripts = json_object_get(pgbench, "scripts");

    json_object_set_new(pgbench, "rate", scenario_rate(json_object_get(pgbench, "rate")));
    json_object_set_new(pgbench, "variables",
                        variables_file(json_object_get(pgbench, "variables")));
    for (size_t i = 0; i < json_array_size(scripts); i++) {
        json_t *script = json_array_get(scripts, i);

        if (json_object_get(script, "sql") == NULL)
            json_object_set(script, "builtin", json_object_get(script, "name"));
    }
}

json_t *scenario_loads_file(const json_t *loads)
{
    json_t *file = json_deep_copy(loads);

    for (size_t i = 0; i < json_array_size(file); i++) {
        json_t *pgbench = json_object_get(json_array_get(file, i), "pgbench");

        if (pgbench != NULL)
            pgbench_file(pgbench);
    }
    return file;
}

/* ---- in the plan ---- */

static void pgbench_text(const json_t *pgbench, struct buffer *text)
{
    const json_t *scripts = json_object_get(pgbench, "scripts");
    OWNED_JSON json_t *rate = scenario_rate(json_object_get(pgbench, "rate"));
    int64_t clients = json_number(pgbench, "clients", 0);

    buffer_printf(text, " pgbench, %" PRId64 " client%s at %s", clients, clients == 1 ? "" : "s",
                  json_string_value(rate));
    for (size_t i = 0; i < json_array_size(scripts); i++) {
        const json_t *script = json_array_get(scripts, i);

        buffer_printf(text, "%s %s", i == 0 ? ";" : ",", json_text(script, "name", ""));
        if (json_array_size(scripts) > 1)
            buffer_printf(text, " (weight %" PRId64 ")", json_number(script, "weight", 0));
    }
}

void scenario_loads_text(const struct scenario *scenario, const struct topology *topology,
                         struct buffer *text)
{
    OWNED_JSON json_t *loads = scenario_loads_redacted(scenario->loads);

    for (size_t i = 0; i < json_array_size(loads); i++) {
        const json_t *load = json_array_get(loads, i);
        const json_t *command = json_object_get(load, "command");
        const struct topology_node *node =
            topology == NULL ? NULL : scenario_load_node(load, topology);

        buffer_printf(text, "load %s on %s:", json_text(load, "name", ""),
                      node != NULL ? node->name : "a client node");
        if (command == NULL)
            pgbench_text(json_object_get(load, "pgbench"), text);
        for (size_t j = 0; j < json_array_size(command); j++)
            buffer_printf(text, " %s", json_string_value(json_array_get(command, j)));
        buffer_puts(text, "\n");
    }
}
