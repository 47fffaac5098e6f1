/* SPDX-License-Identifier: MIT */
#include "faults/patroni/patroni_settings.h"

#include <string.h>
#include <strings.h>

#include "faults/patroni/patroni_change.h"
#include "faults/patroni/patroni_keys.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

bool patroni_settings_takes(const struct fault_context *context, const char *name)
{
    return context->ha.api.port != 0 && patroni_controls(name);
}

/* Only one setting depends on the configuration; the others must work without the DCS. */
static enum status check_not_rewritten(const struct fault_context *context, const char *name,
                                       struct error *err)
{
    OWNED_JSON json_t *config = NULL;
    struct patroni_target target;
    enum status status = patroni_local(context, &target, err);

    if (status == STATUS_OK && strcasecmp(name, "synchronous_standby_names") == 0)
        status = patroni_get_config(&target, context->deadline_ns, &config, NULL, err);
    return status == STATUS_OK ? patroni_check_not_rewritten(config, name, err) : status;
}

static enum status add_change(const struct fault_context *context, const json_t *setting,
                              bool restart, json_t *changes, struct error *err)
{
    const char *name = json_text(setting, "name", "");
    json_t *change = NULL;

    /* without a restart it is refused like any setting that needs one */
    if (!restart || !patroni_controls(name))
        return check_not_rewritten(context, name, err);
    enum status status =
        patroni_controlled_change(name, json_text(setting, "value", ""), &change, err);
    if (status == STATUS_OK)
        json_array_append_new(changes, change);
    return status;
}

enum status patroni_settings_prepare(const struct fault_context *context, const json_t *list,
                                     bool restart, json_t **ret_record, struct error *err)
{
    OWNED_JSON json_t *changes = json_array();

    if (context->ha.api.port == 0)
        return STATUS_OK;
    enum status status = restart ? patroni_change_supported(context, err) : STATUS_OK;
    for (size_t i = 0; status == STATUS_OK && i < json_array_size(list); i++)
        status = add_change(context, json_array_get(list, i), restart, changes, err);
    return status == STATUS_OK && json_array_size(changes) > 0
               ? patroni_change_prepare(context, changes, ret_record, err)
               : status;
}

static const char *name_of(const json_t *change)
{
    const char *dot = strrchr(json_text(change, "key", ""), '.');

    return dot != NULL ? dot + 1 : "";
}

bool patroni_settings_shared(const json_t *record, const char *name)
{
    const json_t *changes = json_object_get(record, "changes");

    for (size_t i = 0; i < json_array_size(changes); i++)
        if (strcasecmp(name_of(json_array_get(changes, i)), name) == 0)
            return json_flag(json_array_get(changes, i), "shared", false);
    return false;
}

enum status patroni_settings_restart_others(const json_t *record, bool primary, int64_t deadline_ns,
                                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *changes = json_object_get(record, "changes");
    OWNED_JSON json_t *settings = json_array();
    struct patroni_members members;

    if (record == NULL)
        return STATUS_OK;
    for (size_t i = 0; i < json_array_size(changes); i++)
        json_array_append_new(settings,
                              json_pack("{s:s}", "name", name_of(json_array_get(changes, i))));
    enum status status =
        patroni_members_read(arena, json_object_get(record, "members"), &members, err);
    return status == STATUS_OK
               ? patroni_members_restart_pending(&members, primary, settings, deadline_ns, err)
               : status;
}
