/* SPDX-License-Identifier: MIT */
#include "faults/manager.h"

#include <string.h>

#define MANAGER(descriptor) extern const struct node_manager descriptor;
#include "faults/managers.def"
#undef MANAGER

const struct node_manager *const manager_table[MANAGER_COUNT + 1] = {
#define MANAGER(descriptor) &(descriptor),
#include "faults/managers.def"
    NULL};

static const struct node_manager unknown;

const struct node_manager *node_manager_find(const char *process)
{
    EACH_MANAGER (manager)
        if (process != NULL && strcmp(manager->name, process) == 0)
            return manager;
    return &unknown;
}

const struct node_manager *manager_of_record(const json_t *record, const json_t **ret_change)
{
    EACH_MANAGER (manager)
        if ((*ret_change = json_object_get(record, manager->name)) != NULL)
            return manager;
    return &unknown;
}

const char *manager_list(struct arena *arena, bool titles)
{
    const char *list = "";

    EACH_MANAGER (manager)
        list = arena_printf(arena, "%s%s%s", list, list[0] != '\0' ? ", " : "",
                            titles ? manager->title : manager->name);
    return list;
}
