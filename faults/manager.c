/* SPDX-License-Identifier: MIT */
#include "faults/manager.h"
#include "lib/data/json.h"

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

const struct node_manager *manager_of_settings(const char *text)
{
    EACH_MANAGER (manager)
        if (text != NULL && manager->names_setting != NULL && manager->names_setting(text))
            return manager;
    return NULL;
}

const struct schema *manager_change_schema(void)
{
    static struct schema_field fields[MANAGER_COUNT + 1];
    static const struct schema schema = {sizeof(struct manager_change), fields,
                                         offsetof(struct manager_change, damaged)};

    for (size_t i = 0; i < MANAGER_COUNT; i++)
        fields[i] = (struct schema_field){.key = manager_table[i]->name,
                                          .type = SCHEMA_VALUES,
                                          .presence = SCHEMA_OPTIONAL,
                                          .offset = i * sizeof(struct values),
                                          UNDO_NEEDS};
    return &schema;
}

struct manager_change manager_change_of(const struct fault_context *context, json_t *change)
{
    struct manager_change recorded = {0};

    for (size_t i = 0; i < MANAGER_COUNT; i++)
        if (manager_table[i] == node_manager_find(context->ha.process))
            recorded.of[i].json = json_own(context->arena, change);
    return recorded;
}

const struct node_manager *manager_of_record(const struct manager_change *recorded,
                                             const json_t **ret_change)
{
    for (size_t i = 0; i < MANAGER_COUNT; i++)
        if ((*ret_change = recorded->of[i].json) != NULL)
            return manager_table[i];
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
