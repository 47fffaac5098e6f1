/* SPDX-License-Identifier: MIT */
/*
 * A volume is one file system in two mount tables. A path is translated through its place in that
 * file system, and the result counts only if it has the same device and inode. The last field of
 * NSpid in /proc/PID/status translates a pid.
 */
#include "lib/os/container.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <grp.h>
#include <linux/openat2.h>
#include <sched.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/data/list.h"
#include "lib/kernel/mounts.h"
#include "lib/kernel/proc.h"
#include "lib/os/container_data.h"
#include "lib/os/owner.h"

enum { STATUS_SIZE = 16384, NAME_SIZE = 64, ID_DIGITS = 64 };

static const char *proc_path(pid_t pid, const char *name, char path[NAME_SIZE])
{
    if (pid == PROC_SELF)
        snprintf(path, NAME_SIZE, "/proc/self/%s", name);
    else
        snprintf(path, NAME_SIZE, "/proc/%d/%s", (int) pid, name);
    return path;
}

static bool is_same_file(const struct stat *one, const struct stat *other)
{
    return one->st_dev == other->st_dev && one->st_ino == other->st_ino;
}

enum likeness { UNREADABLE, SAME, DIFFERENT };

static enum likeness compare_links(pid_t pid, pid_t other, const char *name)
{
    char path[NAME_SIZE];
    struct stat first, second;

    if (stat(proc_path(pid, name, path), &first) != 0 ||
        stat(proc_path(other, name, path), &second) != 0)
        return UNREADABLE;
    return is_same_file(&first, &second) ? SAME : DIFFERENT;
}

bool container_holds(pid_t pid)
{
    return compare_links(pid, PROC_SELF, "ns/mnt") == DIFFERENT &&
           compare_links(pid, PROC_SELF, "root") == DIFFERENT;
}

static bool is_in_pod(pid_t pid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry *mounts;
    size_t count;

    if (mounts_of(arena, pid, &mounts, &count, NULL) != STATUS_OK)
        return false;
    for (size_t i = 0; i < count; i++)
        if (strcmp(path_base(mounts[i].root), "etc-hosts") == 0 ||
            strcmp(mounts[i].point, "/dev/termination-log") == 0)
            return true;
    return false;
}

bool container_is_supported(pid_t pid)
{
    return compare_links(pid, PROC_SELF, "ns/user") != DIFFERENT && container_holds(pid) &&
           !is_in_pod(pid);
}

/* --- pids ------------------------------------------------------------------------------------ */

/* The rest of the line of /proc/PID/status that `key`, such as "\nGid:", begins; or "". */
static char *status_line(pid_t pid, const char *key, char text[STATUS_SIZE])
{
    proc_read(pid, "status", text, STATUS_SIZE);
    char *line = strstr(text, key);

    line = line != NULL ? line + strlen(key) : text + strlen(text);
    line[strcspn(line, "\n")] = '\0';
    return line;
}

pid_t container_inner_pid(pid_t pid)
{
    char text[STATUS_SIZE];
    const char *last = strrchr(status_line(pid, "\nNSpid:", text), '\t');

    return last != NULL ? (pid_t) strtol(last, NULL, 10) : 0;
}

bool container_shares_pids(pid_t pid, pid_t other)
{
    return compare_links(pid, other, "ns/pid") == SAME;
}

pid_t container_host_pid(pid_t viewer, pid_t inner)
{
    if (inner <= 0 || viewer == 0)
        return 0;
    if (container_shares_pids(viewer, PROC_SELF))
        return inner;
    OWNED_DIR DIR *proc = proc_open();
    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (container_shares_pids(pid, viewer) && container_inner_pid(pid) == inner)
            return pid;
    return 0;
}

/* --- paths ----------------------------------------------------------------------------------- */

/* The kernel asks for a new attempt if anything was renamed during "..". */
static int open_below(int base, const char *path, int flags, unsigned resolve)
{
    enum { ATTEMPTS = 16 };
    struct open_how how = {.flags = (unsigned) flags | O_CLOEXEC,
                           .resolve = resolve | RESOLVE_NO_MAGICLINKS};
    int fd = -1;

    for (int i = 0; base >= 0 && fd < 0 && i < ATTEMPTS && (i == 0 || errno == EAGAIN); i++)
        fd = (int) syscall(SYS_openat2, base, path, &how, sizeof how);
    return fd;
}

static int open_within(const char *directory, const char *path, unsigned resolve)
{
    OWNED_FD int base = open(directory, O_PATH | O_CLOEXEC);

    return open_below(base, path, O_PATH, resolve);
}

