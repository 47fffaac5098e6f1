/* SPDX-License-Identifier: MIT */
/*
 * The HA manager's part of a database node. Lines of settings that it has written get `_NAME`. A
 * primary adds its configuration as `NAME_config`, or in `NAME_unknown` why that cannot be read.
 */
#include <string.h>

#include "agents/core/fault_cluster.h"
#include "agents/fingerprint/fingerprint.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/setting_secrets.h"

enum { ASK_MS = 5000 };

static bool mark_generated_lines(struct arena *arena, const struct node_manager *manager,
                                 json_t *lines)
{
    const char *header = manager->file_header, *name;
    bool found = false;
    json_t *line;

    json_object_foreach(lines, name, line)
    {
        const char *text = fingerprint_text(arena, json_text(line, "file", ""));
        if (text == NULL || strncmp(text, header, strlen(header)) != 0)
            continue;
        json_object_set_new(line, arena_printf(arena, "_%s", manager->name), json_true());
        found = true;
    }
    return found;
}

/* A line of ALTER SYSTEM holds in every role. */
static void drop_settings(json_t *section, const json_t *names)
{
    const char *name;
    json_t *item;
    void *next;

    json_object_foreach_safe(section, next, name, item)
    {
        EACH_KEY (dropped, (struct values){names})
            if (strcasecmp(name, dropped) == 0 &&
                strstr(json_text(item, "file", ""), "postgresql.auto.conf") == NULL) {
                json_object_del(section, name);
                break;
            }
    }
}

/* A failover changes them. If they cannot be read, they stay, and such a change is reported. */
static void drop_role_settings(const struct node_manager *manager, const struct method_call *call,
                               json_t *fingerprint)
{
    const struct managed_node node = session_managed_node(call->session);
    OWNED_JSON json_t *roles = NULL;

    if (manager->read_roles == NULL ||
        manager->read_roles(&node, call->deadline_ns, &roles, &(struct error){0}) != STATUS_OK)
        return;
    drop_settings(json_object_get(fingerprint, "settings"), json_object_get(roles, "settings"));
    drop_settings(json_object_get(fingerprint, "file_settings"),
                  json_object_get(roles, "settings"));
}

static json_t *item_of(const json_t *value, bool secret)
{
    OWNED_MEMORY char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);

    if (text == NULL)
        abort(); /* out of memory, as in lib/base/arena.h */
    if (!secret)
        return json_pack("{s:s}", "value", text);
    return json_pack("{s:o, s:b}", "value", setting_digest(text), "_digest", 1);
}

/* A null and an empty list are the same as no key. */
static void add_items(struct arena *arena, const struct node_manager *manager, json_t *config,
                      json_t *section)
{
    OWNED_JSON json_t *queue = json_pack("[[s, O]]", "", config);
    const char *name;
    json_t *value;

    for (size_t i = 0; i < json_array_size(queue); i++) {
        const json_t *next = json_array_get(queue, i);
        json_object_foreach(json_array_get(next, 1), name, value)
        {
            const char *key =
                arena_printf(arena, "%s%s", json_string_value(json_array_get(next, 0)), name);
            if (json_is_object(value))
                json_array_append_new(queue, json_pack("[s+, O]", key, ".", value));
            else if (!json_is_null(value) && !(json_is_array(value) && json_array_size(value) == 0))
                fingerprint_add(section, key, item_of(value, manager->may_be_secret(key, value)));
        }
    }
}

enum status fingerprint_manager(const struct method_call *call, json_t *fingerprint, struct error *)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *config = NULL;
    struct error why = {0};

    EACH_MANAGER (writer) /* also one that the topology does not name */
        if (writer->file_header != NULL &&
            mark_generated_lines(arena, writer, json_object_get(fingerprint, "file_settings")))
            drop_role_settings(writer, call, fingerprint);
    if (json_object_get(fingerprint, "roles") == NULL) /* it is no primary */
        return STATUS_OK;
    const struct node_manager *manager = node_manager_find(call->session->ha.process);
    const struct managed_node node = session_managed_node(call->session);
    if (manager->read_config == NULL)
        return STATUS_OK;
    if (manager->read_config(&node, postgres_deadline(call->deadline_ns, ASK_MS), &config, &why) ==
        STATUS_OK)
        add_items(arena, manager, config,
                  fingerprint_of(fingerprint, arena_printf(arena, "%s_config", manager->name)));
    else
        json_object_set_new(fingerprint, arena_printf(arena, "%s_unknown", manager->name),
                            json_string(why.message));
    setting_secrets_hide(fingerprint, NULL);
    return STATUS_OK;
}
