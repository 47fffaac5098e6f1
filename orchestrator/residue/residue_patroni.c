/* SPDX-License-Identifier: MIT */
/* Patroni's dynamic configuration as residue, and the remedies that go through patronictl. */
#include <string.h>

#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "orchestrator/residue/residue_class.h"

#define SECTION "patroni_config"

const char *residue_patroni_unknown(struct arena *arena, const struct residue_question *question)
{
    const char *now = json_text(question->after, "patroni_unknown", NULL);
    const char *before = json_text(question->cluster_before, "patroni_unknown", NULL);

    if (now != NULL)
        return arena_printf(arena, "could not read Patroni's dynamic configuration: %s", now);
    if (before != NULL && json_object_get(question->after, SECTION) != NULL)
        return arena_printf(
            arena, "could not read Patroni's dynamic configuration before the run: %s", before);
    return NULL;
}

bool residue_is_under_patroni(const struct residue_question *question)
{
    const char *name;
    json_t *line;

    json_object_foreach(json_object_get(question->after, "file_settings"), name, line)
    {
        if (json_flag(line, "_patroni", false))
            return true;
    }
    return false;
}

bool residue_is_permanent_slot(const struct residue_item *item)
{
    const char *prefix = arena_printf(item->arena, "slots.%s.", item->key), *key;
    json_t *value;

    json_object_foreach(json_object_get(item->question->cluster_before, SECTION), key, value)
    {
        if (strncmp(key, prefix, strlen(prefix)) == 0)
            return item->change == RESIDUE_ADDED;
    }
    return false;
}

/* Patroni starts PostgreSQL with its scope as cluster_name. */
static const char *scope_of(const struct residue_item *item)
{
    const json_t *settings = json_object_get(item->question->after, "settings");

    return quote_shell(item->arena,
                       json_text(json_object_get(settings, "cluster_name"), "value", ""));
}

const char *residue_patronictl(const struct residue_item *item, const char *command)
{
    const struct topology_node *node = item->question->node;

    if (node == NULL)
        return NULL;
    return arena_printf(item->arena, "patronictl %s --force %s %s", command, scope_of(item),
                        quote_shell(item->arena, node->application_name));
}

/* The key with which a fault claims its changes (faults/patroni/patroni_change.h). */
static bool config_ours(const struct residue_item *item)
{
    return strncmp(item->key, "ordeal_", strlen("ordeal_")) == 0;
}

static const char *config_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "%s in Patroni's dynamic configuration", item->key);
}

/* Values are JSON, which patronictl reads as YAML; null removes the key. */
static const char *config_remedy(const struct residue_item *item)
{
    const char *value = item->change == RESIDUE_ADDED ? "null" : residue_old(item, "value");

    if (json_flag(item->before, "_digest", false))
        return NULL;
    return arena_printf(
        item->arena, "patronictl edit-config --force --set %s %s",
        quote_shell(item->arena, arena_printf(item->arena, "%s=%s", item->key, value)),
        scope_of(item));
}

const struct residue_class residue_patroni_classes[] = {
    {SECTION, RESIDUE_ANY, true, NULL, config_ours, config_ours, config_what, config_remedy},
    {.name = NULL},
};
