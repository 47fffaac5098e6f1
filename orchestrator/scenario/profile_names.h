/* SPDX-License-Identifier: MIT */
/* The names by which a profile lists its scenarios. */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_PROFILE_NAMES_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_PROFILE_NAMES_H

#include "orchestrator/scenario/scenario.h"

/* Without the extension of a YAML file. */
size_t profile_stem_length(const char *name);
/* `names` may be NULL. */
bool profile_lists(const char *name, const char *const *names);
/* A name under `key` that is not in the list of scenarios would silently have no effect. */
void profile_check_names(const struct yaml_node *root, const char *key, const char *const *names,
                         const char *const *scenarios, struct yaml_errors *errors);

#endif
