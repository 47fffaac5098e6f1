/* SPDX-License-Identifier: MIT */
/* Sections of the fingerprint that are about the host: what counts, in words, and what undoes it.
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/disk/disk_device.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/protocol/kept_copy.h"
#include "orchestrator/residue/residue_class.h"

/* ---- processes ---- */

static bool process_ours(const struct residue_item *item)
{
    return strcmp(residue_member(item, "kind"), "orphan") == 0;
}

static bool always(const struct residue_item *)
{
    return true;
}

/* A shell has stopped processes of its own; a server has none. */
static bool process_alone(const struct residue_item *item)
{
    return process_ours(item) || strcmp(residue_member(item, "name"), "postgres") == 0;
}

static const char *process_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "%s process %s, pid %" PRId64, residue_member(item, "kind"),
                        residue_member(item, "name"), json_number(item->after, "_pid", 0));
}

/* A traced process goes on when its tracer ends. */
static const char *process_remedy(const struct residue_item *item)
{
    const char *kind = residue_member(item, "kind");
    int64_t pid = json_number(item->after, "_pid", 0);

    if (strcmp(kind, "traced") == 0)
        return arena_printf(item->arena, "kill %s", residue_member(item, "_tracer"));
    return arena_printf(item->arena, "kill -%s %" PRId64,
                        strcmp(kind, "stopped") == 0 ? "CONT" : "KILL", pid);
}

/* ---- mounts, loop devices, swap ---- */

static const char *unnumbered(const struct residue_item *item)
{
    const char *number = strstr(item->key, " #");

    return number == NULL ? item->key
                          : arena_strndup(item->arena, item->key, (size_t) (number - item->key));
}

static const char *mount_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "mount %s (%s of %s)", unnumbered(item),
                        residue_member(item, "type"), residue_member(item, "source"));
}

static bool mount_ours(const struct residue_item *item)
{
    const char *slash = strrchr(item->key, '/');

    return slash != NULL && residue_named_ours(slash + 1);
}

static bool has_automount_around(const json_t *mounts, const char *path)
{
    const char *point;
    json_t *mount;

    json_object_foreach((json_t *) (uintptr_t) mounts, point, mount)
    {
        if (strcmp(json_text(mount, "type", ""), "autofs") == 0 && path_is_within(path, point))
            return true;
    }
    return false;
}

/* What an automounter mounts on first use, it also unmounts when it is idle. */
static bool mount_natural(const struct residue_item *item)
{
    return item->change != RESIDUE_CHANGED &&
           has_automount_around(item->all_before, unnumbered(item)) &&
           has_automount_around(item->all_after, unnumbered(item));
}

/* The whole file system back to being written, or the mount's own options as they were. */
static const char *remount(const struct residue_item *item, const char *point)
{
    bool whole = strcmp(residue_old(item, "file_system"), "rw") == 0 &&
                 strcmp(residue_member(item, "file_system"), "ro") == 0;

    return arena_printf(item->arena, "mount -o remount,%s%s %s", whole ? "" : "bind,",
                        whole ? "rw" : quote_shell(item->arena, residue_old(item, "options")),
                        point);
}

static const char *mount_again(const struct residue_item *item, const char *point)
{
    const char *link = residue_disk_link(item->before);
    const char *source = link != NULL ? link : residue_old(item, "source");
    bool loop = strncmp(source, "loop:", strlen("loop:")) == 0;

    /* only fstab knows the source of a bind mount, or of a name that may be another disk's now */
    if (strcmp(residue_old(item, "root"), "/") != 0 || disk_name_can_change(source))
        return arena_printf(item->arena, "mount %s", point);
    return arena_printf(item->arena, "mount -t %s -o %s%s %s %s", residue_old(item, "type"),
                        loop ? "loop," : "", quote_shell(item->arena, residue_old(item, "options")),
                        quote_shell(item->arena, source + (loop ? strlen("loop:") : 0)), point);
}

static const char *mount_remedy(const struct residue_item *item)
{
    const char *point = quote_shell(item->arena, unnumbered(item));

    if (item->change == RESIDUE_ADDED)
        return arena_printf(item->arena, "umount %s", point);
    if (item->change == RESIDUE_REMOVED)
        return mount_again(item, point);
    if (strcmp(residue_old(item, "source"), residue_member(item, "source")) == 0 &&
        strcmp(residue_old(item, "type"), residue_member(item, "type")) == 0)
        return remount(item, point);
    return arena_printf(item->arena, "umount %s && %s", point, mount_again(item, point));
}

static const char *loop_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "loop device /dev/%s on %s", residue_member(item, "_device"),
                        unnumbered(item));
}

