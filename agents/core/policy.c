/* SPDX-License-Identifier: MIT */
#include "agents/core/policy.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/allow_list.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/data/yaml.h"
#include "lib/pg/pg_url.h"

/* --- the file -------------------------------------------------------------------------------- */

/* A user who can write the file can allow everything, so only root and the agent's user may. */
static enum status check_owner(const char *path, const struct stat *info, struct error *err)
{
    bool trusted = info->st_uid == 0 || info->st_uid == geteuid();

    if (S_ISREG(info->st_mode) && trusted && (info->st_mode & 022) == 0)
        return STATUS_OK;
    if (!S_ISREG(info->st_mode))
        return error_set(err, STATUS_REFUSED, "%s is not a regular file", path);
    error_set(err, STATUS_REFUSED, "%s is writable by users other than %s (owner %u, mode %03o)",
              path, geteuid() == 0 ? "root" : "the agent's", (unsigned) info->st_uid,
              (unsigned) info->st_mode & 0777);
    if (geteuid() != 0 && trusted)
        error_hint(err, "chmod go-w %s", path);
    else
        error_hint(err, "chown root %s && chmod go-w %s", path, path);
    return STATUS_REFUSED;
}

static enum status read_file(struct arena *arena, struct policy *policy, struct error *err)
{
    struct yaml_errors errors = {.arena = arena};
    struct yaml_node *root = NULL;
    enum status status = yaml_load(arena, policy->path, &root, &errors, err);

    if (status == STATUS_OK)
        policy_file_read(root, policy, &errors);
    if (errors.count > 0) {
        status = error_set(err, STATUS_REFUSED, "%s", errors.texts[0]);
        if (errors.count > 1)
            error_detail(err, "the file has %zu errors in total", errors.count);
    }
    return status;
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
    struct policy policy = policy_default(arena_printf(arena, "%s/policy.yaml", state_folder));
    struct stat info;
    enum status status = STATUS_OK;

    if (pg_url_inherited() != NULL) { /* its user has agreed on the command line */
        policy.there = policy.target = true;
    } else if (stat(policy.path, &info) == 0) {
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

json_t *policy_summary(const char *state_folder)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct policy policy;
    struct error err = {0};

    if (policy_load(arena, state_folder, &policy, &err) != STATUS_OK)
        return json_pack("{s:o}", "error", json_lossy_string(err.message));
    return json_pack("{s:o, s:b, s:b, s:O?}", "path", json_lossy_string(policy.path), "target",
                     policy.target, "production", policy.production, "allow", policy.allow);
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
               POLICY_SCHEMA);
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

    if (!policy_lists_fault(policy, fault)) {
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
        if (path != NULL)
            TRY(allows_path(policy, fault, path, err));
    }
    return STATUS_OK;
}

enum status policy_allows_entries(const struct policy *policy, const json_t *needed,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *missing = allow_list_missing(policy->allow, needed);

    if (policy->allow == NULL || json_array_size(missing) == 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s does not list %s",
              policy->target ? "the policy of this node"
                             : "this node is not marked as a target, and its policy",
              allow_entry_name(arena, json_array_get(missing, 0)));
    error_hint(err,
               "The node's administrator can add the entry to 'allow' in %s. `ordeal deploy` "
               "offers to add all that the topology needs.",
               policy->path);
    return STATUS_REFUSED;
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
