/* SPDX-License-Identifier: MIT */
#include "lib/os/cgroup_values.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/os/cgroup_hierarchy.h"

enum { TEXT_SIZE = 16 * 1024, NS_PER_US = 1000 };

/* A limit of version 1 that is none: the greatest number of whole pages. */
static const int64_t no_limit_v1 = INT64_MAX / 65536 * 65536;

/* --- whole files ----------------------------------------------------------------------------- */

const char *cgroup_file(struct arena *arena, const char *controller, const char *path,
                        const char *file)
{
    struct hierarchies found;

    if (hierarchies_for(path, &found, NULL) != STATUS_OK ||
        hierarchy_root(&found, controller)[0] == '\0')
        return NULL;
    return arena_printf(arena, "%s/%s/%s", hierarchy_root(&found, controller), path, file);
}

/* Version 2 has one hierarchy; there the file is missing when the controller is. */
static enum status begin_in(const char *controller, const char *path, struct hierarchies *ret_found,
                            struct error *err)
{
    TRY(hierarchies_for(path, ret_found, err));
    if (ret_found->version == CGROUP_V1)
        TRY(hierarchy_need(controller, true, err));
    return STATUS_OK;
}

enum status cgroup_get(struct arena *arena, const char *controller, const char *path,
                       const char *file, const char **ret_text, struct error *err)
{
    struct hierarchies found;
    struct error cause = {0};
    char *text = arena_alloc(arena, TEXT_SIZE);

    TRY(begin_in(controller, path, &found, err));
    enum status status =
        hierarchy_read(hierarchy_root(&found, controller), path, file, text, TEXT_SIZE, &cause);
    if (status != STATUS_OK && (cause.errnum == ENOENT || cause.errnum == ENODEV))
        return error_set(err, STATUS_NOT_FOUND, "cgroup %s has no %s", path, file);
    if (status != STATUS_OK)
        return error_set(err, status, "%s", cause.message);
    size_t length = strlen(text);
    if (length > 0 && text[length - 1] == '\n')
        text[length - 1] = '\0';
    *ret_text = text;
    return STATUS_OK;
}

enum status cgroup_set(const char *controller, const char *path, const char *file, const char *text,
                       struct error *err)
{
    struct hierarchies found;
    struct error cause = {0};

    TRY(begin_in(controller, path, &found, err));
    enum status status =
        hierarchy_write(hierarchy_root(&found, controller), path, file, text, &cause);
    if (status != STATUS_OK && cause.errnum == ENOENT)
        return error_set(err, STATUS_NOT_FOUND, "cgroup %s has no %s", path, file);
    if (status != STATUS_OK && err != NULL)
        *err = cause;
    return status;
}

/* --- numbers --------------------------------------------------------------------------------- */

/* "" when there is no such file. */
static const char *text_of(struct arena *arena, const char *controller, const char *path,
                           const char *file)
{
    const char *text = "";

    return cgroup_get(arena, controller, path, file, &text, NULL) == STATUS_OK ? text : "";
}

/* "max" is no limit; -1: no number. */
static int64_t number_from(const char *text)
{
    return strncmp(text, "max", 3) == 0      ? INT64_MAX
           : strspn(text, "0123456789") == 0 ? -1
                                             : strtoll(text, NULL, 10);
}

/* The number in the line "KEY NUMBER"; -1 when there is none. */
static int64_t number_after(const char *text, const char *key)
{
    size_t length = strlen(key);

    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, key, length) == 0 && line[length] == ' ')
            return number_from(line + length + 1);
    }
    return -1;
}

static int64_t sum_of(struct arena *arena, const char *stat, const char *prefix, const char *one,
                      const char *other)
{
    return number_after(stat, arena_printf(arena, "%s%s", prefix, one)) +
           number_after(stat, arena_printf(arena, "%s%s", prefix, other));
}

/* memory.stat can lag behind the usage, and may still count pages that have been dropped. */
static int64_t droppable(struct arena *arena, const char *stat, const char *prefix, int64_t usage,
                         int64_t unwritten)
{
    int64_t clean = sum_of(arena, stat, prefix, "active_file", "inactive_file") - unwritten;
    int64_t rest = usage - sum_of(arena, stat, prefix, "active_anon", "inactive_anon");

    return MAX(MIN(clean, rest), 0);
}

