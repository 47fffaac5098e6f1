/* SPDX-License-Identifier: MIT */
/* An HA manager's configuration as leftovers, and the remedies that use the manager's commands. */
#include <string.h>

#include "lib/base/quote.h"
#include "lib/pg/setting_secrets.h"
#include "orchestrator/residue/residue_class.h"

/* The section "NAME_config" or the text "NAME_unknown" of a fingerprint. */
static const char *key_of(struct arena *arena, const struct node_manager *manager,
                          const char *suffix)
{
    return arena_printf(arena, "%s_%s", manager->name, suffix);
}

const char *residue_config_unknown(struct arena *arena, const struct node_manager *manager,
                                   const struct residue_question *question)
{
    const struct values after = {question->after}, before = {question->cluster_before};
    const char *key = key_of(arena, manager, "unknown"), *title = manager->config_title;

    if (values_text(after, key) != NULL)
        return arena_printf(arena, "could not read %s: %s", title, values_text(after, key));
    if (values_text(before, key) != NULL && values_has(after, key_of(arena, manager, "config")))
        return arena_printf(arena, "could not read %s before the run: %s", title,
                            values_text(before, key));
    return NULL;
}

const struct node_manager *residue_writer(struct arena *arena, const json_t *line)
{
    EACH_MANAGER (manager)
        if (values_is_true((struct values){line}, arena_printf(arena, "_%s", manager->name)))
            return manager;
    return NULL;
}

bool residue_is_permanent_slot(const struct residue_item *item)
{
    const struct values cluster = {item->question->cluster_before};

    EACH_MANAGER (manager) {
        if (manager->slots_key == NULL)
            continue;
        const struct values config = values_in(cluster, key_of(item->arena, manager, "config"));
        const char *prefix = arena_printf(item->arena, "%s.%s.", manager->slots_key, item->key);
        for (const char *key = NULL; (key = values_next_key(config, key)) != NULL;)
            if (strncmp(key, prefix, strlen(prefix)) == 0)
                return item->change == RESIDUE_ADDED;
    }
    return false;
}

/* A manager starts PostgreSQL with its name for the cluster as cluster_name. */
static const char *cluster_name(const struct residue_item *item)
{
    const char *name =
        values_text((struct values){item->question->after}, "settings.cluster_name.value");

    return quote_shell(item->arena, name != NULL ? name : "");
}

const char *residue_for_member(const struct residue_item *item, const char *command)
{
    const struct topology_node *node = item->question->node;

    if (node == NULL)
        return NULL;
    return arena_printf(item->arena, "%s %s %s", command, cluster_name(item),
                        quote_shell(item->arena, node->application_name));
}

/* The key with which a fault claims its changes. */
static bool config_ours(const struct residue_item *item)
{
    return strncmp(item->key, "ordeal_", strlen("ordeal_")) == 0;
}

static const char *config_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "%s in %s", item->key, item->owner->config_title);
}

static const char *config_remedy(const struct residue_item *item)
{
    const char *value = item->change == RESIDUE_ADDED ? "null" : residue_old(item, "value");

    if (setting_is_digest(residue_old(item, "value")))
        return NULL;
    return arena_printf(
        item->arena, "%s %s %s", item->owner->set_command,
        quote_shell(item->arena, arena_printf(item->arena, "%s=%s", item->key, value)),
        cluster_name(item));
}

struct residue_class residue_config_class(struct arena *arena, const struct node_manager *manager)
{
    return (struct residue_class){key_of(arena, manager, "config"),
                                  RESIDUE_ANY,
                                  true,
                                  NULL,
                                  config_ours,
                                  config_ours,
                                  config_what,
                                  config_remedy};
}
