/* SPDX-License-Identifier: MIT */
#include "faults/memory/pressure_gauge.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/arena.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/pg/pg_memory.h"

enum { TEXT_SIZE = 16 * 1024, KIB = 1024 };

/* --- texts ----------------------------------------------------------------------------------- */

static enum status read_text(int file, char text[TEXT_SIZE], struct error *err)
{
    ssize_t length = pread(file, text, TEXT_SIZE - 1, 0);

    if (length < 0)
        return error_system(err, "could not read a kernel counter");
    text[length] = '\0';
    return STATUS_OK;
}

/* The number behind a word that begins a line; false when no line begins so. */
static bool find_number(const char *text, const char *word, double *ret_value)
{
    size_t length = strlen(word);

    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, word, length) != 0 || (line[length] != ' ' && line[length] != ':'))
            continue;
        *ret_value = strtod(line + length + 1, NULL);
        return true;
    }
    return false;
}

/* --- where each of them is ------------------------------------------------------------------- */

/* Of a group: file and word on version 1, then on version 2. Of the host: one file, one word. */
struct place {
    const char *controller; /* NULL: of the host */
    const char *files[2], *words[2];
};

static const struct place places[] = {
    [MEASURE_SWAP_IN] = {"memory",
                         {"memory.stat", "memory.stat"},
                         {"total_workingset_refault_anon", "workingset_refault_anon"}},
    [MEASURE_USAGE] = {"memory", {"memory.stat", "memory.stat"}, {"total_cache", "file"}},
    [MEASURE_PSI_SOME] = {"unified", {"memory.pressure", "memory.pressure"}, {"some", "some"}},
    [MEASURE_PSI_FULL] = {"unified", {"memory.pressure", "memory.pressure"}, {"full", "full"}},
    [MEASURE_AVAILABLE] = {NULL, {"/proc/meminfo"}, {"MemAvailable"}},
    [MEASURE_HOST_SWAP_IN] = {NULL, {"/proc/vmstat"}, {"pswpin"}},
    [MEASURE_OOM_KILLS] = {"memory",
                           {"memory.oom_control", "memory.events.local"},
                           {"oom_kill", "oom_kill"}},
    [MEASURE_HOST_OOM_KILLS] = {NULL, {"/proc/vmstat"}, {"oom_kill"}},
};

static bool is_stall(enum pressure_measure measure)
{
    return measure == MEASURE_PSI_SOME || measure == MEASURE_PSI_FULL;
}

static int open_file(struct arena *arena, const struct place *place, const char *file,
                     const struct pressure_group *group)
{
    const char *path = file;

    if (place->controller != NULL)
        path = cgroup_file(
            arena, place->controller,
            strcmp(place->controller, "memory") == 0 ? group->memory : group->pressure, file);
    errno = ENOENT;
    return path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
}

static enum status not_counted(enum pressure_measure measure, const struct pressure_group *group,
                               struct error *err)
{
    bool stall = is_stall(measure);

    error_set(err, STATUS_UNSUPPORTED, "the kernel does not report the %s of cgroup %s",
              stall ? "memory pressure" : "swap and usage",
              stall ? group->pressure : group->memory);
    error_hint(err, "%s",
               stall ? "Boot with psi=1. With cgroup v1, also mount cgroup2 on "
                       "/sys/fs/cgroup/unified and put PostgreSQL in a cgroup there."
                     : "Use Linux 5.9 or later with the memory controller.");
    return STATUS_UNSUPPORTED;
}

enum status pressure_gauge_open(struct pressure_gauge *gauge, enum pressure_measure measure,
                                const struct pressure_group *group, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct place *place = &places[measure];
    size_t version = place->controller != NULL && cgroup_version() == CGROUP_V2;
    double ignored;

    *gauge = (struct pressure_gauge){.measure = measure,
                                     .word = place->words[version],
                                     .data_directory = group->data_directory,
                                     .files = {-1, -1}};
    if (measure == MEASURE_SWAPPED)
        return STATUS_OK;
    gauge->files[0] = open_file(arena, place, place->files[version], group);
    bool own_waiting = is_stall(measure) && group->fault != NULL;
    if (measure == MEASURE_USAGE)
        gauge->files[1] = open_file(
            arena, place, version == 0 ? "memory.usage_in_bytes" : "memory.current", group);
    else if (own_waiting)
        gauge->files[1] = open_file(arena, place, place->files[version],
                                    &(struct pressure_group){.pressure = group->fault});
    bool two = measure == MEASURE_USAGE || own_waiting;
    if (gauge->files[0] >= 0 && (!two || gauge->files[1] >= 0) &&
        pressure_gauge_read(gauge, &ignored, NULL) == STATUS_OK)
        return STATUS_OK;
    return not_counted(measure, group, err);
}

