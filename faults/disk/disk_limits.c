/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_limits.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/common/group_unit.h"
#include "lib/base/arena.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

enum { DEVICE_SIZE = 32 };

/*
 * Version 1 has a file for each limit, "8:0 100", and one that counts what was done, "8:0 Read 91".
 * Version 2 has "8:0 rbps=max wbps=max riops=100 wiops=max", which takes some of them alone, and
 * "8:0 rbytes=372736 wbytes=0 rios=91 ...".
 */
static const struct {
    const char *file, *counts, *word; /* of version 1 */
    const char *key, *counted;        /* of version 2 */
} limits[DISK_LIMITS] = {
    [DISK_READS] = {"blkio.throttle.read_iops_device", "blkio.throttle.io_serviced", " Read ",
                    "riops=", " rios="},
    [DISK_WRITES] = {"blkio.throttle.write_iops_device", "blkio.throttle.io_serviced", " Write ",
                     "wiops=", " wios="},
    [DISK_READ_BYTES] = {"blkio.throttle.read_bps_device", "blkio.throttle.io_service_bytes",
                         " Read ", "rbps=", " rbytes="},
    [DISK_WRITE_BYTES] = {"blkio.throttle.write_bps_device", "blkio.throttle.io_service_bytes",
                          " Write ", "wbps=", " wbytes="},
};

static bool is_first(void)
{
    return cgroup_version() == CGROUP_V1;
}

void disk_limits_add_disk(const char *sysfs, const char *device, json_t *disks)
{
    char path[PATH_MAX], disk[DEVICE_SIZE], up[] = "/..";

    snprintf(path, sizeof path, "%s/dev/block/%s/partition", sysfs, device);
    if (access(path, F_OK) != 0)
        up[0] = '\0';
    /* through the link, so that ".." is the disk's own folder */
    snprintf(path, sizeof path, "%s/dev/block/%s%s/dev", sysfs, device, up);
    OWNED_FILE FILE *file = fopen(path, "re");
    if (file == NULL || fgets(disk, DEVICE_SIZE, file) == NULL)
        return;
    disk[strcspn(disk, "\n")] = '\0';
    json_object_set_new(disks, disk, json_true());
}

/* --- what the kernel says -------------------------------------------------------------------- */

/* All lines of a device in what a file says; "": it has none. */
static const char *lines_of(const char *text, const char *disk)
{
    size_t length = strlen(disk);

    while (strncmp(text, disk, length) != 0 || text[length] != ' ') {
        text = strchr(text, '\n');
        if (text == NULL)
            return "";
        text++;
    }
    return text;
}

/* What stands behind a word there, and before the next line of another disk; -1: nothing. */
static int64_t number_behind(const char *text, const char *disk, const char *word)
{
    size_t length = strlen(disk);

    for (const char *line = lines_of(text, disk); strncmp(line, disk, length) == 0;) {
        const char *end = line + strcspn(line, "\n"), *number = strstr(line, word);
        if (number != NULL && number < end)
            return strtoll(number + strlen(word), NULL, 10);
        line = *end == '\0' ? end : end + 1;
    }
    return -1;
}

static enum status count(struct arena *arena, const char *group, enum disk_limit limit,
                         const char *disk, int64_t *ret_done, struct error *err)
{
    const char *text = "";
    enum status status = group_settings_get(
        arena, "blkio", group, is_first() ? limits[limit].counts : "io.stat", &text, err);
    int64_t done =
        number_behind(text, disk, is_first() ? limits[limit].word : limits[limit].counted);

    *ret_done = done < 0 ? 0 : done;
    return status;
}

/* What the group may do now; 0: as much as it likes. */
static enum status read_limit(struct arena *arena, const char *group, enum disk_limit limit,
                              const char *disk, int64_t *ret_now, struct error *err)
{
    const char *text = "";
    enum status status = group_settings_get(arena, "blkio", group,
                                            is_first() ? limits[limit].file : "io.max", &text, err);
    int64_t now = number_behind(text, disk, is_first() ? " " : limits[limit].key);

    *ret_now = now < 0 ? 0 : now; /* "max" reads as 0 */
    return status;
}

/* --- the record ------------------------------------------------------------------------------ */

static const char *text_of(struct arena *arena, enum disk_limit limit, const char *disk,
                           int64_t per_second)
{
    if (is_first())
        return arena_printf(arena, "%s %" PRId64, disk, per_second);
    if (per_second == 0)
        return arena_printf(arena, "%s %smax", disk, limits[limit].key);
    return arena_printf(arena, "%s %s%" PRId64, disk, limits[limit].key, per_second);
}

