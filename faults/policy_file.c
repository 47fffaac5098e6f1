/* SPDX-License-Identifier: MIT */
#include "faults/policy_file.h"

#include <stddef.h>
#include <string.h>

#include "faults/allow_list.h"
#include "faults/fault.h"
#include "lib/data/json.h"

enum { LONGEST_MS = 3600 * 1000, WORDS_MAX = 256 };

struct policy_file {
    const char *schema;
    const struct yaml_node *commands, *allow;
    struct policy policy;
};

#define KEY(key, kind, member, ...)                                                                \
    {.name = key, .type = kind, .offset = offsetof(struct policy_file, member), __VA_ARGS__}

const struct yaml_field policy_file_fields[] = {
    KEY("schema", YAML_TEXT, schema, .required = true),
    KEY("target", YAML_BOOLEAN, policy.target,
        .help = "yes allows faults and the control of PostgreSQL on this node"),
    KEY("production", YAML_BOOLEAN, policy.production,
        .help = "with yes, commands also need --production"),
    KEY("faults", YAML_TEXTS, policy.faults,
        .help = "the faults that are allowed, such as process.*; default all"),
    KEY("longest", YAML_DURATION, policy.longest_ms, .minimum = 1, .maximum = 24 * LONGEST_MS,
        .help = "limit on a step's `for`; default 1h"),
    KEY("protected", YAML_TEXTS, policy.protected_paths,
        .help = "paths that no fault may write to, fill, freeze or remove"),
    KEY("logs", YAML_CHOICE, policy.logs,
        .choices = POLICY_LOGS_FILTERED "|" POLICY_LOGS_EVERYTHING "|" POLICY_LOGS_NOTHING,
        .help = "filtered (default) omits applications' statements and values"),
    KEY("load-user", YAML_TEXT, policy.load_user,
        .help = "runs user loads, and is never root; default nobody"),
    KEY("load-shell", YAML_BOOLEAN, policy.load_shell,
        .help = "yes lets pgbench scripts run any shell command"),
    KEY("load-commands", YAML_NODE, commands,
        .help = "commands that a user load may run; \"*\" is any argument but an option, a final "
                "... is the rest"),
    KEY("allow", YAML_NODE, allow,
        .help = "the commands and files of the topology that the agent may use; default any"),
    {.type = YAML_END},
};

/* "process.kill" is itself; "process.*" is every fault of that group. */
static bool fits(const char *word, const char *fault)
{
    size_t length = strlen(word);

    if (length > 2 && strcmp(word + length - 2, ".*") == 0)
        return strncmp(word, fault, length - 1) == 0;
    return strcmp(word, fault) == 0;
}

bool policy_lists_fault(const struct policy *policy, const char *fault)
{
    for (const char *const *word = policy->faults; word != NULL && *word != NULL; word++)
        if (fits(*word, fault))
            return true;
    return policy->faults == NULL;
}

/* A slip would forbid what was meant to be allowed, and say so only in the middle of a run. */
static void check_fault(struct yaml_errors *errors, const struct yaml_node *at, const char *word)
{
    const char *names[WORDS_MAX + 1] = {NULL};
    const struct fault *const *list = fault_list();

    for (size_t i = 0; i < WORDS_MAX && list[i] != NULL; i++) {
        names[i] = list[i]->name;
        if (fits(word, list[i]->name))
            return;
    }
    const char *near = nearest_word(word, names);
    yaml_complain(errors, at, "unknown fault %s%s%s", word, near != NULL ? ", did you mean " : "",
                  near != NULL ? near : "");
}

static bool looks_like_several(const char *path)
{
    for (const char *at = path; (at = strpbrk(at, ",;:| \t\n")) != NULL; at++)
        if (*at == '\n' || at[1] == '\0' || strchr("/ ~", at[1]) != NULL)
            return true;
    return false;
}

/* A control character, or a space of another width from a web page or a word processor. */
static bool has_invisible(const char *path)
{
    for (const unsigned char *at = (const unsigned char *) path; *at != '\0'; at++) {
        unsigned code =
            at[0] == 0xe2 && at[1] != '\0' ? 0x2000U | (at[1] & 0x3fU) << 6 | (at[2] & 0x3fU) : 0;

        if (*at < ' ' || (at[0] == 0xc2 && at[1] == 0xa0) || (code >= 0x2000 && code <= 0x200f) ||
            code == 0x202f || code == 0x2060)
            return true;
    }
    return false;
}

