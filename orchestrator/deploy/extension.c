/* SPDX-License-Identifier: MIT */
/*
 * The new lines go into the policy's text, right below `allow:`, so that its other keys and its
 * comments stay as they are. Both texts are read as the agent reads them, and the new one is used
 * only if its list is the new entries followed by the old ones.
 */
#include "orchestrator/deploy/extension.h"

#include <string.h>

#include "faults/allow_list.h"
#include "faults/policy_file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/consent.h"
#include "topologies/file/topology_policy.h"
#include "topologies/ssh/memory_file.h"

/* ---- the text ---- */

/* The node of the list `allow` may be NULL. Returns whether the policy is valid. */
static bool parse(struct arena *arena, const char *text, struct policy *ret_policy,
                  const struct yaml_node **ret_list)
{
    struct yaml_errors errors = {.arena = arena};
    const struct memory_file *file = NULL;
    struct yaml_node *root = NULL;
    struct error ignored = {0};

    if (memory_file_new(arena, text, &file, &ignored) != STATUS_OK ||
        yaml_load(arena, file->path, &root, &errors, &ignored) != STATUS_OK)
        return false;
    *ret_policy = policy_default(file->path);
    policy_file_read(root, ret_policy, &errors);
    *ret_list = yaml_get(root, "allow");
    return errors.count == 0;
}

/* `lines` are indented by two spaces, and get `indent` instead. NULL if no line has the key. */
static const char *with_lines(struct arena *arena, const char *text, const char *lines, int indent)
{
    static const char key[] = "\nallow:";
    const char *value = strstr(text, key);

    if (value == NULL)
        return NULL;
    value += strlen(key);
    const char *first = value + strspn(value, " ");
    const char *comment = strncmp(first, "[]", 2) == 0 ? first + 2 : value;
    const char *end = strchrnul(comment, '\n');
    const char *result = arena_printf(arena, "%.*s%.*s\n", (int) (value - text), text,
                                      (int) (end - comment), comment);

    for (char *rest = arena_strdup(arena, lines); *rest != '\0';)
        result = arena_printf(arena, "%s%*s%s\n", result, indent, "", strsep(&rest, "\n") + 2);
    return arena_printf(arena, "%s%s", result, *end != '\0' ? end + 1 : "");
}

/* ---- the plan ---- */

/* Deploy itself writes `target: no` for a power node, whose consent is therefore its list. */
static bool has_withdrawn(const struct topology_node *node, const struct policy *policy,
                          bool edited)
{
    return edited && !policy->target &&
           (consent_is_target(node) || json_array_size(policy->allow) == 0);
}

static const char *objection(const struct topology_node *node, const struct policy *policy,
                             bool edited, const struct deploy_options *options)
{
    if (has_withdrawn(node, policy, edited))
        return "The node is not a target, so deploy adds nothing to its policy.";
    if (policy->production && !options->production)
        return "This is a production node, so deploy adds to its policy only with --production.";
    if (edited && options->yes)
        return "An administrator wrote or edited the policy, so deploy adds to it only without "
               "--yes.";
    return NULL;
}

static void plan(const struct site *site, const struct topology_node *node,
                 const struct deploy_options *options, struct extension *extension)
{
    struct arena *arena = site->arena;
    const struct yaml_node *list = NULL;
    struct policy policy, extended;

    extension->obstacle =
        "The policy is a link, or its entries are not on lines of their own below "
        "`allow:`, so deploy cannot add to it.";
    if (!parse(arena, extension->before, &policy, &list))
        return;
    const json_t *missing = topology_unlisted_listings(arena, site->topology, node, policy.allow);
    const char *refusal = objection(node, &policy, extension->edited, options);
    if (policy.allow == NULL || json_array_size(missing) == 0 || refusal != NULL) {
        extension->obstacle = refusal;
        return;
    }
    const char *text = with_lines(arena, consent_updated(arena, extension->before),
                                  consent_entries(arena, options->yes, missing),
                                  list != NULL && list->count > 0 ? list->column - 1 : 2);
    OWNED_JSON json_t *expected = json_deep_copy(missing);

    json_array_extend(expected, json_own(arena, json_deep_copy(policy.allow)));
    if (text == NULL || !parse(arena, text, &extended, &list) ||
        !json_equal(extended.allow, expected))
        return;
    extension->entries = missing;
    extension->after = text;
    extension->obstacle = NULL;
}

/* An administrator's policy is that person's own decision. */
static void plan_production(const struct site *site, const struct topology_node *node,
                            const struct deploy_options *options, bool marked,
                            struct extension *extension)
{
    const char *text = extension->after != NULL ? extension->after : extension->before;
    const struct yaml_node *list = NULL;
    struct policy policy;

    if (extension->edited || !options->production || !parse(site->arena, text, &policy, &list) ||
        !(marked || policy.production))
        return;
    const char *wanted =
        consent_for_production(site->arena, text, options->allow_faults && consent_is_target(node));
    extension->for_production = strcmp(wanted, text) != 0;
    if (extension->for_production)
        extension->after = wanted;
}

struct extension *extensions_plan(struct site *site, const struct inspection *inspections,
                                  const struct deploy_options *options, bool marked)
{
    struct extension *extensions = arena_array(site->arena, site->count, sizeof *extensions);
    struct remote_command *commands = site_commands(site);

    for (size_t i = 0; i < site->count; i++)
        if (inspection_has(&inspections[i], "policy"))
            commands[i] = NODE_COMMAND(site->arena, "read_policy");
    site_run(site, commands, "could not read the policy");
    for (size_t i = 0; i < site->count; i++) {
        if (commands[i].script == NULL || !site_host_ok(&site->hosts[i]))
            continue;
        extensions[i].edited =
            strcmp(inspection_fact(site->arena, &inspections[i], "policy", ""), "deployed") != 0;
        extensions[i].before =
            strlen(commands[i].output) == commands[i].output_size ? commands[i].output : "";
        plan(site, site->hosts[i].node, options, &extensions[i]);
        plan_production(site, site->hosts[i].node, options, marked, &extensions[i]);
    }
    return extensions;
}

/* ---- the change ---- */

void extensions_apply(struct site *site, const struct extension *extensions)
{
    struct remote_command *commands = site_commands(site);

    for (size_t i = 0; i < site->count; i++) {
        const struct extension *extension = &extensions[i];

        if (extension->after == NULL)
            continue;
        commands[i] =
            NODE_COMMAND(site->arena, "replace_policy",
                         payload_sha256(site->arena, extension->before, strlen(extension->before)),
                         extension->edited ? "other" : "deployed");
        commands[i].input = extension->after;
        commands[i].input_size = strlen(extension->after);
    }
    site_run(site, commands, "could not add to the policy");
}