static enum status add_setting(struct arena *arena, enum disk_limit limit, const char *disk,
                               int64_t per_second, struct disk_limits *record, struct error *err)
{
    struct disk_setting setting = {.limit = limit, .disk = arena_strdup(arena, disk)};
    int64_t now = 0;

    TRY(read_limit(arena, record->group, limit, disk, &now, err));
    TRY(count(arena, record->group, limit, disk, &setting.before, err));
    setting.per_second = now > 0 && now < per_second ? now : per_second;
    setting.line = (struct group_setting){.file = is_first() ? limits[limit].file : "io.max",
                                          .prior = text_of(arena, limit, disk, now),
                                          .value = text_of(arena, limit, disk, setting.per_second)};
    *LIST_ADD(arena, record->settings) = setting;
    return STATUS_OK;
}

enum status disk_limits_record(struct arena *arena, const char *group, const json_t *disks,
                               const int64_t per_second[DISK_LIMITS], struct disk_limits *record,
                               struct error *err)
{
    *record = (struct disk_limits){.controller = "blkio", .group = group};
    EACH_KEY (disk, (struct values){disks})
        for (enum disk_limit limit = 0; limit < DISK_LIMITS; limit++)
            if (per_second[limit] > 0)
                TRY(add_setting(arena, limit, disk, per_second[limit], record, err));
    record->since_ns = clock_boot_ns();
    return STATUS_OK;
}

/* The drop-in is named after the first disk. */
enum status disk_limits_apply(const struct disk_limits *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct group_settings cgroup = {.controller = record->controller, .group = record->group};

    for (size_t i = 0; i < record->settings.count; i++)
        *LIST_ADD(arena, cgroup.settings) = record->settings.items[i].line;
    TRY(group_unit_apply(&cgroup, record->settings.items[0].disk, err));
    return group_settings_write(&cgroup, err);
}

/* Adds one setting to `seen`, unless its cgroup is gone. */
static enum status observe_setting(const char *group, const struct disk_setting *setting,
                                   struct group_settings_seen *seen, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t now = 0;

    if (setting->limit < 0)
        return error_set(err, STATUS_INVALID, "record: unknown kind of limit");
    enum status status =
        read_limit(arena, group, (enum disk_limit) setting->limit, setting->disk, &now, err);
    if (status == STATUS_NOT_FOUND) {
        error_clear(err);
        return STATUS_OK;
    }
    seen->count++;
    seen->in_force += now == setting->per_second;
    return status;
}

enum status disk_limits_restore(const struct disk_limits *record, struct error *err)
{
    if (record->damaged || record->settings.count == 0)
        return STATUS_OK;
    for (size_t i = record->settings.count; i > 0; i--) {
        const struct disk_setting *setting = &record->settings.items[i - 1];
        struct group_settings_seen seen = {0};

        if (!setting->damaged)
            TRY(observe_setting(record->group, setting, &seen, err));
        if (seen.in_force == 0)
            continue;
        enum status status =
            cgroup_set("blkio", record->group, setting->line.file, setting->line.prior, err);
        KILL_POINT("inside-undo");
        if (status != STATUS_NOT_FOUND)
            TRY(status);
    }
    const char *disk = record->settings.items[0].disk;
    return disk[0] == '\0' ? STATUS_OK : group_unit_restore("blkio", record->group, disk, err);
}

/* --- what came of it ------------------------------------------------------------------------- */

enum status disk_limits_use(const struct disk_limits *record, enum disk_limit limit,
                            struct disk_use *ret_use, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct disk_use most = {.done = -1,
                            .elapsed_ms = (clock_boot_ns() - record->since_ns) / NS_PER_MS};

    EACH (setting, record->settings) {
        int64_t done = 0;

        if (setting->limit != limit)
            continue;
        TRY(count(arena, record->group, limit, setting->disk, &done, err));
        if (done - setting->before <= most.done)
            continue;
        most.done = done - setting->before;
        most.allowed = setting->per_second * most.elapsed_ms / 1000;
    }
    if (most.done < 0)
        most.done = 0;
    *ret_use = most;
    return STATUS_OK;
}

enum status disk_limits_observe(const struct disk_limits *record, struct group_settings_seen *seen,
                                struct error *err)
{
    EACH (setting, record->settings)
        TRY(observe_setting(record->group, setting, seen, err));
    return STATUS_OK;
}

bool disk_use_is_throttled(const struct disk_use *use)
{
    return use->done > 0 && 2 * use->done >= use->allowed;
}
