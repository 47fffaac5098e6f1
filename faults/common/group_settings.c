/* SPDX-License-Identifier: MIT */
#include "faults/common/group_settings.h"

#include <string.h>

#include "faults/common/group_unit.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

/* A record, read. */
struct changed {
    const char *controller, *group;
    const json_t *settings;
};

static enum status read_changed(const json_t *json, struct changed *changed, struct error *err)
{
    *changed = (struct changed){.controller = json_text(json, "controller", NULL),
                                .group = json_text(json, "group", NULL),
                                .settings = json_object_get(json, "settings")};
    if (changed->controller == NULL || changed->group == NULL ||
        json_array_size(changed->settings) == 0)
        return error_set(err, STATUS_INVALID, "record: no cgroup settings");
    return STATUS_OK;
}

enum status group_settings_get(struct arena *arena, const char *controller, const char *group,
                               const char *file, const char **ret_text, struct error *err)
{
    if (cgroup_has_in(controller, group) || strcmp(controller, "memory") == 0)
        return cgroup_get(arena, controller, group, file, ret_text, err);
    enum status status = cgroup_get(arena, controller, group, "cgroup.type", ret_text, err);
    *ret_text = strcmp(file, "cpu.max") == 0 ? "max 100000" : "";
    return status;
}

enum status group_settings_record(const char *controller, const char *group,
                                  const struct group_setting *settings, size_t count,
                                  json_t **ret_json, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        const char *prior = "";
        TRY(group_settings_get(arena, controller, group, settings[i].file, &prior, err));
        json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "file", settings[i].file, "value",
                                              settings[i].value, "prior", prior));
    }
    *ret_json =
        json_pack("{s:s, s:s, s:O}", "controller", controller, "group", group, "settings", list);
    return STATUS_OK;
}

static enum status set_to(const struct changed *changed, size_t index, const char *which,
                          struct error *err)
{
    const json_t *setting = json_array_get(changed->settings, index);

    return cgroup_set(changed->controller, changed->group, json_text(setting, "file", ""),
                      json_text(setting, which, ""), err);
}

enum status group_settings_apply(const json_t *json, struct error *err)
{
    struct changed changed;

    TRY(read_changed(json, &changed, err));
    enum status status = group_unit_apply(json, err);
    for (size_t i = 0; status == STATUS_OK && i < json_array_size(changed.settings); i++) {
        status = set_to(&changed, i, "value", err);
        KILL_POINT("inside-inject");
    }
    return status;
}

enum status group_settings_restore(const json_t *json, struct error *err)
{
    struct changed changed;
    enum status status = read_changed(json, &changed, err);

    for (size_t i = json_array_size(changed.settings); status == STATUS_OK && i > 0; i--) {
        status = set_to(&changed, i - 1, "prior", err);
        KILL_POINT("inside-undo");
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return group_unit_restore(json, err);
}

enum status group_settings_look(const json_t *json, struct group_settings_seen *ret_seen,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct changed changed;
    enum status status = read_changed(json, &changed, err);
    struct group_settings_seen seen = {.count = json_array_size(changed.settings)};

    for (size_t i = 0; status == STATUS_OK && i < seen.count; i++) {
        const json_t *setting = json_array_get(changed.settings, i);
        const char *now = "";
        status = group_settings_get(arena, changed.controller, changed.group,
                                    json_text(setting, "file", ""), &now, err);
        seen.in_force += status == STATUS_OK && strcmp(now, json_text(setting, "value", "")) == 0;
    }
    if (status == STATUS_NOT_FOUND) {
        error_clear(err);
        seen.gone = true;
        status = STATUS_OK;
    }
    if (status == STATUS_OK)
        *ret_seen = seen;
    return status;
}
