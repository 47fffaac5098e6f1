/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_limits.h"

#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/common/group_unit.h"
#include "lib/base/arena.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"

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

static enum status add_setting(const char *group, enum disk_limit limit, const char *disk,
                               int64_t per_second, json_t *settings, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t now = 0, done = 0;

    TRY(read_limit(arena, group, limit, disk, &now, err));
    TRY(count(arena, group, limit, disk, &done, err));
    if (now > 0 && now < per_second)
        per_second = now;
    json_array_append_new(settings,
                          json_pack("{s:s, s:s, s:s, s:i, s:s, s:I, s:I}", "file",
                                    is_first() ? limits[limit].file : "io.max", "prior",
                                    text_of(arena, limit, disk, now), "value",
                                    text_of(arena, limit, disk, per_second), "limit", (int) limit,
                                    "disk", disk, "per_second", (json_int_t) per_second, "before",
                                    (json_int_t) done));
    return STATUS_OK;
}

enum status disk_limits_record(const char *group, const json_t *disks,
                               const int64_t per_second[DISK_LIMITS], json_t **ret_json,
                               struct error *err)
{
    OWNED_JSON json_t *settings = json_array();
    const char *disk;
    json_t *flag;

    json_object_foreach((json_t *) (uintptr_t) disks, disk, flag)
    {
        for (enum disk_limit limit = 0; limit < DISK_LIMITS; limit++)
            if (per_second[limit] > 0)
                TRY(add_setting(group, limit, disk, per_second[limit], settings, err));
    }
    *ret_json = json_pack("{s:s, s:s, s:O, s:I}", "controller", "blkio", "group", group, "settings",
                          settings, "since_ns", (json_int_t) clock_boot_ns());
    return STATUS_OK;
}

enum status disk_limits_restore(const json_t *json, struct error *err)
{
    OWNED_JSON json_t *copy = json_deep_copy(json), *in_force = json_array();
    json_t *setting;
    size_t i;

    if (json_array_size(json_object_get(json, "settings")) == 0)
        return error_set(err, STATUS_INVALID, "record: no limits");
    json_array_foreach(json_object_get(json, "settings"), i, setting)
    {
        struct group_settings_seen seen = {0};
        json_object_set_new(copy, "settings", json_pack("[O]", setting));
        TRY(disk_limits_look(copy, &seen, err));
        if (seen.in_force > 0)
            json_array_append(in_force, setting);
    }
    json_object_set(copy, "settings", in_force);
    if (json_array_size(in_force) > 0)
        TRY(group_settings_restore(copy, err));
    /* the drop-in is named after the first disk of the whole record */
    return group_unit_restore(json, err);
}

/* --- what came of it ------------------------------------------------------------------------- */

enum status disk_limits_use(const json_t *json, enum disk_limit limit, struct disk_use *ret_use,
                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = json_text(json, "group", "");
    int64_t elapsed_ms = (clock_boot_ns() - json_number(json, "since_ns", 0)) / NS_PER_MS;
    struct disk_use most = {.done = -1, .elapsed_ms = elapsed_ms};
    enum status status = STATUS_OK;
    const json_t *setting;
    size_t i;

    json_array_foreach(json_object_get(json, "settings"), i, setting)
    {
        int64_t done = 0;
        if (json_number(setting, "limit", -1) != (int64_t) limit || status != STATUS_OK)
            continue;
        status = count(arena, group, limit, json_text(setting, "disk", ""), &done, err);
        done -= json_number(setting, "before", 0);
        if (done <= most.done)
            continue;
        most.done = done;
        most.allowed = json_number(setting, "per_second", 0) * elapsed_ms / 1000;
    }
    if (most.done < 0)
        most.done = 0;
    *ret_use = most;
    return status;
}

enum status disk_limits_look(const json_t *json, struct group_settings_seen *seen,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = STATUS_OK;
    const json_t *setting;
    size_t i;

    json_array_foreach(json_object_get(json, "settings"), i, setting)
    {
        int64_t now = 0;
        status = read_limit(arena, json_text(json, "group", ""),
                            (enum disk_limit) json_number(setting, "limit", 0),
                            json_text(setting, "disk", ""), &now, err);
        if (status != STATUS_OK)
            break;
        seen->count++;
        seen->in_force += now == json_number(setting, "per_second", 0);
    }
    if (status == STATUS_NOT_FOUND)
        error_clear(err);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status; /* that group took its limits along */
}

bool disk_use_is_throttled(const struct disk_use *use)
{
    return use->done > 0 && 2 * use->done >= use->allowed;
}
