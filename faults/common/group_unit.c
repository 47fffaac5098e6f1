/* SPDX-License-Identifier: MIT */
#include "faults/common/group_unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/unit.h"

/* systemd.resource-control(5). A line of io.max is "MAJOR:MINOR key=value". */
static const struct {
    const char *word, *setting;
} settings[] = {
    {"memory.max", "MemoryMax"},          {"memory.high", "MemoryHigh"},
    {"memory.swap.max", "MemorySwapMax"}, {"rbps", "IOReadBandwidthMax"},
    {"wbps", "IOWriteBandwidthMax"},      {"riops", "IOReadIOPSMax"},
    {"wiops", "IOWriteIOPSMax"},
};

static const char *setting_of(struct arena *arena, const char *word, const char *value)
{
    for (size_t i = 0; i < countof(settings); i++)
        if (strcmp(settings[i].word, word) == 0)
            return arena_printf(arena, "%s=%s\n", settings[i].setting, value);
    return "";
}

static const char *line_of(struct arena *arena, const char *file, const char *value)
{
    char *rest = arena_strdup(arena, value);
    const char *first = strsep(&rest, " ");

    if (rest == NULL)
        return setting_of(arena, file, value);
    if (strcmp(file, "cpu.max") == 0)
        return arena_printf(arena, "CPUQuota=%.2f%%\nCPUQuotaPeriodSec=%sus\n",
                            100 * strtod(first, NULL) / strtod(rest, NULL), rest);
    const char *key = strsep(&rest, "=");
    return setting_of(arena, key, arena_printf(arena, "/dev/block/%s %s", first, rest));
}

static const char *directory_of(struct arena *arena, const char *unit)
{
    return arena_printf(arena, "/run/systemd/system/%s.d", unit);
}

/* Drop-ins apply in the order of their names. Two faults may limit different disks. */
static const char *path_of(struct arena *arena, const char *unit, const char *controller,
                           const char *disk)
{
    return arena_printf(arena, "%s/zz-ordeal-%s%s.conf", directory_of(arena, unit), controller,
                        disk);
}

enum status group_unit_apply(const struct group_settings *cgroup, const char *disk,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *unit = unit_name_of_group(cgroup->group);

    if (unit == NULL)
        return STATUS_OK;
    const char *text =
        arena_printf(arena, "# Written by Ordeal for the duration of a fault.\n[%s]\n",
                     strcmp(strrchr(unit, '.'), ".scope") == 0 ? "Scope" : "Service");
    EACH (setting, cgroup->settings)
        text = arena_printf(arena, "%s%s", text, line_of(arena, setting->file, setting->value));
    if (mkdir(directory_of(arena, unit), 0755) != 0 && errno != EEXIST)
        return error_system(err, "could not create %s", directory_of(arena, unit));
    const char *path = path_of(arena, unit, cgroup->controller, disk);
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0 || !file_write_all(fd, text, strlen(text)))
        return error_system(err, "could not write %s", path);
    return cgroup_has_in(cgroup->controller, cgroup->group) ? STATUS_OK : unit_reload_manager(err);
}

enum status group_unit_restore(const char *controller, const char *group, const char *disk,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = unit_name_of_group(group);
    struct unit unit;

    if (name == NULL)
        return STATUS_OK;
    const char *path = path_of(arena, name, controller, disk);
    if (unlink(path) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", path);
    rmdir(directory_of(arena, name)); /* fails if it has other drop-ins */
    TRY(unit_show(arena, name, &unit, err));
    return strstr(unit.drop_in_paths, path) != NULL ? unit_reload_manager(err) : STATUS_OK;
}
