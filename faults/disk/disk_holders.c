/* SPDX-License-Identifier: MIT */
/*
 * A hold is a link in /proc/PID that leads into the volume, or a mount namespace with a private
 * mount of it. Links are compared by name first, which the kernel knows without asking any file
 * system.
 *
 * Not every hold blocks an undo. The undo kills PostgreSQL, and the commands of PostgreSQL, of the
 * HA manager and of the agent end on an I/O error. Of any other process, a hold counts if it lasts
 * for LASTING_MS: that of a shell or a log shipper does, and that of a monitoring script does not.
 */
#include "faults/disk/disk_holders.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/common/daemons.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"
#include "lib/pg/pg_processes.h"

enum { LASTING_MS = 2000, POLL_MS = 100, NAMED_MAX = 5 };

struct hold {
    pid_t pid;
    const char *link, *target; /* "fd/3", and where it leads */
};

struct search {
    struct arena *arena;
    const char *point;
    size_t count;
    struct hold *items;
};

/* ---- the holds of a process ---- */

static void add_hold(struct search *search, pid_t pid, const char *link, const char *target)
{
    struct hold hold = {pid, arena_strdup(search->arena, link),
                        arena_strdup(search->arena, target)};

    *LIST_ADD(search->arena, *search) = hold;
}

static void add_link(struct search *search, pid_t pid, const char *link)
{
    char target[PATH_MAX];

    if (proc_link(pid, link, target) && path_is_within(target, search->point))
        add_hold(search, pid, link, target);
}

static void add_links_in(struct search *search, pid_t pid, const char *directory)
{
    OWNED_DIR DIR *links =
        opendir(arena_printf(search->arena, "/proc/%d/%s", (int) pid, directory));
    char link[PATH_MAX];

    for (const struct dirent *entry; links != NULL && (entry = readdir(links)) != NULL;) {
        snprintf(link, sizeof link, "%s/%s", directory, entry->d_name);
        add_link(search, pid, link);
    }
}

static void add_files(struct search *search, pid_t pid)
{
    add_link(search, pid, "cwd");
    add_link(search, pid, "root");
    add_link(search, pid, "exe");
    add_links_in(search, pid, "fd");
    add_links_in(search, pid, "map_files");
}

/* An unmount propagates into the namespace of a systemd service, but not into a container's. */
static void add_namespace(struct search *search, pid_t pid, const char *device)
{
    char own[PATH_MAX], other[PATH_MAX], line[2 * PATH_MAX], mounted[32];

    if (!proc_link(PROC_SELF, "ns/mnt", own) || !proc_link(pid, "ns/mnt", other) ||
        strcmp(own, other) == 0)
        return;
    OWNED_FILE FILE *mounts =
        fopen(arena_printf(search->arena, "/proc/%d/mountinfo", (int) pid), "re");
    while (mounts != NULL && fgets(line, sizeof line, mounts) != NULL)
        if (sscanf(line, "%*s %*s %31s", mounted) == 1 && strcmp(mounted, device) == 0 &&
            strstr(line, " shared:") == NULL && strstr(line, " master:") == NULL)
            add_hold(search, pid, "ns/mnt", other);
}

static bool is_of_file(const struct hold *hold)
{
    return hold->target[0] == '/';
}

static const char *describe(const struct search *search)
{
    const char *text = "";
    size_t named = 0;

    for (size_t i = 0; i < search->count && named < NAMED_MAX; i++) {
        const struct hold *hold = &search->items[i];
        struct proc_stat process;

        if ((i > 0 && hold[-1].pid == hold->pid) || !proc_stat(hold->pid, &process))
            continue;
        text = arena_printf(search->arena, "%s%s%s (pid %d) holds %s", text, named > 0 ? ", " : "",
                            process.name, (int) hold->pid,
                            is_of_file(hold) ? hold->target : "it in another mount namespace");
        named++;
    }
    return named > 0 ? text : NULL;
}

bool disk_is_held_by(pid_t pid, const char *point)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct search search = {.arena = arena, .point = point};

    add_files(&search, pid);
    return search.count > 0;
}

const char *disk_holders(struct arena *arena, const char *point)
{
    OWNED_DIR DIR *proc = proc_open();
    struct search search = {.arena = arena, .point = point};

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        add_files(&search, pid);
    return describe(&search);
}

/* ---- the holds that would outlive a fault ---- */

struct known_processes {
    struct pg_processes server;
    struct daemon_processes manager;
};

static struct known_processes find_known(const struct fault_context *context)
{
    struct known_processes known = {0};

    if (context->data_directory != NULL &&
        pg_processes_list(context->arena, context->data_directory, &known.server, NULL) !=
            STATUS_OK)
        known.server.count = 0;
    if (context->ha.process != NULL &&
        daemon_find(context->arena, context->ha.process, &known.manager, NULL) != STATUS_OK)
        known.manager.count = 0;
    return known;
}

static bool is_agent(pid_t pid)
{
    char program[PATH_MAX];
    const char *name = proc_link(pid, "exe", program) ? strrchr(program, '/') : NULL;

    return name != NULL &&
           (strcmp(name, "/ordeald") == 0 || strcmp(name, "/ordeald (deleted)") == 0);
}

/* What a restore_command leaves in the background, such as a prefetch, stays in its session. */
static bool ends_with_volume(const struct known_processes *known, pid_t pid)
{
    pid_t session = getsid(pid);
    struct proc_stat process;

    for (pid_t at = pid; at > 1 && proc_stat(at, &process); at = process.parent) {
        EACH (server, known->server)
            if (server->id.pid == at || server->id.pid == session)
                return true;
        EACH (manager, known->manager)
            if (manager->pid == at)
                return at != pid;
        if (is_agent(at))
            return true;
    }
    return false;
}

/* In a container, the same path may be on another file system. */
static bool is_in_force(const struct hold *hold, const char *point)
{
    char path[PATH_MAX];
    struct stat file, volume;

    if (!proc_link(hold->pid, hold->link, path) || strcmp(path, hold->target) != 0)
        return false;
    snprintf(path, sizeof path, "/proc/%d/%s", (int) hold->pid, hold->link);
    return !is_of_file(hold) || stat(path, &file) != 0 || stat(point, &volume) != 0 ||
           file.st_dev == volume.st_dev;
}

/* The known processes are listed each time, since a server may have started meanwhile. */
static void drop_harmless(const struct fault_context *context, struct search *search)
{
    const struct known_processes known = find_known(context);
    size_t kept = 0;

    for (size_t i = 0; i < search->count; i++)
        if (is_in_force(&search->items[i], search->point) &&
            !ends_with_volume(&known, search->items[i].pid))
            search->items[kept++] = search->items[i];
    search->count = kept;
}

const char *disk_lasting_holders(const struct fault_context *context,
                                 const struct mount_entry *mount)
{
    const struct known_processes known = find_known(context);
    struct search search = {.arena = context->arena, .point = mount->point};
    OWNED_DIR DIR *proc = proc_open();

    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        if (ends_with_volume(&known, pid))
            continue;
        add_files(&search, pid);
        add_namespace(&search, pid, mount->device);
    }
    int64_t limit_ns = deadline_within_ms(context->deadline_ns, LASTING_MS);
    while (search.count > 0 && wait_more(limit_ns, POLL_MS))
        drop_harmless(context, &search);
    return describe(&search);
}
