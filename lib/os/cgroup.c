/* SPDX-License-Identifier: MIT */
#include "lib/os/cgroup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/os/cgroup_hierarchy.h"

enum { CPU_PERIOD_US = 100000 };

enum cgroup_version cgroup_version(void)
{
    return hierarchies_find().version;
}

/* Version 2: a group has the controllers that its parent passes down, the root all there are. */
static bool passed_down(const struct hierarchies *found, const char *path, const char *controller)
{
    const char *wanted = strcmp(controller, "blkio") == 0 ? "io" : controller;
    char text[1024], *rest = NULL;

    if (strcmp(controller, "freezer") == 0)
        return true;
    if (hierarchy_read(found->root[MEMORY], path, "cgroup.controllers", text, sizeof(text), NULL) !=
        STATUS_OK)
        return false;
    for (char *word = strtok_r(text, " \n", &rest); word; word = strtok_r(NULL, " \n", &rest))
        if (strcmp(word, wanted) == 0)
            return true;
    return false;
}

bool cgroup_has(const char *controller)
{
    struct hierarchies found = hierarchies_find();

    if (found.version == CGROUP_V1)
        return hierarchy_root(&found, controller)[0] != '\0';
    return found.version == CGROUP_V2 && passed_down(&found, ".", controller);
}

bool cgroup_has_in(const char *controller, const char *path)
{
    struct hierarchies found = hierarchies_find();

    return found.version == CGROUP_V2 ? passed_down(&found, path, controller)
                                      : cgroup_has(controller);
}

/* Version 2 passes a controller down only where the parent says so; what it lacks is left out. */
static void enable_controllers(const char *root, const char *parent)
{
    static const char *const wanted[] = {"+memory", "+cpu", "+io"};

    for (size_t i = 0; i < countof(wanted); i++)
        if (hierarchy_write(root, parent, "cgroup.subtree_control", wanted[i], NULL) != STATUS_OK)
            continue; /* cgroup_limit() says so when a limit is asked for */
}

static enum status create_in(const struct hierarchies *found, const char *root, const char *path,
                             struct error *err)
{
    char part[HIERARCHY_PATH], name[HIERARCHY_PATH * 2];
    size_t length = 0, whole = strlen(path);

    if (found->version == CGROUP_V2)
        enable_controllers(root, ".");
    while (length < whole) {
        length += strcspn(path + length + (path[length] == '/'), "/") + (path[length] == '/');
        snprintf(part, sizeof(part), "%.*s", (int) length, path);
        hierarchy_file(name, root, part, "");
        if (mkdir(name, 0755) < 0 && errno != EEXIST)
            return error_system(err, "could not create cgroup %s", name);
        if (found->version == CGROUP_V2 && length < whole)
            enable_controllers(root, part);
    }
    return STATUS_OK;
}

enum status cgroup_create(const char *path, struct error *err)
{
    struct hierarchies found;

    TRY(hierarchies_for(path, &found, err));
    for (int i = 0; i < HIERARCHIES; i++)
        if (found.root[i][0] != '\0')
            TRY(create_in(&found, found.root[i], path, err));
    return STATUS_OK;
}

static const char *amount(char text[32], int64_t value, const char *none)
{
    if (value > 0)
        snprintf(text, 32, "%" PRId64, value);
    else
        snprintf(text, 32, "%s", none);
    return text;
}

static enum status limit_memory_v1(const char *root, const char *path,
                                   const struct cgroup_limits *limits, struct error *err)
{
    static const char *const file = "memory.limit_in_bytes", *const swap_file =
                                                                 "memory.memsw.limit_in_bytes";
    char memory[32], both[32];

    amount(memory, limits->memory_bytes, "-1");
    amount(both, limits->memory_swap_bytes, "-1");
    /* The kernel wants limit <= memsw at every moment: so memsw goes to the top in between. */
    enum status swap = hierarchy_write(root, path, swap_file, "-1", err);
    if (swap != STATUS_OK && limits->memory_swap_bytes > 0) {
        error_hint(err, "Boot with swapaccount=1.");
        return swap;
    }
    TRY(hierarchy_write(root, path, file, memory, err));
    if (limits->memory_swap_bytes > 0)
        TRY(hierarchy_write(root, path, swap_file, both, err));
    return STATUS_OK;
}

static enum status limit_memory_v2(const char *root, const char *path,
                                   const struct cgroup_limits *limits, struct error *err)
{
    char memory[32], swap[32];
    int64_t swap_bytes = limits->memory_swap_bytes - limits->memory_bytes;
    bool limited = limits->memory_swap_bytes > 0;

    TRY(hierarchy_write(root, path, "memory.max", amount(memory, limits->memory_bytes, "max"),
                        err));
    snprintf(swap, sizeof(swap), "%" PRId64, swap_bytes > 0 ? swap_bytes : 0);
    enum status status =
        hierarchy_write(root, path, "memory.swap.max", limited ? swap : "max", err);
    return status != STATUS_OK && limited ? status : STATUS_OK;
}