int container_root(pid_t container)
{
    char root[NAME_SIZE];

    return open(proc_path(container, "root", root), O_PATH | O_CLOEXEC);
}

int container_open_file(int root, const char *path, int flags)
{
    return open_below(root, path, flags, RESOLVE_IN_ROOT);
}

static int open_as_seen_by(pid_t pid, const char *path)
{
    char root[NAME_SIZE];

    return open_within(proc_path(pid, "root", root), path, RESOLVE_IN_ROOT);
}

/* Without links, in the mount namespace in which it was opened. */
static const char *name_of(struct arena *arena, int fd)
{
    char target[PATH_MAX];

    return fd >= 0 && proc_link(PROC_SELF, arena_printf(arena, "fd/%d", fd), target)
               ? arena_strdup(arena, target)
               : NULL;
}

static const char *moved(struct arena *arena, const char *path, const char *from, const char *to)
{
    return path_normalized(arena, arena_printf(arena, "%s/%s", to, path + strlen(from)));
}

static bool sees_at(pid_t pid, const char *path, const struct stat *file)
{
    OWNED_FD int fd = open_as_seen_by(pid, path);
    struct stat seen;

    return fd >= 0 && fstat(fd, &seen) == 0 && is_same_file(&seen, file);
}

/* The path at which process `to` sees a file that was opened as `from` sees it; or NULL. */
static const char *translate(struct arena *arena, int fd, pid_t from, pid_t to)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    const char *path = name_of(scratch, fd);
    struct mount_entry *sources, *targets;
    size_t source_count, target_count;
    struct stat file;

    if (path == NULL || fstat(fd, &file) != 0 ||
        mounts_of(scratch, from, &sources, &source_count, NULL) != STATUS_OK ||
        mounts_of(scratch, to, &targets, &target_count, NULL) != STATUS_OK)
        return NULL;
    for (const struct mount_entry *source = sources; source < sources + source_count; source++) {
        if (!path_is_within(path, source->point))
            continue;
        const char *place = moved(scratch, path, source->point, source->root);
        for (size_t i = 0; i < target_count; i++) {
            if (strcmp(targets[i].device, source->device) != 0 ||
                !path_is_within(place, targets[i].root))
                continue;
            const char *candidate = moved(scratch, place, targets[i].root, targets[i].point);
            if (sees_at(to, candidate, &file))
                return arena_strdup(arena, candidate);
        }
    }
    return NULL;
}

const char *container_host_path(struct arena *arena, pid_t container, const char *path)
{
    if (container == 0)
        return path;
    OWNED_FD int fd = open_as_seen_by(container, path);
    const char *inner = name_of(arena, fd);
    if (inner == NULL)
        return NULL;
    const char *outer = translate(arena, fd, container, PROC_SELF);
    return outer != NULL ? outer : arena_printf(arena, "/proc/%d/root%s", (int) container, inner);
}

const char *container_inner_path(struct arena *arena, pid_t container, const char *path)
{
    if (container == 0)
        return path;
    OWNED_FD int fd = open(path, O_PATH | O_CLOEXEC);
    return translate(arena, fd, PROC_SELF, container);
}

const char *container_server_path(struct arena *arena, const char *data_directory,
                                  const char *container_data, const char *path)
{
    const char *base = container_inner_data(data_directory, container_data);
    const char *joined = path[0] == '/' ? path : arena_printf(arena, "%s/%s", base, path);

    if (container_data == NULL)
        return joined;
    pid_t container = container_of(data_directory);
    if (container != 0)
        return container_host_path(arena, container, joined);
    if (path_is_within(joined, base))
        path = arena_printf(arena, "./%s", joined + strlen(base));
    OWNED_FD int fd = open_within(data_directory, path, RESOLVE_BENEATH);
    return name_of(arena, fd);
}

const char *const *container_server_paths(struct arena *arena, const char *data_directory,
                                          const char *container_data, const char *pattern)
{
    glob_t found = {0};
    int failed =
        glob(arena_printf(arena, "%s/%s", data_directory, pattern), GLOB_BRACE, NULL, &found);
    const char **paths = arena_array(arena, found.gl_pathc + 1, sizeof *paths);

    for (size_t i = 0; failed == 0 && i < found.gl_pathc; i++) {
        const char *path = container_server_path(arena, data_directory, container_data,
                                                 found.gl_pathv[i] + strlen(data_directory) + 1);

        paths[i] = path != NULL ? path : "";
    }
    globfree(&found);
    return paths;
}

