/* SPDX-License-Identifier: MIT */
#include "faults/common/daemons.h"

#include <limits.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "lib/pg/pg_processes.h"

enum { TEXT_MAX = 4096, ANY_CONTAINER = 0 };

/* --- what a process runs --------------------------------------------------------------------- */

/* The content of /proc/PID/NAME, followed by two NUL bytes; empty when the process has exited. */
static const char *read_proc(struct arena *arena, pid_t pid, const char *name)
{
    char *text = arena_alloc(arena, TEXT_MAX + 2);

    proc_read(pid, name, text, TEXT_MAX + 1);
    return text;
}

/* After a package upgrade the link reads "/usr/sbin/haproxy (deleted)". */
static const char *executable_of(struct arena *arena, pid_t pid)
{
    char *target = arena_alloc(arena, PATH_MAX);

    if (!proc_link(pid, "exe", target))
        return "";
    char *deleted = strstr(target, " (deleted)");
    if (deleted != NULL)
        *deleted = '\0';
    return path_base(target);
}

static const char *next_argument(const char *argument)
{
    return *argument == '\0' ? argument : argument + strlen(argument) + 1;
}

static bool is_name_with(const char *word, const char *name, const char *suffix)
{
    size_t length = strlen(name);

    return strncmp(word, name, length) == 0 &&
           (word[length] == '\0' || strcmp(word + length, suffix) == 0);
}

/* `patroni --validate-config` and the like print something and exit. */
static bool is_one_off(const char *argument)
{
    static const char *const options[] = {"--validate", "--generate", "--version", "--help"};

    for (; *argument != '\0'; argument = next_argument(argument))
        for (size_t i = 0; i < countof(options); i++)
            if (strncmp(argument, options[i], strlen(options[i])) == 0)
                return true;
    return false;
}

/* python [options] (-c command | -m module | script); -W and -X take a value, too. */
static bool python_runs(const char *command_line, const char *name)
{
    const char *argument = next_argument(command_line);

    for (; argument[0] == '-'; argument = next_argument(argument)) {
        const char *option = argument[1] == '-' ? NULL : strpbrk(argument, "cmWX");
        if (option == NULL)
            continue;
        if (option[1] == '\0')
            argument = next_argument(argument);
        if (*option == 'c' || *option == 'm')
            return *option == 'm' &&
                   is_name_with(option[1] == '\0' ? argument : option + 1, name, ".__main__");
    }
    return is_name_with(path_base(argument), name, ".py");
}

static bool runs(pid_t pid, const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *executable = executable_of(arena, pid);
    const char *command_line = read_proc(arena, pid, "cmdline");

    if (is_one_off(command_line))
        return false;
    if (strstr(executable, "python") != NULL)
        return python_runs(command_line, name);
    /* a symbolic link such as haproxy -> haproxy-2.8 shows in argv[0] and comm only */
    return strcmp(executable, name) == 0 ||
           (strcmp(path_base(command_line), name) == 0 &&
            is_name_with(read_proc(arena, pid, "comm"), name, "\n"));
}

/* As pid 1 of a container, Patroni only reaps children and runs the real daemon as one of them. */
static bool is_init(pid_t pid, const char *name)
{
    return pid == 1 || (node_manager_find(name)->name != NULL && container_inner_pid(pid) == 1);
}

/* --- all processes of a name ----------------------------------------------------------------- */

static int by_age(const void *left, const void *right)
{
    const struct process_id *a = left, *b = right;

    if (a->start_ticks != b->start_ticks)
        return a->start_ticks < b->start_ticks ? -1 : 1;
    return (a->pid > b->pid) - (a->pid < b->pid);
}

/* In the PID namespace of `neighbor`, which may also be PROC_SELF or ANY_CONTAINER. */
static enum status find_beside(struct arena *arena, const char *name, pid_t neighbor,
                               struct daemon_processes *ret_found, struct error *err)
{
    OWNED_DIR DIR *proc = proc_open();
    struct daemon_processes found = {0};