void pressure_gauge_close(struct pressure_gauge *gauge)
{
    for (size_t i = 0; i < 2; i++)
        if (gauge->files[i] >= 0)
            close(take_fd(&gauge->files[i]));
}

/* --- reading --------------------------------------------------------------------------------- */

/* "full avg10=0.00 avg60=0.00 avg300=0.00 total=12345": only the total is always fresh. */
static bool find_stall(const char *text, const char *word, double *ret_seconds)
{
    const char *line = strstr(text, word);
    const char *total = line == NULL ? NULL : strstr(line, "total=");

    if (total == NULL)
        return false;
    *ret_seconds = strtod(total + strlen("total="), NULL) / 1e6;
    return true;
}

/* All that is charged but the page cache; shared memory is counted as cache, and is none. */
static enum status subtract_cache(const struct pressure_gauge *gauge, const char *stat,
                                  double cache, double *ret_value, struct error *err)
{
    char text[TEXT_SIZE];
    double shared = 0;

    TRY(read_text(gauge->files[1], text, err));
    if (!find_number(stat, "total_shmem", &shared) && !find_number(stat, "shmem", &shared))
        return error_set(err, STATUS_UNSUPPORTED, "the kernel does not report shared memory");
    *ret_value = strtod(text, NULL) - cache + shared;
    return STATUS_OK;
}

/* "some" of the fault's group for both: whatever it waits for is its own affair. */
static enum status subtract_own(const struct pressure_gauge *gauge, double all, double *ret_value,
                                struct error *err)
{
    char text[TEXT_SIZE];
    double own = 0;

    TRY(read_text(gauge->files[1], text, err));
    if (!find_stall(text, "some", &own))
        return error_set(
            err, STATUS_UNSUPPORTED,
            "the kernel does not report the memory stall time of the fault's helper process");
    *ret_value = all - own;
    return STATUS_OK;
}

/* A server that is down has nothing in swap. */
static double server_swap(const char *data_directory)
{
    struct pg_swap swap;

    if (data_directory == NULL || !pg_swap_read(pg_postmaster(data_directory), &swap))
        return 0;
    return (double) (swap.private_kib + swap.shared_kib) * KIB;
}

enum status pressure_gauge_read(const struct pressure_gauge *gauge, double *ret_value,
                                struct error *err)
{
    char text[TEXT_SIZE];
    double value = 0;

    if (gauge->measure == MEASURE_SWAPPED) {
        *ret_value = server_swap(gauge->data_directory);
        return STATUS_OK;
    }
    TRY(read_text(gauge->files[0], text, err));
    bool stall = is_stall(gauge->measure);
    if (!(stall ? find_stall(text, gauge->word, &value) : find_number(text, gauge->word, &value)))
        return error_set(err, STATUS_UNSUPPORTED, "this kernel does not report %s", gauge->word);
    if (gauge->measure == MEASURE_USAGE)
        return subtract_cache(gauge, text, value, ret_value, err);
    if (stall && gauge->files[1] >= 0)
        return subtract_own(gauge, value, ret_value, err);
    if (gauge->measure == MEASURE_AVAILABLE)
        value *= -KIB;
    if (gauge->measure == MEASURE_SWAP_IN || gauge->measure == MEASURE_HOST_SWAP_IN)
        value *= (double) sysconf(_SC_PAGESIZE);
    *ret_value = value;
    return STATUS_OK;
}

enum status pressure_gauge_once(enum pressure_measure measure, const struct pressure_group *group,
                                double *ret_value, struct error *err)
{
    OWNED_GAUGE struct pressure_gauge gauge = {.files = {-1, -1}};

    TRY(pressure_gauge_open(&gauge, measure, group, err));
    return pressure_gauge_read(&gauge, ret_value, err);
}

/* --- limits ---------------------------------------------------------------------------------- */

/* Version 1 says no limit by a number that no memory reaches. */
static int64_t as_limit(double bytes)
{
    return bytes > 0x1p60 ? INT64_MAX : (int64_t) bytes;
}

/* INT64_MAX: none, as always of the root, which has no such file. */
static int64_t read_limit(struct arena *arena, const char *group, const char *file)
{
    const char *text = "max";

    if (cgroup_get(arena, "memory", group, file, &text, NULL) != STATUS_OK ||
        strcmp(text, "max") == 0)
        return INT64_MAX;
    return as_limit(strtod(text, NULL));
}

