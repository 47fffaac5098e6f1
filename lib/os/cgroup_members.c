/* SPDX-License-Identifier: MIT */
/* The processes in control groups: frozen, moved, killed; and groups without any, removed. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/kernel/proc.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_hierarchy.h"

enum { POLL_MS = 2 };

/* The hierarchy in which processes are frozen and counted. */
static const char *main_root(const struct hierarchies *found)
{
    if (found->version == CGROUP_V2)
        return found->root[MEMORY];
    for (int i = 0; i < HIERARCHIES; i++) {
        int order[HIERARCHIES] = {FREEZER, MEMORY, CPU, BLKIO};

        if (found->root[order[i]][0] != '\0')
            return found->root[order[i]];
    }
    return "";
}

static enum status set_frozen(const struct hierarchies *found, const char *path, bool frozen,
                              struct error *err)
{
    if (found->version == CGROUP_V2)
        return hierarchy_write(found->root[MEMORY], path, "cgroup.freeze", frozen ? "1" : "0", err);
    return hierarchy_write(found->root[FREEZER], path, "freezer.state",
                           frozen ? "FROZEN" : "THAWED", err);
}

enum status cgroup_frozen(const char *path, bool *ret_frozen, struct error *err)
{
    struct hierarchies found;
    char text[256];

    TRY(hierarchies_for(path, &found, err));
    TRY(hierarchy_need("freezer", true, err));
    TRY(found.version == CGROUP_V2
            ? hierarchy_read(found.root[MEMORY], path, "cgroup.events", text, sizeof(text), err)
            : hierarchy_read(found.root[FREEZER], path, "freezer.state", text, sizeof(text), err));
    *ret_frozen = found.version == CGROUP_V2 ? strstr(text, "frozen 1") != NULL
                                             : strncmp(text, "FROZEN", 6) == 0;
    return STATUS_OK;
}

enum status cgroup_freeze(const char *path, bool frozen, int64_t deadline_ns, struct error *err)
{
    struct hierarchies found;
    bool now = !frozen;

    TRY(hierarchies_for(path, &found, err));
    TRY(hierarchy_need("freezer", true, err));
    TRY(set_frozen(&found, path, frozen, err));
    for (;;) {
        TRY(cgroup_frozen(path, &now, err));
        if (now == frozen)
            return STATUS_OK;
        if (!wait_more(deadline_ns, POLL_MS))
            return error_set(err, STATUS_TIMEOUT, "cgroup %s is still %s", path,
                             now ? "frozen" : "not completely frozen");
    }
}

/* --- one hierarchy --------------------------------------------------------------------------- */

/* "" is the root. */
static enum status begin_in(const char *controller, const char *path, struct hierarchies *ret_found,
                            struct error *err)
{
    TRY(hierarchies_for(path[0] == '\0' ? "." : path, ret_found, err));
    if (ret_found->version == CGROUP_V1)
        TRY(hierarchy_need(controller, true, err));
    return STATUS_OK;
}

enum status cgroup_writable_in(const char *controller, const char *path, struct error *err)
{
    struct hierarchies found;
    char name[HIERARCHY_PATH * 2];

    TRY(begin_in(controller, path, &found, err));
    hierarchy_file(name, hierarchy_root(&found, controller), path, "");
    if (access(name, W_OK) == 0)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "cgroup %s is not writable: %s", name, strerror(errno));
    error_hint(err, "Mount the whole cgroup hierarchy read-write where the agent runs.");
    return STATUS_UNSUPPORTED;
}

enum status cgroup_create_in(const char *controller, const char *path, struct error *err)
{
    struct hierarchies found;
    char name[HIERARCHY_PATH * 2];

    TRY(begin_in(controller, path, &found, err));
    hierarchy_file(name, hierarchy_root(&found, controller), path, "");
    if (mkdir(name, 0755) < 0 && errno != EEXIST)
        return error_system(err, "could not create cgroup %s", name);
    return STATUS_OK;
}

enum status cgroup_join_in(const char *controller, const char *path, pid_t pid, struct error *err)
{
    struct hierarchies found;
    char text[32];

    TRY(begin_in(controller, path, &found, err));
    snprintf(text, sizeof(text), "%d", (int) pid);
    return hierarchy_write(hierarchy_root(&found, controller), path, "cgroup.procs", text, err);
}

/* The kernel names the groups of a process even if their hierarchies are not mounted. */
static bool has_process(const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_DIR DIR *proc = proc_open();
    const char *ending = arena_printf(arena, ":/%s\n", path);
    char text[16 * HIERARCHY_PATH];

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (proc_read(pid, "cgroup", text, sizeof text) > 0 && strstr(text, ending) != NULL)
            return true;
    return proc == NULL;
}