static const char *loop_remedy(const struct residue_item *item)
{
    if (item->change == RESIDUE_ADDED)
        return arena_printf(item->arena, "losetup -d /dev/%s", residue_member(item, "_device"));
    return arena_printf(item->arena, "losetup -f %s", quote_shell(item->arena, unnumbered(item)));
}

static const char *swap_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "swap area %s", unnumbered(item));
}

static const char *swap_remedy(const struct residue_item *item)
{
    const char *link = residue_disk_link(item->after != NULL ? item->after : item->before);
    const char *area = link != NULL ? link : unnumbered(item);
    const char *name = quote_shell(item->arena, area), *priority = residue_old(item, "priority");
    const char *on = disk_name_can_change(area) ? "swapon -a"
                     : strcmp(priority, "any") == 0 || priority[0] == '\0'
                         ? arena_printf(item->arena, "swapon %s", name)
                         : arena_printf(item->arena, "swapon -p %s %s", priority, name);

    if (item->change == RESIDUE_ADDED)
        return arena_printf(item->arena, "swapoff %s", name);
    return item->change == RESIDUE_REMOVED
               ? on
               : arena_printf(item->arena, "swapoff %s && %s", name, on);
}

/* ---- volumes under test ---- */

static bool hangs(const struct residue_item *item)
{
    return strcmp(residue_member(item, "value"), "takes no writes") == 0;
}

static bool volume_works(const struct residue_item *item)
{
    return strcmp(residue_member(item, "value"), "answers") == 0;
}

static const char *volume_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "volume %s, %s", residue_member(item, "_volume"), item->key);
}

/* A dead one comes back only with a new mount; fstab has it, or whoever mounted it before. */
static const char *volume_remedy(const struct residue_item *item)
{
    const char *point = quote_shell(item->arena, item->key);

    return hangs(item) ? arena_printf(item->arena, "fsfreeze --unfreeze %s", point)
                       : arena_printf(item->arena, "umount %s && mount %s", point, point);
}

static const char *mapper_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "device-mapper device %s", item->key);
}

/* A resume makes an inactive table live, so that is replaced or dropped first. */
static const char *mapper_remedy(const struct residue_item *item)
{
    const char *name = quote_shell(item->arena, item->key);
    const char *linear = residue_member(item, "_linear"), *first = "";

    if (linear[0] != '\0')
        first = arena_printf(item->arena, "printf %s | dmsetup reload %s && ",
                             quote_shell(item->arena, linear), name);
    else if (json_flag(item->after, "_inactive", false))
        first = arena_printf(item->arena, "dmsetup clear %s && ", name);
    /* whether the file system is frozen too cannot be seen while its device is suspended */
    const char *point = residue_member(item, "_suspended_at"), *thaw = "";
    if (point[0] != '\0')
        thaw = arena_printf(item->arena, " && { fsfreeze --unfreeze %s || true; }",
                            quote_shell(item->arena, point));
    return arena_printf(item->arena, "%sdmsetup resume --nolockfs %s%s", first, name, thaw);
}

/* ---- control groups ---- */

static const char *group_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "cgroup %s", item->key);
}

/* The nearest group around it that is not ours, where what is inside came from. */
static const char *group_around(struct arena *arena, const char *group)
{
    char *path = arena_strdup(arena, group);
    char *slash = strrchr(path, '/');

    while (slash != NULL && slash != path && residue_named_ours(slash + 1)) {
        *slash = '\0';
        slash = strrchr(path, '/');
    }
    return path;
}

static const char *group_remedy(const struct residue_item *item)
{
    const char *group = quote_shell(item->arena, item->key);
    const char *around = quote_shell(item->arena, group_around(item->arena, item->key));

    if (!json_flag(item->after, "_inhabited", false))
        return arena_printf(item->arena, "rmdir %s", group);
    return arena_printf(item->arena,
                        "for pid in $(cat %s/cgroup.procs); do echo $pid >%s/cgroup.procs; done; "
                        "rmdir %s",
                        group, around, group);
}

static const char *frozen_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "frozen cgroup %s", item->key);
}

static const char *frozen_remedy(const struct residue_item *item)
{
    return arena_printf(item->arena, "echo %s >%s", residue_member(item, "_thawed"),
                        quote_shell(item->arena, residue_member(item, "_file")));
}

static bool frozen_ours(const struct residue_item *item)
{
    return strstr(item->key, "/ordeal-") != NULL && mount_ours(item);
}

static const char *limit_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "limit %s", item->key);
}

static const char *limit_remedy(const struct residue_item *item)
{
    return arena_printf(item->arena, "echo %s >%s",
                        quote_shell(item->arena, residue_old(item, "value")),
                        quote_shell(item->arena, item->key));
}

