/* SPDX-License-Identifier: MIT */
#include "faults/common/group_settings.h"

#include <string.h>

#include "faults/common/group_unit.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/array.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

enum status group_settings_get(struct arena *arena, const char *controller, const char *group,
                               const char *file, const char **ret_text, struct error *err)
{
    if (cgroup_has_in(controller, group) || strcmp(controller, "memory") == 0)
        return cgroup_get(arena, controller, group, file, ret_text, err);
    enum status status = cgroup_get(arena, controller, group, "cgroup.type", ret_text, err);
    *ret_text = strcmp(file, "cpu.max") == 0 ? "max 100000" : "";
    return status;
}

enum status group_settings_record(struct arena *arena, const char *controller, const char *group,
                                  const struct group_setting *settings, size_t count,
                                  struct group_settings *ret_cgroup, struct error *err)
{
    *ret_cgroup = (struct group_settings){.controller = controller, .group = group};
    for (size_t i = 0; i < count; i++) {
        struct group_setting setting = settings[i];

        TRY(group_settings_get(arena, controller, group, setting.file, &setting.prior, err));
        ARRAY_APPEND(arena, ret_cgroup->settings.items, ret_cgroup->settings.count, setting);
    }
    return STATUS_OK;
}

enum status group_settings_write(const struct group_settings *cgroup, struct error *err)
{
    EACH (setting, cgroup->settings) {
        TRY(cgroup_set(cgroup->controller, cgroup->group, setting->file, setting->value, err));
        KILL_POINT("inside-inject");
    }
    return STATUS_OK;
}

enum status group_settings_apply(const struct group_settings *cgroup, struct error *err)
{
    TRY(group_unit_apply(cgroup, "", err));
    return group_settings_write(cgroup, err);
}

enum status group_settings_restore(const struct group_settings *cgroup, struct error *err)
{
    enum status status = STATUS_OK;

    if (cgroup->damaged)
        return STATUS_OK;
    for (size_t i = cgroup->settings.count; status == STATUS_OK && i > 0; i--) {
        const struct group_setting *setting = &cgroup->settings.items[i - 1];

        if (!setting->damaged)
            status =
                cgroup_set(cgroup->controller, cgroup->group, setting->file, setting->prior, err);
        KILL_POINT("inside-undo");
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return group_unit_restore(cgroup->controller, cgroup->group, "", err);
}

enum status group_settings_observe(const struct group_settings *cgroup,
                                   struct group_settings_seen *ret_seen, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    *ret_seen = (struct group_settings_seen){.count = cgroup->settings.count};
    EACH (setting, cgroup->settings) {
        const char *now = "";
        enum status status =
            group_settings_get(arena, cgroup->controller, cgroup->group, setting->file, &now, err);

        if (status == STATUS_NOT_FOUND) {
            error_clear(err);
            ret_seen->gone = true;
            break;
        }
        TRY(status);
        ret_seen->in_force += strcmp(now, setting->value) == 0;
    }
    return STATUS_OK;
}