static enum status limit_cpu(const struct hierarchies *found, const char *path, int64_t percent,
                             struct error *err)
{
    char quota[32], text[64];
    int64_t quota_us = percent * CPU_PERIOD_US / 100;

    if (found->version == CGROUP_V2) {
        snprintf(text, sizeof(text), "%s %d", amount(quota, quota_us, "max"), CPU_PERIOD_US);
        return hierarchy_write(found->root[MEMORY], path, "cpu.max", text, err);
    }
    snprintf(text, sizeof(text), "%d", CPU_PERIOD_US);
    TRY(hierarchy_write(found->root[CPU], path, "cpu.cfs_period_us", text, err));
    return hierarchy_write(found->root[CPU], path, "cpu.cfs_quota_us",
                           amount(quota, quota_us, "-1"), err);
}

enum status cgroup_limit(const char *path, const struct cgroup_limits *limits, struct error *err)
{
    struct hierarchies found;
    bool memory = limits->memory_bytes > 0 || limits->memory_swap_bytes > 0;

    TRY(hierarchies_for(path, &found, err));
    TRY(hierarchy_need("memory", memory, err));
    TRY(hierarchy_need("cpu", limits->cpu_percent > 0, err));
    if (cgroup_has("memory"))
        TRY(found.version == CGROUP_V1 ? limit_memory_v1(found.root[MEMORY], path, limits, err)
                                       : limit_memory_v2(found.root[MEMORY], path, limits, err));
    if (cgroup_has("cpu"))
        TRY(limit_cpu(&found, path, limits->cpu_percent, err));
    return STATUS_OK;
}

enum status cgroup_weight(const char *path, int64_t weight, struct error *err)
{
    struct hierarchies found;
    char text[32];

    TRY(hierarchies_for(path, &found, err));
    if (!cgroup_has("cpu"))
        return STATUS_OK;
    if (weight < 1 || weight > 10000)
        return error_set(err, STATUS_INVALID, "weight %" PRId64 " is not between 1 and 10000",
                         weight);
    bool first = found.version == CGROUP_V1;
    snprintf(text, sizeof(text), "%" PRId64, first ? weight * 1024 / 100 : weight);
    return hierarchy_write(first ? found.root[CPU] : found.root[MEMORY], path,
                           first ? "cpu.shares" : "cpu.weight", text, err);
}

/* A hybrid host's own groups need not be in the hierarchy that limits nothing. */
static bool is_made_without(const struct hierarchies *found, int hierarchy, const char *path)
{
    char name[HIERARCHY_PATH * 2];

    hierarchy_file(name, found->root[hierarchy], path, "");
    return hierarchy == UNIFIED && access(name, F_OK) != 0;
}

enum status cgroup_join(const char *path, pid_t pid, struct error *err)
{
    struct hierarchies found;
    char text[32];
    enum status status = hierarchies_for(path, &found, err);

    snprintf(text, sizeof(text), "%d", (int) pid);
    for (int i = 0; i < HIERARCHIES && status == STATUS_OK; i++)
        if (found.root[i][0] != '\0' && !is_made_without(&found, i, path))
            status = hierarchy_write(found.root[i], path, "cgroup.procs", text, err);
    return status;
}

/* The path in a line "6:freezer:/a/b" or "0::/a/b" when it is of that hierarchy. */
static const char *path_of_line(char *line, enum cgroup_version version, const char *controller)
{
    char *controllers = strchr(line, ':');
    char *path = controllers != NULL ? strchr(controllers + 1, ':') : NULL;

    if (path == NULL)
        return NULL;
    *path++ = '\0';
    path[strcspn(path, "\n")] = '\0';
    bool unified = version == CGROUP_V2 || strcmp(controller, "unified") == 0;
    bool counts = unified ? controllers[1] == '\0' : hierarchy_listed(controllers + 1, controller);
    return counts ? path + strspn(path, "/") : NULL;
}

enum status cgroup_of_in(struct arena *arena, const char *controller, pid_t pid,
                         const char **ret_path, struct error *err)
{
    char name[64], line[4096];
    enum cgroup_version version = cgroup_version();

    snprintf(name, sizeof(name), "/proc/%d/cgroup", (int) pid);
    OWNED_FILE FILE *file = fopen(name, "re");
    while (file != NULL && fgets(line, sizeof(line), file) != NULL) {
        const char *path = path_of_line(line, version, controller);

        if (path != NULL) {
            *ret_path = arena_strdup(arena, path);
            return STATUS_OK;
        }
    }
    if (file == NULL || ferror(file)) /* ESRCH: it has ended since its folder was found */
        return errno == ENOENT || errno == ESRCH
                   ? error_set(err, STATUS_NOT_FOUND, "process %d does not exist", (int) pid)
                   : error_system(err, "could not read %s", name);
    return error_set(err, STATUS_UNSUPPORTED, "process %d is not in a cgroup of controller \"%s\"",
                     (int) pid, controller);
}

enum status cgroup_of(struct arena *arena, pid_t pid, const char **ret_path, struct error *err)
{
    return cgroup_of_in(arena, "freezer", pid, ret_path, err);
}
