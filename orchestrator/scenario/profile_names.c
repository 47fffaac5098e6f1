/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/profile_names.h"

#include <string.h>

#include "lib/base/path.h"

/* The length without .yaml or .yml. */
size_t profile_stem_length(const char *name)
{
    const char *dot = strrchr(name, '.');
    bool known = dot != NULL && (strcasecmp(dot, ".yaml") == 0 || strcasecmp(dot, ".yml") == 0);

    return known ? (size_t) (dot - name) : strlen(name);
}

/* "kill.yaml" names the same scenario as "kill". */
static bool same_scenario(const char *left, const char *right)
{
    left = path_base(left);
    right = path_base(right);
    return profile_stem_length(left) == profile_stem_length(right) &&
           strncmp(left, right, profile_stem_length(left)) == 0;
}

bool profile_lists(const char *name, const char *const *names)
{
    for (; names != NULL && *names != NULL; names++)
        if (same_scenario(name, *names))
            return true;
    return false;
}

void profile_check_names(const struct yaml_node *root, const char *key, const char *const *names,
                         const char *const *scenarios, struct yaml_errors *errors)
{
    for (; names != NULL && *names != NULL; names++)
        if (!profile_lists(*names, scenarios))
            yaml_complain(errors, yaml_get(root, key), "%s: %s is not among the scenarios", key,
                          *names);
}
