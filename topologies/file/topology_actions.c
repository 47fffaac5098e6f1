/* SPDX-License-Identifier: MIT */
/* The section `actions`. */
#include <string.h>

#include "lib/schema/schema.h"
#include "topologies/file/topology_reading.h"

struct topology_action *topology_action(const struct topology *topology, const char *name)
{
    EACH (action, topology->actions)
        if (strcmp(action->name, name) == 0)
            return action;
    return NULL;
}

void topology_add_action(struct arena *arena, struct topology *topology,
                         struct topology_action action)
{
    struct topology_action *slot = topology_action(topology, action.name);

    if (slot == NULL)
        slot = LIST_ADD(arena, topology->actions);
    *slot = action;
}

#define ACTION(key, kind, ...)                                                                     \
    {.name = #key, .type = kind, .offset = offsetof(struct topology_action, key), __VA_ARGS__}
#define WAIT(key, member, ...)                                                                     \
    {.name = key,                                                                                  \
     .type = YAML_DURATION,                                                                        \
     .offset = offsetof(struct topology_action, member),                                           \
     .maximum = ACTION_WAIT_MAX_MS,                                                                \
     __VA_ARGS__}

const struct yaml_field topology_action_fields[] = {
    ACTION(name, YAML_TEXT, .required = true, .help = "as a step names it"),
    ACTION(run, YAML_COMMAND, .required = true, .help = "a program and its arguments"),
    ACTION(undo, YAML_COMMAND, .help = "runs when the recovery begins"),
    WAIT("wait-for-failover", begin_ms,
         .help = "time that a failover may take to begin; default 10m"),
    WAIT("watch-for", watch_ms,
         .help = "the load goes on until writes have worked for so long; default 30s"),
    WAIT("watch-limit", watch_limit_ms,
         .help = "ends that watch if outages recur; default 10m, or twice watch-for"),
    {.type = YAML_END},
};

void topology_read_actions(struct loading *loading, const struct yaml_node *list)
{
    if (list != NULL && list->kind != YAML_SEQUENCE) {
        yaml_complain(loading->errors, list, "actions must be a list of { name, run, undo }");
        return;
    }
    for (size_t i = 0; list != NULL && i < list->count; i++) {
        struct topology_action action = {.begin_ms = ACTION_BEGIN_MS, .watch_ms = ACTION_WATCH_MS};

        yaml_read(list->items[i], topology_action_fields, &action, loading->errors);
        topology_want_name(loading, list->items[i], action.name, "action name");
        if (action.name != NULL && topology_action(loading->topology, action.name) != NULL)
            yaml_complain(loading->errors, list->items[i], "two actions are named %s", action.name);
        else if (action.name != NULL)
            topology_add_action(loading->arena, loading->topology, action);
    }
}