    if (proc == NULL)
        return error_system(err, "could not read /proc");
    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        struct process_id id;
        uid_t user;
        if ((neighbor == ANY_CONTAINER ? container_is_supported(pid)
                                       : container_shares_pids(pid, neighbor)) &&
            process_identify(pid, &id, NULL) == STATUS_OK && runs(pid, name) &&
            !is_init(pid, name) && process_user(pid, &user))
            *LIST_ADD(arena, found) = id;
    }
    if (found.count == 0) {
        error_set(err, STATUS_NOT_FOUND, "no %s process is running on this node", name);
        error_hint(err,
                   "Choose a node that runs it. Rootless containers and pods are not considered.");
        return STATUS_NOT_FOUND;
    }
    qsort(found.items, found.count, sizeof *found.items, by_age);
    *ret_found = found;
    return STATUS_OK;
}

enum status daemon_find(struct arena *arena, const char *name, struct daemon_processes *ret_found,
                        struct error *err)
{
    struct daemon_processes found = {0};

    if (find_beside(arena, name, PROC_SELF, ret_found, NULL) == STATUS_OK)
        return STATUS_OK;
    TRY(find_beside(arena, name, ANY_CONTAINER, &found, err));
    for (size_t i = 1; i < found.count; i++)
        if (!container_shares_pids(found.items[i].pid, found.items[0].pid) &&
            process_alive(found.items[i]))
            return error_set(
                err, STATUS_CONFLICT,
                "%s is running in several containers; cannot tell which one serves this cluster",
                name);
    *ret_found = found;
    return STATUS_OK;
}

json_t *daemon_open_files(struct arena *arena, const struct daemon_processes *processes)
{
    json_t *targets = json_own(arena, json_object());

    for (size_t i = 0; i < processes->count; i++) {
        OWNED_DIR DIR *files =
            opendir(arena_printf(arena, "/proc/%d/fd", (int) processes->items[i].pid));

        for (const struct dirent *entry; files != NULL && (entry = readdir(files)) != NULL;) {
            char target[PATH_MAX] = "";

            if (readlinkat(dirfd(files), entry->d_name, target, sizeof target - 1) > 0)
                json_object_set_new_nocheck(targets, target, json_true());
        }
    }
    return targets;
}

/* --- one manager of several ------------------------------------------------------------------ */

static bool descends_from(pid_t pid, pid_t ancestor)
{
    struct process_id id;

    while (pid > 1 && pid != ancestor && process_identify(pid, &id, NULL) == STATUS_OK)
        pid = process_parent(id);
    return pid == ancestor;
}

/* An instance is a process with its descendants. */
static size_t count_instances(const struct daemon_processes *list)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        bool root = true;
        for (size_t j = 0; j < list->count && root; j++)
            root = j == i || !descends_from(list->items[i].pid, list->items[j].pid);
        count += root;
    }
    return count;
}

static bool shares_cgroup(pid_t pid, pid_t other)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return strcmp(read_proc(arena, pid, "cgroup"), read_proc(arena, other, "cgroup")) == 0;
}

static bool is_ancestor(pid_t pid, pid_t of)
{
    return descends_from(of, pid);
}

static struct daemon_processes related_to(struct arena *arena, const struct daemon_processes *all,
                                          pid_t postmaster, bool (*related)(pid_t, pid_t))
{
    struct daemon_processes chosen = {0};

    for (size_t i = 0; i < all->count && postmaster != 0; i++)
        if (related(all->items[i].pid, postmaster))
            *LIST_ADD(arena, chosen) = all->items[i];
    return chosen;
}

enum status daemon_find_manager(struct arena *arena, const char *name, const char *data_directory,
                                struct daemon_processes *ret_found, struct error *err)
{
    struct daemon_processes all = {0};
    pid_t container = container_of(data_directory);

    TRY(find_beside(arena, name, container != 0 ? container : PROC_SELF, &all, err));
    struct daemon_processes chosen = all;
    pid_t postmaster = data_directory != NULL ? pg_postmaster(data_directory) : 0;
    if (count_instances(&chosen) != 1)
        chosen = related_to(arena, &all, postmaster, is_ancestor);
    if (count_instances(&chosen) != 1)
        chosen = related_to(arena, &all, postmaster, shares_cgroup);
    if (count_instances(&chosen) != 1) {
        error_set(err, STATUS_CONFLICT,
                  "%zu instances of %s are running; cannot tell which one manages this cluster",
                  count_instances(&all), name);
        error_hint(
            err,
            "Run each instance in its own systemd unit or cgroup, together with its PostgreSQL.");
        return STATUS_CONFLICT;
    }
    *ret_found = chosen;
    return STATUS_OK;
}
