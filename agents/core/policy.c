/* SPDX-License-Identifier: MIT */
#include "agents/core/policy.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/data/yaml.h"

enum { LONGEST_MS = 3600 * 1000, WORDS_MAX = 256 };

static const char schema_name[] = "ordeal/policy-1";

/* --- the file -------------------------------------------------------------------------------- */

struct policy_file {
    const char *schema;
    const struct yaml_node *commands;
    struct policy policy;
};

#define KEY(key, kind, member, ...)                                                                \
    {                                                                                              \
        .name = key, .type = kind, .offset = offsetof(struct policy_file, member), __VA_ARGS__     \
    }

static const struct yaml_field fields[] = {
    KEY("schema", YAML_TEXT, schema, .required = true),
    KEY("target", YAML_BOOLEAN, policy.target),
    KEY("production", YAML_BOOLEAN, policy.production),
    KEY("faults", YAML_TEXTS, policy.faults),
    KEY("longest", YAML_DURATION, policy.longest_ms, .minimum = 1, .maximum = 24 * LONGEST_MS),
    KEY("protected", YAML_TEXTS, policy.protected_paths),
    KEY("load-user", YAML_TEXT, policy.load_user),
    KEY("load-shell", YAML_BOOLEAN, policy.load_shell),
    KEY("load-commands", YAML_NODE, commands),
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

static bool fits_any(const char *const *words, const char *fault)
{
    for (; *words != NULL; words++)
        if (fits(*words, fault))
            return true;
    return false;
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

static void check_values(const struct yaml_node *root, const struct policy_file *file,
                         struct yaml_errors *errors)
{
    const struct policy *policy = &file->policy;

    if (file->schema != NULL && strcmp(file->schema, schema_name) != 0)
        yaml_complain(errors, yaml_get(root, "schema"), "unknown schema %s, expected %s",
                      file->schema, schema_name);
    for (size_t i = 0; policy->faults != NULL && policy->faults[i] != NULL; i++)
        check_fault(errors, yaml_get(root, "faults"), policy->faults[i]);
    for (size_t i = 0; policy->protected_paths != NULL && policy->protected_paths[i] != NULL; i++)
        if (policy->protected_paths[i][0] != '/')
            yaml_complain(errors, yaml_get(root, "protected"), "%s is not an absolute path",
                          policy->protected_paths[i]);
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

/* Who may write it may allow himself everything. */
static enum status check_owner(const char *path, const struct stat *info, struct error *err)
{
    if (S_ISREG(info->st_mode) && info->st_uid == 0 && (info->st_mode & 022) == 0)
        return STATUS_OK;
    if (!S_ISREG(info->st_mode))
        return error_set(err, STATUS_REFUSED, "%s is not a regular file", path);
    error_set(err, STATUS_REFUSED, "%s is writable by users other than root (owner %u, mode %03o)",
              path, (unsigned) info->st_uid, (unsigned) info->st_mode & 0777);
    error_hint(err, "chown root %s && chmod go-w %s", path, path);
    return STATUS_REFUSED;
}

static enum status read_file(struct arena *arena, struct policy *policy, struct error *err)
{
    struct policy_file file = {.policy = *policy};
    struct yaml_errors errors = {.arena = arena};
    struct yaml_node *root = NULL;
    enum status status = yaml_load(arena, policy->path, &root, &errors, err);

    if (status == STATUS_OK) {
        yaml_read(root, fields, &file, &errors);
        check_values(root, &file, &errors);
        read_commands(file.commands, &file.policy, &errors);
    }
    if (errors.count > 0) {
        status = error_set(err, STATUS_REFUSED, "%s", errors.texts[0]);
        if (errors.count > 1)
            error_detail(err, "the file has %zu errors in total", errors.count);
    }
    if (status != STATUS_OK)
        return status;
    *policy = file.policy;
    return STATUS_OK;
}

static enum status refuse_all(struct error *err)
{
    error_context(err, "this node's policy is invalid, so only undoing faults is allowed");
    if (err != NULL && err->hint[0] == '\0')
        error_hint(err, "Correct the file; docs/agent.md describes its format.");
    if (err != NULL)
        err->code = STATUS_REFUSED;
    return STATUS_REFUSED;
}

enum status policy_load(struct arena *arena, const char *state_folder, struct policy *ret_policy,
                        struct error *err)
{
    struct policy policy = {.path = arena_printf(arena, "%s/policy.yaml", state_folder),
                            .longest_ms = LONGEST_MS,
                            .load_user = "nobody"};
    struct stat info;
    enum status status = STATUS_OK;

    if (stat(policy.path, &info) == 0) {
        policy.there = true;
        status = check_owner(policy.path, &info, err);
        if (status == STATUS_OK)
            status = read_file(arena, &policy, err);
    } else if (errno != ENOENT) {
        status = error_system(err, "could not stat %s", policy.path);
    }
    if (status != STATUS_OK)
        return refuse_all(err);
    *ret_policy = policy;
    return STATUS_OK;
}

/* --- the rules ------------------------------------------------------------------------------- */

enum status policy_allows_run(const struct policy *policy, bool has_key, struct error *err)
{
    if (!policy->production || has_key)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "this is a production node (%s)", policy->path);
    error_hint(err, "To run on a production node, pass --production.");
    return STATUS_REFUSED;
}

enum status policy_allows_change(const struct policy *policy, struct error *err)
{
    if (policy->target)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "this node is not marked as a target (%s%s)", policy->path,
              policy->there ? "" : " does not exist");
    error_hint(err,
               "The node's administrator can allow faults by writing \"schema: %s\" and \"target: "
               "yes\" to that file.",
               schema_name);
    return STATUS_REFUSED;
}

static enum status allows_path(const struct policy *policy, const char *fault, const char *path,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *touched = path_resolved(arena, path);

    for (size_t i = 0; policy->protected_paths != NULL && policy->protected_paths[i] != NULL; i++) {
        const char *kept = path_resolved(arena, policy->protected_paths[i]);
        if (!path_is_within(touched, kept) && !path_is_within(kept, touched))
            continue;
        error_set(err, STATUS_REFUSED, "%s affects %s, but %s is protected", fault, path,
                  policy->protected_paths[i]);
        error_hint(err, "Choose another target, or remove the path from 'protected' in %s.",
                   policy->path);
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

enum status policy_allows_fault(const struct policy *policy, const char *fault, int64_t hold_ms,
                                const json_t *paths, struct error *err)
{
    char asked[32], allowed[32];

    if (policy->faults != NULL && !fits_any(policy->faults, fault)) {
        error_set(err, STATUS_REFUSED, "the policy of this node does not allow %s", fault);
        error_hint(err, "The node's administrator can add the fault to 'faults' in %s.",
                   policy->path);
        return STATUS_REFUSED;
    }
    if (hold_ms > policy->longest_ms) {
        error_set(err, STATUS_REFUSED, "%s is requested for %s, but this node allows at most %s",
                  fault, units_duration_text(hold_ms, asked, sizeof asked),
                  units_duration_text(policy->longest_ms, allowed, sizeof allowed));
        error_hint(err, "Shorten the step, or raise 'longest' in %s.", policy->path);
        return STATUS_REFUSED;
    }
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_string_value(json_array_get(paths, i));
        enum status status = path == NULL ? STATUS_OK : allows_path(policy, fault, path, err);
        if (status != STATUS_OK)
            return status;
    }
    return STATUS_OK;
}

/* "*" is one argument that is not an option; a final "..." is any further arguments. */
static bool command_fits(const char *const *pattern, const char *const *argv)
{
    for (; *pattern != NULL; pattern++, argv++) {
        if (strcmp(*pattern, "...") == 0)
            return true;
        if (*argv == NULL)
            return false;
        if (strcmp(*pattern, "*") == 0 ? (*argv)[0] == '-' : strcmp(*pattern, *argv) != 0)
            return false;
    }
    return *argv == NULL;
}

enum status policy_allows_command(const struct policy *policy, const char *const *argv,
                                  struct error *err)
{
    for (size_t i = 0; policy->load_commands != NULL && policy->load_commands[i] != NULL; i++)
        if (command_fits(policy->load_commands[i], argv))
            return STATUS_OK;
    OWNED_JSON json_t *list = json_from_argv(argv);
    OWNED_MEMORY char *text = json_dumps(list, 0);
    error_set(err, STATUS_REFUSED, "the policy of this node does not allow the command %s",
              text != NULL ? text : argv[0]);
    error_hint(err, "The node's administrator can add that list to 'load-commands' in %s.",
               policy->path);
    return STATUS_REFUSED;
}

enum status policy_allows_shell(const struct policy *policy, struct error *err)
{
    if (policy->load_shell)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "the policy of this node does not allow \\shell or \\setshell");
    error_hint(err,
               "Remove it, even from a comment or string. Or the node's administrator can allow "
               "any shell command with \"load-shell: yes\" in %s.",
               policy->path);
    return STATUS_REFUSED;
}