static void memory_v1(struct arena *arena, const char *path, struct cgroup_memory *memory)
{
    const char *stat = text_of(arena, "memory", path, "memory.stat");
    int64_t both = number_from(text_of(arena, "memory", path, "memory.memsw.usage_in_bytes"));
    int64_t usage = number_from(text_of(arena, "memory", path, "memory.usage_in_bytes"));
    int64_t limit = number_from(text_of(arena, "memory", path, "memory.limit_in_bytes"));

    *memory = (struct cgroup_memory){
        .usage_bytes = usage,
        .limit_bytes = limit >= no_limit_v1 ? INT64_MAX : limit,
        /* two reads: a page may move between them */
        .swap_bytes = both < 0       ? -1
                      : both < usage ? 0
                                     : both - usage,
        .droppable_bytes = droppable(arena, stat, "total_", usage,
                                     sum_of(arena, stat, "total_", "dirty", "writeback")),
        .at_limit = number_from(text_of(arena, "memory", path, "memory.failcnt")),
        .at_high = -1,
        .oom_kills = number_after(text_of(arena, "memory", path, "memory.oom_control"), "oom_kill"),
    };
}

static void memory_v2(struct arena *arena, const char *path, struct cgroup_memory *memory)
{
    const char *stat = text_of(arena, "memory", path, "memory.stat");
    const char *events = text_of(arena, "memory", path, "memory.events");
    const char *own_events = text_of(arena, "memory", path, "memory.events.local");
    int64_t usage = number_from(text_of(arena, "memory", path, "memory.current"));

    *memory = (struct cgroup_memory){
        .usage_bytes = usage,
        .limit_bytes = number_from(text_of(arena, "memory", path, "memory.max")),
        .swap_bytes = number_from(text_of(arena, "memory", path, "memory.swap.current")),
        .droppable_bytes =
            droppable(arena, stat, "", usage, sum_of(arena, stat, "file_", "dirty", "writeback")),
        .at_limit = number_after(events, "max"),
        .at_high = number_after(events, "high"),
        /* before Linux 5.2 there is only the count with everything below */
        .oom_kills = number_after(own_events[0] != '\0' ? own_events : events, "oom_kill"),
    };
}

enum status cgroup_memory(const char *path, struct cgroup_memory *ret_memory, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct cgroup_memory memory = {0};

    TRY(hierarchy_need("memory", true, err));
    (cgroup_version() == CGROUP_V1 ? memory_v1 : memory_v2)(arena, path, &memory);
    if (memory.usage_bytes < 0)
        return error_set(err, STATUS_NOT_FOUND, "memory cgroup %s does not exist", path);
    *ret_memory = memory;
    return STATUS_OK;
}

enum status cgroup_cpu(const char *path, struct cgroup_cpu *ret_cpu, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    TRY(hierarchy_need("cpu", true, err));
    const char *stat = text_of(arena, "cpu", path, "cpu.stat");
    int64_t throttled_ns = number_after(stat, "throttled_time"); /* version 1 */
    struct cgroup_cpu cpu = {
        .periods = number_after(stat, "nr_periods"),
        .throttled = number_after(stat, "nr_throttled"),
        .throttled_us =
            throttled_ns >= 0 ? throttled_ns / NS_PER_US : number_after(stat, "throttled_usec"),
    };
    if (cpu.periods < 0)
        return error_set(err, STATUS_NOT_FOUND, "there is no cgroup %s with a CPU quota", path);
    *ret_cpu = cpu;
    return STATUS_OK;
}

/* "some avg10=0.00 avg60=0.00 avg300=0.00 total=12345" and the same for full. */
static int64_t total_of(const char *text, const char *word)
{
    const char *line = strstr(text, word);
    const char *total = line == NULL ? NULL : strstr(line, "total=");

    return total == NULL ? 0 : strtoll(total + strlen("total="), NULL, 10);
}

enum status cgroup_pressure(const char *path, const char *resource,
                            struct cgroup_pressure *ret_pressure, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = "";
    struct error cause = {0};
    enum status status = cgroup_get(arena, "unified", path,
                                    arena_printf(arena, "%s.pressure", resource), &text, &cause);

    if (status != STATUS_OK) {
        error_set(err, STATUS_UNSUPPORTED, "the kernel does not report the %s pressure of %s: %s",
                  resource, path, cause.message);
        error_hint(err, "Enable PSI (boot with psi=1). With cgroup v1, the cgroup must also exist "
                        "in the unified hierarchy.");
        return STATUS_UNSUPPORTED;
    }
    *ret_pressure = (struct cgroup_pressure){.some_us = total_of(text, "some"),
                                             .full_us = total_of(text, "full")};
    return STATUS_OK;
}