static const char *io_remedy(const struct residue_item *item)
{
    const char *file = residue_member(item, "file"), *value = residue_old(item, "value");
    size_t length = strlen(file);

    if (value[0] == '\0')
        value = length > 7 && strcmp(file + length - 7, "/io.max") == 0
                    ? "rbps=max wbps=max riops=max wiops=max"
                    : "0";
    const char *link = residue_disk_link(item->after != NULL ? item->after : item->before);
    if (link != NULL)
        return arena_printf(item->arena, "echo \"$(mountpoint -x %s)\" %s >%s",
                            quote_shell(item->arena, link), quote_shell(item->arena, value),
                            quote_shell(item->arena, file));
    const char *line = arena_printf(item->arena, "%s %s", residue_member(item, "device"), value);
    return arena_printf(item->arena, "echo %s >%s", quote_shell(item->arena, line),
                        quote_shell(item->arena, file));
}

/* ---- settings of the kernel ---- */

static const char *sysctl_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "sysctl %s", item->key);
}

/* Setting one of a pair clears the other, and a cleared one is put back by setting its partner. */
static const char *sysctl_partner(const struct residue_item *item)
{
    static const char *const pairs[][2] = {
        {"vm/dirty_bytes", "vm/dirty_ratio"},
        {"vm/dirty_background_bytes", "vm/dirty_background_ratio"},
        {"vm/overcommit_kbytes", "vm/overcommit_ratio"},
    };

    for (size_t i = 0; i < countof(pairs); i++)
        for (size_t j = 0; j < 2; j++)
            if (strcmp(item->key, pairs[i][j]) == 0)
                return pairs[i][1 - j];
    return NULL;
}

static const char *sysctl_remedy(const struct residue_item *item)
{
    const char *name = item->key, *value = json_string_value(item->before);
    const char *partner = sysctl_partner(item);
    const char *other = json_text(item->all_before, partner == NULL ? "" : partner, NULL);

    if (strcmp(value, "0") == 0 && other != NULL && strcmp(other, "0") != 0) {
        name = partner;
        value = other;
    }
    char *words = arena_printf(item->arena, "%s=%s", name, value);
    for (char *at = words; *at != '\0'; at++)
        if (*at == '\t')
            *at = ' ';
    return arena_printf(item->arena, "sysctl -w %s", quote_shell(item->arena, words));
}

/* ---- files, records ---- */

static bool holds_files_set_aside(const struct residue_item *item)
{
    return strstr(item->key, "/" SET_ASIDE_PREFIX) != NULL;
}

static const char *file_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "%s %s%s", residue_member(item, "kind"), item->key,
                        holds_files_set_aside(item) ? ", with files that Ordeal has set aside"
                                                    : "");
}

/* Such as a copy that was not finished: "main.ordeal-new". */
static bool file_alone(const struct residue_item *item)
{
    return strstr(item->key, ".ordeal-") != NULL || holds_files_set_aside(item);
}

static const char *file_remedy(const struct residue_item *item)
{
    if (holds_files_set_aside(item)) /* they may exist nowhere else */
        return NULL;
    return arena_printf(item->arena, "rm -r -- %s", quote_shell(item->arena, item->key));
}

static const char *record_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "fault %s (%s) not undone", residue_member(item, "fault"),
                        item->key);
}

/* ---- the table: thaw before the group goes, unmount before its device ---- */

const struct residue_class residue_host_classes[] = {
    {"open_records", RESIDUE_ADDED, false, NULL, always, always, record_what, NULL},
    {"processes", RESIDUE_ADDED, false, NULL, process_ours, process_alone, process_what,
     process_remedy},
    {"device_mapper", RESIDUE_CHANGED, false, NULL, NULL, NULL, mapper_what, mapper_remedy},
    {"mounts", RESIDUE_ANY, false, mount_natural, mount_ours, NULL, mount_what, mount_remedy},
    {"volumes", RESIDUE_CHANGED, false, volume_works, NULL, NULL, volume_what, volume_remedy},
    {"loops", RESIDUE_ADDED | RESIDUE_REMOVED, false, NULL, mount_ours, NULL, loop_what,
     loop_remedy},
    {"swaps", RESIDUE_ANY, false, NULL, mount_ours, NULL, swap_what, swap_remedy},
    {"frozen", RESIDUE_ADDED, false, NULL, frozen_ours, frozen_ours, frozen_what, frozen_remedy},
    {"cgroups", RESIDUE_ADDED, false, NULL, always, always, group_what, group_remedy},
    {"cgroup_limits", RESIDUE_CHANGED, false, NULL, NULL, NULL, limit_what, limit_remedy},
    {"cgroup_io", RESIDUE_ANY, false, NULL, NULL, NULL, limit_what, io_remedy},
    {"sysctls", RESIDUE_CHANGED, false, NULL, NULL, NULL, sysctl_what, sysctl_remedy},
    {"files", RESIDUE_ADDED, false, NULL, always, file_alone, file_what, file_remedy},
    {.name = NULL},
};