/* Entries are compared as paths: a pattern or a list in one entry would protect nothing. */
static void check_protected(struct yaml_errors *errors, const struct yaml_node *at,
                            const char *path)
{
    static const char form[] = "list each directory, as in protected: [/srv/archive, /srv/backup]";

    if (path[0] != '/')
        yaml_complain(errors, at, "protected: %s is not an absolute path", path);
    else if (strpbrk(path, "*?[{$") != NULL || strstr(path, "\\ ") != NULL)
        yaml_complain(errors, at, "protected: %s is a pattern, which is not expanded; %s", path,
                      form);
    else if (looks_like_several(path))
        yaml_complain(errors, at, "protected: \"%s\" is not one path; %s", path, form);
    else if (has_invisible(path))
        yaml_complain(errors, at, "protected: \"%s\" has an invisible character; type it again",
                      path);
}

/* For a key whose absence allows more: its value may be commented out, or missing in a template. */
static void want_value(const struct yaml_node *root, const char *key, const char *message,
                       struct yaml_errors *errors)
{
    const struct yaml_node *value = yaml_get(yaml_written(root), key);

    if (value != NULL && value->null && value->text[0] == '\0')
        yaml_complain(errors, value, "%s %s", key, message);
}

static void check_values(const struct yaml_node *root, const struct policy_file *file,
                         struct yaml_errors *errors)
{
    const struct policy *policy = &file->policy;

    if (file->schema != NULL && strcmp(file->schema, POLICY_SCHEMA) != 0)
        yaml_complain(errors, yaml_get(root, "schema"), "unknown schema %s, expected %s",
                      file->schema, POLICY_SCHEMA);
    want_value(root, "faults",
               "has no entries: write faults: [] to allow none, or remove the key to allow all",
               errors);
    want_value(root, "allow",
               "has no entries: write allow: [] to allow nothing, or remove the key to allow any "
               "command",
               errors);
    want_value(root, "logs", "has no value: write filtered, everything or nothing", errors);
    want_value(root, "production", "has no value: write yes or no", errors);
    for (size_t i = 0; policy->faults != NULL && policy->faults[i] != NULL; i++)
        check_fault(errors, yaml_get(root, "faults"), policy->faults[i]);
    for (size_t i = 0; policy->protected_paths != NULL && policy->protected_paths[i] != NULL; i++)
        check_protected(errors, yaml_get(root, "protected"), policy->protected_paths[i]);
}

static const char *const *read_command(const struct yaml_node *list, struct yaml_errors *errors)
{
    const char **words = arena_array(errors->arena, list->count + 1, sizeof *words);

    if (list->kind != YAML_SEQUENCE || list->count == 0) {
        yaml_complain(errors, list, "a command is a list, such as [/usr/local/bin/load, --fast]");
        return words;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct yaml_node *word = list->items[i];

        if (word->kind != YAML_SCALAR)
            yaml_complain(errors, word, "an argument must be a single value");
        else if (i == 0 && word->text[0] != '/')
            yaml_complain(errors, word, "%s is not an absolute path", word->text);
        else if (i + 1 < list->count && strcmp(word->text, "...") == 0)
            yaml_complain(errors, word, "... must be the last argument");
        words[i] = word->text;
    }
    return words;
}

static void read_commands(const struct yaml_node *list, struct policy *policy,
                          struct yaml_errors *errors)
{
    if (list == NULL)
        return;
    if (list->kind != YAML_SEQUENCE) {
        yaml_complain(errors, list, "load-commands must be a list of commands");
        return;
    }
    const char *const **commands = arena_array(errors->arena, list->count + 1, sizeof *commands);
    for (size_t i = 0; i < list->count; i++)
        commands[i] = read_command(list->items[i], errors);
    policy->load_commands = commands;
}

struct policy policy_default(const char *path)
{
    return (struct policy){.path = path,
                           .longest_ms = LONGEST_MS,
                           .logs = POLICY_LOGS_FILTERED,
                           .load_user = "nobody"};
}

void policy_file_read(const struct yaml_node *root, struct policy *policy,
                      struct yaml_errors *errors)
{
    struct policy_file file = {.policy = *policy};

    yaml_read(root, policy_file_fields, &file, errors);
    check_values(root, &file, errors);
    read_commands(file.commands, &file.policy, errors);
    if (file.allow != NULL)
        file.policy.allow = allow_list_read(file.allow, errors);
    else if (yaml_get(root, "target") != NULL && !file.policy.target)
        file.policy.allow = json_own(errors->arena, json_array());
    *policy = file.policy;
}
