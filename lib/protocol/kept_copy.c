/* SPDX-License-Identifier: MIT */
#include "lib/protocol/kept_copy.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "lib/base/file.h"

enum { MIB = 1024 * 1024, MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR };

bool directory_is_blocked(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && info.st_mode == (S_IFDIR | BLOCKED_MODE);
}

bool kept_copy_is_at(const char *path)
{
    size_t length = strlen(path), suffix = strlen(KEPT_COPY_SUFFIX);
    char version[PATH_MAX];
    struct stat info;

    if (length <= suffix || strcmp(path + length - suffix, KEPT_COPY_SUFFIX) != 0)
        return false;
    snprintf(version, sizeof version, "%s/PG_VERSION", path);
    return lstat(version, &info) == 0 ? info.st_size > 0 : !file_is_absent(version);
}

static const char *age_text(struct arena *arena, int64_t age_s)
{
    if (age_s >= 2 * DAY)
        return arena_printf(arena, "%" PRId64 " days", age_s / DAY);
    if (age_s >= 2 * HOUR)
        return arena_printf(arena, "%" PRId64 " hours", age_s / HOUR);
    return age_s >= 2 * MINUTE ? arena_printf(arena, "%" PRId64 " min", age_s / MINUTE)
                               : arena_printf(arena, "%" PRId64 " s", age_s);
}

const char *kept_copy_text(struct arena *arena, const struct server_copy *copy)
{
    const char *text =
        arena_printf(arena, "a copy of the data from before an erase is in %s", copy->path);
    time_t stopped = time(NULL) - copy->age_s.value;
    char when[32];
    struct tm parts;

    if (!copy->bytes.known || !copy->age_s.known || gmtime_r(&stopped, &parts) == NULL)
        return text;
    strftime(when, sizeof when, "%F %R", &parts);
    return arena_printf(arena, "%s (%" PRId64 " MiB, %s old, from %s UTC)", text,
                        copy->bytes.value / MIB, age_text(arena, copy->age_s.value), when);
}
