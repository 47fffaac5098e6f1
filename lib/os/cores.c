/* SPDX-License-Identifier: MIT */
#include "lib/os/cores.h"

#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

/* Not positive without a quota. Version 2 has "QUOTA PERIOD" in one file. */
static double quota_cores(struct arena *arena, const char *group)
{
    const char *quota = "", *period = NULL;

    if (cgroup_get(arena, "cpu", group, "cpu.max", &quota, NULL) == STATUS_OK)
        period = strchr(quota, ' ');
    else if (cgroup_get(arena, "cpu", group, "cpu.cfs_quota_us", &quota, NULL) != STATUS_OK ||
             cgroup_get(arena, "cpu", group, "cpu.cfs_period_us", &period, NULL) != STATUS_OK)
        return 0;
    return period != NULL ? strtod(quota, NULL) / strtod(period, NULL) : 0;
}

double cores_usable_by(pid_t pid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    double limit = (double) sysconf(_SC_NPROCESSORS_ONLN);
    const char *group;
    cpu_set_t allowed;

    if (sched_getaffinity(pid, sizeof allowed, &allowed) == 0)
        limit = CPU_COUNT(&allowed);
    if (cgroup_of_in(arena, "cpu", pid, &group, NULL) != STATUS_OK)
        return limit;
    char *path = arena_strdup(arena, group);
    for (char *end = path + strlen(path); end != NULL; end = strrchr(path, '/')) {
        *end = '\0';
        double cores = quota_cores(arena, path);
        if (cores > 0 && cores < limit)
            limit = cores;
    }
    return limit;
}
