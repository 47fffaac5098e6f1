/* SPDX-License-Identifier: MIT */
#include "agents/userload/spec.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "lib/data/json.h"

enum { NAME_LENGTH_MAX = 32, ITEMS_MAX = 256 };

static const char name_characters[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

static enum status read_texts(struct arena *arena, const json_t *array, const char *what,
                              const char *const **ret_texts, struct error *err)
{
    if (!json_is_array(array) || json_array_size(array) > ITEMS_MAX)
        return error_set(err, STATUS_INVALID, "%s is not a list of at most %d strings", what,
                         ITEMS_MAX);
    for (size_t i = 0; i < json_array_size(array); i++)
        if (!json_is_string(json_array_get(array, i)))
            return error_set(err, STATUS_INVALID, "item %zu of %s is not a string", i + 1, what);
    *ret_texts = json_argv(arena, array);
    return STATUS_OK;
}

static enum status read_scripts(struct arena *arena, const json_t *array, struct load_spec *spec,
                                struct error *err)
{
    enum status status = STATUS_OK;

    spec->script_count = json_array_size(array);
    if (spec->script_count == 0 || spec->script_count > ITEMS_MAX)
        return error_set(err, STATUS_INVALID, "pgbench needs 1 to %d scripts", ITEMS_MAX);
    spec->scripts = arena_array(arena, spec->script_count, sizeof *spec->scripts);
    for (size_t i = 0; i < spec->script_count && status == STATUS_OK; i++) {
        struct load_script *script = &spec->scripts[i];
        json_int_t weight = 0;

        status = json_read(json_array_get(array, i), "script", err, "{s:s, s?s, s:I !}", "name",
                           &script->name, "sql", &script->sql, "weight", &weight);
        script->weight = weight;
    }
    return status;
}

static enum status read_pgbench(struct arena *arena, const json_t *json, struct load_spec *spec,
                                struct error *err)
{
    json_t *scripts = NULL, *variables = NULL;
    json_int_t clients = 0, threads = 0;
    int connect = 0;
    enum status status =
        json_read(json, "pgbench", err, "{s:o, s:I, s:I, s:F, s:s, s:b, s:o !}", "scripts",
                  &scripts, "clients", &clients, "threads", &threads, "rate", &spec->rate,
                  "protocol", &spec->protocol, "connect", &connect, "variables", &variables);

    spec->clients = clients;
    spec->threads = threads;
    spec->connect = connect != 0;
    if (status == STATUS_OK)
        status = read_texts(arena, variables, "variables", &spec->variables, err);
    return status == STATUS_OK ? read_scripts(arena, scripts, spec, err) : status;
}

static enum status read_command(struct arena *arena, const json_t *json, struct load_spec *spec,
                                struct error *err)
{
    if (json_array_size(json) == 0)
        return error_set(err, STATUS_INVALID, "command has no program");
    return read_texts(arena, json, "command", &spec->command, err);
}

/* It becomes part of a file name. */
static bool is_name(const char *name)
{
    size_t length = strlen(name);

    return length > 0 && length <= NAME_LENGTH_MAX && name[0] != '.' &&
           strspn(name, name_characters) == length;
}

enum status load_spec_read(struct arena *arena, const json_t *json, struct load_spec *ret_spec,
                           struct error *err)
{
    struct load_spec spec = {0};
    json_t *pgbench = NULL, *command = NULL;
    enum status status =
        json_read(json, "load", err, "{s:s, s?s, s?s, s?s, s?o, s?o !}", "name", &spec.name,
                  "database", &spec.database, "user", &spec.user, "password-file",
                  &spec.password_file, "pgbench", &pgbench, "command", &command);

    if (status != STATUS_OK)
        return status;
    if (!is_name(spec.name))
        return error_set(err, STATUS_INVALID, "invalid load name \"%.64s\"", spec.name);
    if ((pgbench == NULL) == (command == NULL))
        return error_set(err, STATUS_INVALID, "a load has either pgbench or command");
    status = pgbench != NULL ? read_pgbench(arena, pgbench, &spec, err)
                             : read_command(arena, command, &spec, err);
    if (status == STATUS_OK)
        *ret_spec = spec;
    return status;
}

static bool starts_with_word(const char *text, const char *word)
{
    size_t length = strlen(word);

    return strncasecmp(text, word, length) == 0 && !isalnum((unsigned char) text[length]);
}

/*
 * pgbench finds a meta-command anywhere in a line and in any case, and skips blanks and line
 * continuations after the backslash. Where a string or comment ends is not guessed here: such a
 * word counts there, too.
 */
int load_script_shell_line(const char *sql)
{
    bool after_backslash = false;
    int line = 1;

    for (const char *at = sql; *at != '\0'; at++) {
        if (after_backslash && (starts_with_word(at, "shell") || starts_with_word(at, "setshell")))
            return line;
        after_backslash = *at == '\\' || (after_backslash && isspace((unsigned char) *at));
        line += *at == '\n';
    }
    return 0;
}

enum status load_spec_allowed(const struct load_spec *spec, const struct policy *policy,
                              struct error *err)
{
    if (spec->command != NULL)
        return policy_allows_command(policy, spec->command, err);
    for (size_t i = 0; i < spec->script_count; i++) {
        const struct load_script *script = &spec->scripts[i];
        int line = script->sql == NULL ? 0 : load_script_shell_line(script->sql);

        if (line != 0 && policy_allows_shell(policy, err) != STATUS_OK)
            return error_context(err, "line %d of script %s", line, script->name);
    }
    return STATUS_OK;
}