enum status cgroup_members_in(struct arena *arena, const char *controller, const char *path,
                              pid_t **ret_pids, size_t *ret_count, struct error *err)
{
    struct hierarchies found;
    char name[HIERARCHY_PATH * 2];
    pid_t *pids = NULL;
    size_t count = 0;
    int pid = 0;
    enum status status = begin_in(controller, path, &found, err);

    if (status == STATUS_UNSUPPORTED && !has_process(path))
        return error_set(err, STATUS_NOT_FOUND, "no process is in cgroup %s", path);
    TRY(status);
    hierarchy_file(name, hierarchy_root(&found, controller), path, "cgroup.procs");
    OWNED_FILE FILE *members = fopen(name, "re");
    if (members == NULL && errno == ENOENT)
        return error_set(err, STATUS_NOT_FOUND, "cgroup %s does not exist", name);
    if (members == NULL)
        return error_system(err, "could not open %s", name);
    while (fscanf(members, "%d", &pid) == 1)
        pids = arena_append(arena, pids, count++, sizeof pid, &pid);
    *ret_pids = pids;
    *ret_count = count;
    return STATUS_OK;
}

/* --- killing and removing -------------------------------------------------------------------- */

/* Calls `each` for a group and all below it, the deepest first; a group that is gone is fine. */
static enum status walk(const char *root, const char *path,
                        enum status (*each)(const char *root, const char *path, void *argument,
                                            struct error *err),
                        void *argument, struct error *err)
{
    char name[HIERARCHY_PATH * 2];

    hierarchy_file(name, root, path, "");
    OWNED_DIR DIR *folder = opendir(name);
    if (folder == NULL)
        return errno == ENOENT ? STATUS_OK : error_system(err, "could not open %s", name);
    for (struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        char below[HIERARCHY_PATH];

        if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
            continue;
        if (snprintf(below, sizeof(below), "%s/%s", path, entry->d_name) >= (int) sizeof(below))
            return error_set(err, STATUS_INVALID, "the name of a cgroup below %s is too long",
                             path);
        TRY(walk(root, below, each, argument, err));
    }
    return each(root, path, argument, err);
}

struct killing {
    const struct hierarchies *found;
    size_t alive, foreign;
};

/* Kill one process through a pidfd, and only while it still is in the group. */
static void kill_member(const char *path, pid_t pid)
{
    OWNED_FD int fd = (int) syscall(SYS_pidfd_open, pid, 0);
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;

    if (fd >= 0 && cgroup_of(arena, pid, &group, NULL) == STATUS_OK && group != NULL &&
        strcmp(group, path) == 0)
        syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
}

static enum status kill_members(const char *root, const char *path, void *argument, struct error *)
{
    struct killing *killing = argument;
    char name[HIERARCHY_PATH * 2];
    int pid = 0;

    hierarchy_file(name, root, path, "cgroup.procs");
    OWNED_FILE FILE *members = fopen(name, "re");
    while (members != NULL && fscanf(members, "%d", &pid) == 1) {
        killing->alive++;
        if (pid == 0)
            killing->foreign++;
        else
            kill_member(path, pid);
    }
    /* A frozen process takes its SIGKILL only when thawed. */
    bool can_freeze =
        killing->found->version == CGROUP_V2 || killing->found->root[FREEZER][0] != '\0';
    if (can_freeze && set_frozen(killing->found, path, false, NULL) != STATUS_OK)
        return STATUS_OK; /* gone meanwhile */
    return STATUS_OK;
}

enum status cgroup_kill(const char *path, int64_t deadline_ns, struct error *err)
{
    struct hierarchies found;

    TRY(hierarchies_for(path, &found, err));
    for (;;) {
        struct killing killing = {.found = &found};

        TRY(walk(main_root(&found), path, kill_members, &killing, err));
        if (killing.alive == 0)
            return STATUS_OK;
        if (killing.foreign == killing.alive)
            return error_set(err, STATUS_REFUSED,
                             "cgroup %s contains only processes of another PID namespace", path);
        if (!wait_more(deadline_ns, POLL_MS))
            return error_set(err, STATUS_TIMEOUT, "%zu processes are left in cgroup %s",
                             killing.alive, path);
    }
}

static enum status remove_one(const char *root, const char *path, void *argument, struct error *err)
{
    const int64_t *deadline_ns = argument;
    char name[HIERARCHY_PATH * 2];

    hierarchy_file(name, root, path, "");
    /* EBUSY: the last processes are exiting still. */
    while (rmdir(name) < 0 && errno != ENOENT)
        if (errno != EBUSY || !wait_more(*deadline_ns, POLL_MS))
            return error_system(err, "could not remove cgroup %s", name);
    return STATUS_OK;
}

enum status cgroup_remove(const char *path, int64_t deadline_ns, struct error *err)
{
    struct hierarchies found;

    TRY(hierarchies_for(path, &found, err));
    for (int i = 0; i < HIERARCHIES; i++)
        if (found.root[i][0] != '\0')
            TRY(walk(found.root[i], path, remove_one, &deadline_ns, err));
    return STATUS_OK;
}

enum status cgroup_remove_in(const char *controller, const char *path, int64_t deadline_ns,
                             struct error *err)
{
    struct hierarchies found;

    TRY(begin_in(controller, path, &found, err));
    return walk(hierarchy_root(&found, controller), path, remove_one, &deadline_ns, err);
}