static const char *limit_file(void)
{
    return cgroup_version() == CGROUP_V1 ? "memory.limit_in_bytes" : "memory.max";
}

/* The kernel looks upwards by itself. */
static enum status limits_first(struct arena *arena, const char *group,
                                struct pressure_limits *limits, struct error *err)
{
    const char *text = "";
    double memory = 0, both = 0, swapped = 0;

    TRY(cgroup_get(arena, "memory", group, "memory.stat", &text, err));
    if (!find_number(text, "hierarchical_memory_limit", &memory))
        return error_set(err, STATUS_UNSUPPORTED, "cgroup %s does not report its limit", group);
    limits->memory_bytes = as_limit(memory);
    if (find_number(text, "hierarchical_memsw_limit", &both) && as_limit(both) != INT64_MAX &&
        find_number(text, "total_swap", &swapped))
        limits->swap_bytes = (int64_t) (both - memory - swapped);
    return STATUS_OK;
}

static void lower(int64_t bytes, int64_t *limit)
{
    if (bytes < *limit)
        *limit = bytes;
}

/* The least of the group and of all above it. */
static void limits_second(struct arena *arena, const char *group, struct pressure_limits *limits)
{
    char *path = arena_strdup(arena, group);

    for (char *end = path + strlen(path); end != NULL; end = strrchr(path, '/')) {
        *end = '\0';
        lower(read_limit(arena, path, "memory.max"), &limits->memory_bytes);
        int64_t swap = read_limit(arena, path, "memory.swap.max");
        if (swap != INT64_MAX)
            lower(swap - read_limit(arena, path, "memory.swap.current"), &limits->swap_bytes);
    }
}

static enum status find_free_swap(double *ret_bytes, struct error *err)
{
    OWNED_FD int file = open("/proc/meminfo", O_RDONLY | O_CLOEXEC);
    char text[TEXT_SIZE] = "";
    enum status status =
        file < 0 ? error_system(err, "could not open /proc/meminfo") : read_text(file, text, err);

    if (status == STATUS_OK && !find_number(text, "SwapFree", ret_bytes))
        return error_set(err, STATUS_UNSUPPORTED, "/proc/meminfo has no SwapFree");
    *ret_bytes *= KIB;
    return status;
}

/* At 0, a cgroup at its limit gets an OOM kill instead. Only version 1 has a value per cgroup. */
static bool swappiness_is_zero(struct arena *arena, const char *group)
{
    if (cgroup_version() == CGROUP_V1)
        return read_limit(arena, group, "memory.swappiness") == 0;
    OWNED_FD int file = open("/proc/sys/vm/swappiness", O_RDONLY | O_CLOEXEC);
    char text[TEXT_SIZE] = "";

    return file >= 0 && read_text(file, text, NULL) == STATUS_OK && text[0] == '0';
}

enum status pressure_limits_read(const struct pressure_group *group,
                                 struct pressure_limits *ret_limits, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pressure_limits limits = {.memory_bytes = INT64_MAX,
                                     .swap_bytes = INT64_MAX,
                                     .own_bytes = read_limit(arena, group->memory, limit_file())};
    double swap_free = 0;

    TRY(find_free_swap(&swap_free, err));
    if (cgroup_version() == CGROUP_V1)
        TRY(limits_first(arena, group->memory, &limits, err));
    else
        limits_second(arena, group->memory, &limits);
    if (swap_free < (double) limits.swap_bytes)
        limits.swap_bytes = (int64_t) swap_free;
    if (limits.swap_bytes < 0 || swappiness_is_zero(arena, group->memory))
        limits.swap_bytes = 0;
    *ret_limits = limits;
    return STATUS_OK;
}

enum status pressure_room_above(const struct pressure_group *group, int64_t *ret_bytes,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *path = arena_strdup(arena, group->memory);
    double used = 0; /* of the host: what is available, negative */
    enum status status = pressure_gauge_once(MEASURE_AVAILABLE, group, &used, err);

    *ret_bytes = (int64_t) -used;
    for (char *end = strrchr(path, '/'); end != NULL && status == STATUS_OK;
         end = strrchr(path, '/')) {
        *end = '\0';
        int64_t limit = read_limit(arena, path, limit_file());
        if (limit == INT64_MAX)
            continue;
        status = pressure_gauge_once(MEASURE_USAGE, &(struct pressure_group){.memory = path}, &used,
                                     err);
        lower(limit - (int64_t) used, ret_bytes);
    }
    return status;
}
