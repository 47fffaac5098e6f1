/* SPDX-License-Identifier: MIT */
#include "lib/os/unit.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/path.h"
#include "lib/os/cgroup.h"
#include "lib/os/process.h"

enum { CGROUPS_SIZE = 8192, SYSTEMCTL_MS = 30000 };

bool unit_manager_runs(const char *root)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/run/systemd/system", root);
    return access(path, F_OK) == 0;
}

/* The cgroup that systemd tracks the process in: its own hierarchy, or the unified one. */
static char *systemd_cgroup(struct arena *arena, const char *root, pid_t pid)
{
    char text[CGROUPS_SIZE] = "\n";

    file_read_text(arena_printf(arena, "%s/proc/%d/cgroup", root, pid), text + 1, sizeof text - 1);
    const char *line = strstr(text, ":name=systemd:");
    /* a container also shows the hierarchy of its host's systemd, in which it is the root */
    line = line != NULL && strstr(text, ":name=systemd:/\n") == NULL ? line : strstr(text, "\n0::");
    const char *path = line != NULL ? strchr(line, '/') : NULL;
    return arena_strndup(arena, path != NULL ? path : "", path != NULL ? strcspn(path, "\n") : 0);
}

static bool has_type(const char *name, const char *type)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && strcmp(dot + 1, type) == 0;
}

/* A unit may have cgroups below its own. */
const char *unit_name_of(struct arena *arena, const char *root, pid_t pid)
{
    char *cgroup = systemd_cgroup(arena, root, pid);

    for (char *slash; unit_manager_runs(root) && (slash = strrchr(cgroup, '/')) != NULL;
         *slash = '\0')
        if (has_type(slash, "service") || has_type(slash, "scope"))
            return slash + 1;
    return "";
}

/* A unit below another one belongs to a user's own manager, or to a container. */
const char *unit_name_of_group(const char *group)
{
    return cgroup_version() == CGROUP_V2 && unit_manager_runs("") &&
                   (has_type(group, "service") || has_type(group, "scope")) &&
                   strstr(group, ".service/") == NULL && strstr(group, ".scope/") == NULL
               ? path_base(group)
               : NULL;
}

static enum status systemctl(const char *const *argv, struct process_result *ret_result,
                             struct error *err)
{
    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = SYSTEMCTL_MS}, ret_result,
                       err);
}

static const char *property(struct arena *arena, const char *lines, const char *name)
{
    const char *start = arena_printf(arena, "\n%s=", name), *value = strstr(lines, start);

    if (value == NULL)
        return "";
    value += strlen(start);
    return arena_strndup(arena, value, strcspn(value, "\n"));
}

enum status unit_show(struct arena *arena, const char *name, struct unit *ret_unit,
                      struct error *err)
{
    OWNED_RESULT struct process_result result = {0};

    TRY(systemctl((const char *const[]){"systemctl", "show", "--", name, NULL}, &result, err));
    const char *lines = arena_printf(arena, "\n%s", buffer_text(&result.output));
    *ret_unit = (struct unit){
        .name = name,
        .control_group = property(arena, lines, "ControlGroup"),
        .drop_in_paths = property(arena, lines, "DropInPaths"),
        .active_state = property(arena, lines, "ActiveState"),
        .result = property(arena, lines, "Result"),
        .job = property(arena, lines, "Job"),
        .unit_file_state = property(arena, lines, "UnitFileState"),
        .restart = property(arena, lines, "Restart"),
        .oom_policy = property(arena, lines, "OOMPolicy"),
        .kill_mode = property(arena, lines, "KillMode"),
        .managed_oom_swap = property(arena, lines, "ManagedOOMSwap"),
        .managed_oom_memory_pressure = property(arena, lines, "ManagedOOMMemoryPressure"),
        .start_limit_burst = property(arena, lines, "StartLimitBurst"),
        .start_limit_interval = property(arena, lines, "StartLimitIntervalUSec"),
        .main_pid = (pid_t) strtol(property(arena, lines, "MainPID"), NULL, 10),
    };
    return STATUS_OK;
}

enum status unit_of(struct arena *arena, pid_t pid, struct unit *ret_unit, struct error *err)
{
    const char *name = unit_name_of(arena, "", pid);

    if (has_type(name, "service") && strcmp(name, unit_name_of(arena, "", getpid())) != 0) {
        TRY(unit_show(arena, name, ret_unit, err));
        if (ret_unit->control_group[0] != '\0' &&
            path_is_within(systemd_cgroup(arena, "", pid), ret_unit->control_group))
            return STATUS_OK;
    }
    error_set(err, STATUS_NOT_FOUND, "process %d has no systemd service", (int) pid);
    return STATUS_NOT_FOUND;
}

const char *unit_watched_by_oomd(struct arena *arena, pid_t pid)
{
    if (!unit_surely_runs("systemd-oomd.service"))
        return NULL;
    for (char *rest = systemd_cgroup(arena, "", pid), *name; (name = strsep(&rest, "/")) != NULL;) {
        struct unit unit;

        if (unit_show(arena, name[0] != '\0' ? name : "-.slice", &unit, NULL) == STATUS_OK &&
            (strcmp(unit.managed_oom_swap, "kill") == 0 ||
             strcmp(unit.managed_oom_memory_pressure, "kill") == 0))
            return unit.name;
    }
    return NULL;
}

/* systemd keeps this link, for journald, until the unit is inactive or has failed. */
bool unit_surely_runs(const char *name)
{
    char path[PATH_MAX];
    struct stat link;

    snprintf(path, sizeof path, "/run/systemd/units/invocation:%s", name);
    return lstat(path, &link) == 0;
}

/* A service that waits for its RestartSec= is activating. */
bool unit_stays_down(const struct unit *unit)
{
    return unit->job[0] == '\0' && (strcmp(unit->active_state, "inactive") == 0 ||
                                    strcmp(unit->active_state, "failed") == 0);
}

/* The table under Restart= in systemd.service(5). */
bool unit_restarts(const struct unit *unit, enum unit_end end)
{
    const char *restart = unit->restart;

    if (strcmp(restart, "always") == 0)
        return true;
    if (end == UNIT_EXITS)
        return strcmp(restart, "on-success") == 0;
    return strcmp(restart, "on-failure") == 0 || strcmp(restart, "on-abnormal") == 0 ||
           (end == UNIT_KILLED && strcmp(restart, "on-abort") == 0);
}

/* reset-failed fails for a unit that is not loaded, which needs none. */
enum status unit_start(const char *name, struct error *err)
{
    (void) !systemctl((const char *const[]){"systemctl", "reset-failed", "--", name, NULL}, NULL,
                      NULL);
    return systemctl((const char *const[]){"systemctl", "start", "--no-block", "--", name, NULL},
                     NULL, err);
}

enum status unit_reload_manager(struct error *err)
{
    return systemctl((const char *const[]){"systemctl", "daemon-reload", NULL}, NULL, err);
}