/* --- what an engine changes on the host ------------------------------------------------------ */

const char *container_after_id(const char *path)
{
    for (; *path != '\0'; path++)
        if (strspn(path, "0123456789abcdef") == ID_DIGITS)
            return path + ID_DIGITS;
    return NULL;
}

/* An anonymous volume has an id too, but outlives its container. */
bool container_engine_mounts(const char *point)
{
    return (container_after_id(point) != NULL && strstr(point, "/volumes/") == NULL) ||
           strcmp(point, "/run/netns") == 0 || fnmatch("*/storage/overlay", point, 0) == 0;
}

/* The chains DOCKER-USER and CNI-ADMIN are the administrator's. */
bool container_engine_filters(const char *text)
{
    static const char *const patterns[] = {
        "* DOCKER*",
        "* NETAVARK[-_]*",
        "* CNI-*",
        "* inet netavark*",
        "* docker-bridges*",
        "* POSTROUTING -s */32 -d */32 * --dport * -j MASQUERADE",
        "* PREROUTING -d * ! -i @(docker0|br-*) -j DROP"};

    for (size_t i = 0; i < countof(patterns); i++)
        if (fnmatch(patterns[i], text, FNM_EXTMATCH) == 0)
            return fnmatch("*rule @(DOCKER-USER|CNI-ADMIN) *", text, FNM_EXTMATCH) != 0;
    return false;
}

/* --- the container of a data directory ------------------------------------------------------- */

/* Other containers, as for backups or monitoring, can have the same volume and user. */
enum rank { UNRELATED, MANAGER, SERVER };

/* As a whole word, as in "python3 -u /usr/bin/patroni". */
static bool names_manager(const char *words, size_t length)
{
    for (const char *word = words; word < words + length; word += strlen(word) + 1)
        if (fnmatch("patroni?(.py)", path_base(word), FNM_EXTMATCH) == 0)
            return true;
    return false;
}

static enum rank rank_of(pid_t pid, const char *directory, const struct stat *info)
{
    char program[PATH_MAX], link[NAME_SIZE];
    struct stat current;
    uid_t user = 0;

    if (!process_user(pid, &user) || user != info->st_uid || user == 0 ||
        !proc_link(pid, "exe", program))
        return UNRELATED;
    if (strcmp(path_base(program), "postgres") == 0)
        return stat(proc_path(pid, "cwd", link), &current) == 0 && is_same_file(&current, info)
                   ? SERVER
                   : UNRELATED;
    OWNED_ARENA struct arena *arena = arena_new();
    ssize_t length = proc_read(pid, "cmdline", program, sizeof program);
    return length > 0 && names_manager(program, (size_t) length) && container_holds(pid) &&
                   container_inner_path(arena, pid, directory) != NULL
               ? MANAGER
               : UNRELATED;
}

pid_t container_of(const char *data_directory)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct proc_stat oldest = {0}, process;
    enum rank best = UNRELATED;
    struct stat info;

    if (data_directory == NULL)
        return 0;
    /* The manager removes the directory when it rebuilds a member. */
    if (access(data_directory, F_OK) != 0)
        data_directory = arena_printf(
            arena, "%.*s", (int) (path_base(data_directory) - data_directory), data_directory);
    if (stat(data_directory, &info) != 0)
        return 0;
    OWNED_DIR DIR *proc = proc_open();
    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        enum rank rank = rank_of(pid, data_directory, &info);

        if (rank != UNRELATED && rank >= best && proc_stat(pid, &process) &&
            (rank > best || process.start_ticks < oldest.start_ticks)) {
            oldest = process;
            best = rank;
        }
    }
    return container_holds(oldest.pid) ? oldest.pid : 0;
}

/* --- cgroups --------------------------------------------------------------------------------- */

/* "docker/ID", "system.slice/docker-ID.scope", or crun's "machine.slice/libpod-ID.scope/container"
 */
const char *container_cgroup(struct arena *arena, const char *group)
{
    for (size_t at = strlen(group); at-- > 0;)
        if (strspn(group + at, "0123456789abcdef") == ID_DIGITS)
            return arena_strndup(arena, group, at + strcspn(group + at, "/"));
    return NULL;
}

/* --- commands -------------------------------------------------------------------------------- */

pid_t container_for_programs(const char *data_directory, const char *container_data)
{
    if (container_data == NULL)
        return 0;
    pid_t container = container_of(data_directory);
    return container != 0 ? container : -1;
}

