/* SPDX-License-Identifier: MIT */
#include "lib/os/sandbox.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/kernel/mounts.h"
#include "lib/os/container.h"

/* The memory for all writes is mounted over /proc, which every server has and no overlay needs. */
#define SCRATCH "/proc"
#define ROOT SCRATCH "/root"

enum { SAFE = MS_NOSUID | MS_NODEV };

pid_t sandbox_fork(void)
{
    OWNED_FD int own = open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC);

    if (own < 0 || unshare(CLONE_NEWPID) != 0)
        return -1;
    pid_t pid = fork();
    if (pid != 0 && setns(own, CLONE_NEWPID) != 0)
        abort(); /* no later child could be started */
    return pid;
}

static int by_point(const void *one, const void *other)
{
    return strcmp(((const struct mount_entry *) one)->point,
                  ((const struct mount_entry *) other)->point);
}

/* The lower layer is the current directory, since its path may have any character. */
static bool add_overlay(struct arena *arena, size_t number, const struct stat *info,
                        const char *target)
{
    const char *upper = arena_printf(arena, SCRATCH "/upper%zu", number);
    const char *work = arena_printf(arena, SCRATCH "/work%zu", number);

    return mkdir(upper, 0700) == 0 && mkdir(work, 0700) == 0 &&
           chown(upper, info->st_uid, info->st_gid) == 0 &&
           chmod(upper, info->st_mode & 07777) == 0 &&
           mount("overlay", target, "overlay", SAFE,
                 arena_printf(arena, "lowerdir=.,upperdir=%s,workdir=%s", upper, work)) == 0;
}

/*
 * An overlay would wait for the server of such a file system, which may hang, and would read as
 * root, whom that server may refuse. A bind mount asks it nothing.
 */
static bool has_server(const struct mount_entry *entry)
{
    return strcmp(entry->point, "/") != 0 &&
           fnmatch("@(fuse*|nfs|nfs4|cifs|smb3|ceph|9p|virtiofs|lustre|gpfs|afs|beegfs)",
                   entry->type, FNM_EXTMATCH) == 0;
}

/* The outermost mount point of that kind on the way to `point`, or NULL. `mounts` is sorted. */
static const char *served_point(const struct mount_entry *mounts, size_t count, const char *point)
{
    for (size_t i = 0; i < count; i++)
        if (path_is_within(point, mounts[i].point) && has_server(&mounts[i]))
            return mounts[i].point;
    return NULL;
}

static bool bind_read_only(const char *point, const char *target)
{
    if (mount(point, target, NULL, MS_BIND, NULL) != 0)
        return false;
    if (mount(NULL, target, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY | SAFE, NULL) == 0)
        return true;
    if (umount2(target, MNT_DETACH) != 0)
        abort(); /* no program may start with a writable one */
    return false;
}

/* False if its files are missing in the sandbox. */
static bool add_mount(struct arena *arena, size_t number, const char *point, const char *served)
{
    const char *target = arena_printf(arena, ROOT "%s", point);
    struct stat info;

    if (served != NULL)
        return strcmp(served, point) == 0 && bind_read_only(point, target);
    if (stat(point, &info) != 0)
        return true; /* a later mount hides it */
    if (S_ISDIR(info.st_mode))
        return chdir(point) == 0 && add_overlay(arena, number, &info, target);
    return S_ISREG(info.st_mode) && bind_read_only(point, target);
}

/* An automount is never triggered, but what it has mounted already is shown. */
static bool add_mounts(struct arena *arena, struct mount_entry *mounts, size_t count,
                       const char **not_shown)
{
    if (mkdir(ROOT, 0755) != 0 || !add_mount(arena, 0, "/", NULL))
        return false;
    qsort(mounts, count, sizeof *mounts, by_point);
    for (size_t i = 0; i < count; i++) {
        const char *point = mounts[i].point;
        bool is_mounted = strcmp(mounts[i].type, "autofs") != 0;

        for (; i + 1 < count && strcmp(mounts[i + 1].point, point) == 0; i++)
            is_mounted = true;
        if (strcmp(point, "/") == 0 || path_is_within(point, "/proc") ||
            path_is_within(point, "/sys") || path_is_within(point, "/dev"))
            continue;
        if (!is_mounted || !add_mount(arena, i + 1, point, served_point(mounts, count, point)))
            *not_shown = arena_printf(arena, "%s%s\n", *not_shown, point);
    }
    return true;
}

static bool list_not_shown(const char *points)
{
    OWNED_FD int fd = open(ROOT SANDBOX_NOT_SHOWN, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);

    return fd >= 0 && file_write_all(fd, points, strlen(points)) && fchmod(fd, 0644) == 0;
}

static bool add_devices(struct arena *arena)
{
    static const char *const devices[] = {"null", "zero", "random", "urandom"};
    static const char *const streams[] = {"stdin", "stdout", "stderr"};
    bool added = mount("tmpfs", ROOT "/dev", "tmpfs", MS_NOSUID, "size=16m") == 0 &&
                 chdir(ROOT "/dev") == 0 && symlink("/proc/self/fd", "fd") == 0 &&
                 symlink(".", "shm") == 0;

    for (size_t i = 0; added && i < countof(devices); i++)
        added =
            mknod(devices[i], S_IFREG, 0) == 0 &&
            mount(arena_printf(arena, "/dev/%s", devices[i]), devices[i], NULL, MS_BIND, NULL) == 0;
    for (size_t i = 0; added && i < countof(streams); i++)
        added = symlink(arena_printf(arena, "fd/%zu", i), streams[i]) == 0;
    return added;
}

bool sandbox_enter(const struct sandbox *sandbox, pid_t model)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry *mounts = NULL;
    const char *not_shown = "";
    size_t count = 0;

    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && /* a network file system may hang */
           mounts_of(arena, model, &mounts, &count, NULL) == STATUS_OK && container_join(model) &&
           unshare(CLONE_NEWNS | CLONE_NEWIPC | (sandbox->network ? 0 : CLONE_NEWNET)) == 0 &&
           mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("tmpfs", SCRATCH, "tmpfs", SAFE, "size=128m") == 0 &&
           add_mounts(arena, mounts, count, &not_shown) && add_devices(arena) &&
           list_not_shown(not_shown) &&
           mount("proc", ROOT "/proc", "proc", SAFE | MS_NOEXEC | MS_RDONLY, NULL) == 0 &&
           chroot(ROOT) == 0 && chdir("/") == 0 &&
           (sandbox->prepare == NULL || sandbox->prepare(sandbox->argument));
}
