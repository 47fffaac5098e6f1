/* SPDX-License-Identifier: MIT */
#include "faults/common/group_settings.h"

#include <string.h>
#include <sys/stat.h>

#include "faults/common/group_unit.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/pg/pg_processes.h"

enum status group_settings_get(struct arena *arena, const char *controller, const char *group,
                               const char *file, const char **ret_text, struct error *err)
{
    if (cgroup_has_in(controller, group) || strcmp(controller, "memory") == 0)
        return cgroup_get(arena, controller, group, file, ret_text, err);
    enum status status = cgroup_get(arena, controller, group, "cgroup.type", ret_text, err);
    *ret_text = strcmp(file, "cpu.max") == 0 ? "max 100000" : "";
    return status;
}

/* 0 if there is no such cgroup. */
static int64_t inode_of(const char *controller, const char *group)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = cgroup_file(arena, controller, group, "");
    struct stat info;

    return path != NULL && stat(path, &info) == 0 ? (int64_t) info.st_ino : 0;
}

bool group_settings_outlived(const struct group_settings *cgroup)
{
    return !cgroup->damaged && cgroup->inode.known &&
           cgroup->inode.value != inode_of(cgroup->controller, cgroup->group);
}

enum status group_settings_record(struct arena *arena, const char *controller, const char *group,
                                  const struct group_setting *settings, size_t count,
                                  struct group_settings *ret_cgroup, struct error *err)
{
    *ret_cgroup = (struct group_settings){
        .controller = controller, .group = group, .inode = KNOWN(inode_of(controller, group))};
    for (size_t i = 0; i < count; i++) {
        struct group_setting setting = settings[i];

        TRY(group_settings_get(arena, controller, group, setting.file, &setting.prior, err));
        *LIST_ADD(arena, ret_cgroup->settings) = setting;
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
    if (group_settings_outlived(cgroup))
        return error_set(err, STATUS_NOT_FOUND, "cgroup %s was removed during the injection",
                         cgroup->group);
    TRY(group_unit_apply(cgroup, "", err));
    return group_settings_write(cgroup, err);
}

/* A new cgroup can have the fault's value from the drop-in. */
static bool needs_restore(const struct group_settings *cgroup, const struct group_setting *setting)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *now = "";

    return !group_settings_outlived(cgroup) ||
           (cgroup_get(arena, cgroup->controller, cgroup->group, setting->file, &now, NULL) ==
                STATUS_OK &&
            strcmp(now, setting->value) == 0);
}

enum status group_settings_restore(const struct group_settings *cgroup, struct error *err)
{
    enum status status = STATUS_OK;

    if (cgroup->damaged)
        return STATUS_OK;
    for (size_t i = cgroup->settings.count; status == STATUS_OK && i > 0; i--) {
        const struct group_setting *setting = &cgroup->settings.items[i - 1];

        if (!setting->damaged && needs_restore(cgroup, setting))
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

/* With "over", the earlier effect counts. That is wrong if the server runs without the limits. */
void group_settings_absent(const struct fault_context *context, bool gone, const char *limits,
                           struct observation *ret_observation)
{
    bool runs = context->data_directory != NULL && pg_postmaster(context->data_directory) != 0;
    json_t *numbers = json_pack("{s:b}", "over", gone && !runs);

    if (gone)
        observation_set(ret_observation, EFFECT_ABSENT, numbers,
                        runs ? "PostgreSQL has restarted in another cgroup"
                             : "PostgreSQL's cgroup no longer exists");
    else
        observation_set(ret_observation, EFFECT_ABSENT, numbers, "PostgreSQL has its previous %s",
                        limits);
}