const char container_sh[] = {
#embed "container.sh"
    , 0};

const char *container_script(struct arena *arena, const char *data_directory, const char *script)
{
    return arena_printf(arena, "%s%scontainer_or_host %s %s \"$@\"\n", owner_sh, container_sh,
                        quote_shell(arena, data_directory != NULL ? data_directory : ""),
                        quote_shell(arena, arena_printf(arena, "%s%s", owner_sh, script)));
}

bool container_may_serve(const char *data_directory)
{
    OWNED_DIR DIR *proc = proc_open();
    char inner[PATH_MAX], link[NAME_SIZE];
    struct stat info, current;
    bool exists = stat(data_directory, &info) == 0;

    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (container_holds(pid) && proc_link(pid, "cwd", inner) &&
            (strcmp(inner, data_directory) == 0 ||
             (exists && stat(proc_path(pid, "cwd", link), &current) == 0 &&
              is_same_file(&current, &info))))
            return true;
    return false;
}

const char *container_check_script(struct arena *arena, const struct container_claim *claim)
{
    const char *words[] = {claim->data, claim->container_data != NULL ? claim->container_data : "",
                           claim->manager != NULL ? claim->manager : "", NULL};

    return arena_printf(arena, "%s%scontainer_check %s '%d %d'\n", owner_sh, container_sh,
                        quote_shell_words(arena, words), claim->port, claim->api_port);
}

enum status container_check_result(const char *output, struct error *err)
{
    const char *reason = strchr(output, '\n');
    enum status status = strncmp(output, "key\n", 4) == 0 ? STATUS_INVALID : STATUS_REFUSED;

    if (reason == NULL)
        return STATUS_OK;
    error_set(err, status, "%.*s", (int) strcspn(reason + 1, "\n"), reason + 1);
    error_hint(err,
               status == STATUS_INVALID ? "`ordeal init` finds both paths." : CONTAINER_URL_HINT);
    return status;
}

struct container_entry {
    pid_t pid;
    uid_t user;
    gid_t group;
    LIST_OF(gid_t) groups;
};

enum status container_open(struct arena *arena, pid_t container, bool or_host,
                           struct container_entry **ret_entry, struct error *err)
{
    struct container_entry *entry = arena_alloc(arena, sizeof *entry);
    char text[STATUS_SIZE], *rest = NULL;

    entry->pid = container;
    entry->group = (gid_t) strtoul(status_line(container, "\nGid:", text), NULL, 10);
    for (const char *word = strtok_r(status_line(container, "\nGroups:", text), " \t", &rest);
         word != NULL; word = strtok_r(NULL, " \t", &rest))
        LIST_ADD(arena, entry->groups, (gid_t) strtoul(word, NULL, 10));
    if (!process_user(container, &entry->user) || !(or_host || container_holds(container)))
        return error_set(err, STATUS_NOT_FOUND, "the container of PostgreSQL is not running");
    if (entry->user == 0)
        return error_set(err, STATUS_REFUSED, "a container's programs are never run as root");
    *ret_entry = entry;
    return STATUS_OK;
}

static int open_link(pid_t pid, const char *name)
{
    char path[NAME_SIZE];

    return open(proc_path(pid, name, path), O_RDONLY | O_CLOEXEC);
}

static bool join(pid_t pid, const char *namespace)
{
    OWNED_FD int fd = open_link(pid, namespace);

    return fd >= 0 && setns(fd, 0) == 0;
}

pid_t container_fork(const struct container_entry *entry)
{
    OWNED_FD int own = open_link(PROC_SELF, "ns/pid");

    if (own < 0 || !join(entry->pid, "ns/pid"))
        return -1;
    pid_t pid = fork();
    if (pid != 0 && setns(own, CLONE_NEWPID) != 0)
        abort(); /* all later children would start in the container, as root */
    return pid;
}

/* The mount namespace comes last, because it hides the host's /proc. */
bool container_join(pid_t container)
{
    OWNED_FD int root = open_link(container, "root");

    return root >= 0 && join(container, "ns/net") && join(container, "ns/uts") &&
           join(container, "ns/ipc") && join(container, "ns/mnt") && fchdir(root) == 0 &&
           chroot(".") == 0;
}

bool container_become_user(const struct container_entry *entry)
{
    return setgroups(entry->groups.count, entry->groups.items) == 0 && setgid(entry->group) == 0 &&
           setuid(entry->user) == 0 && prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L) == 0 &&
           prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0;
}
