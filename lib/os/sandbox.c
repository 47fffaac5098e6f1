/* SPDX-License-Identifier: MIT */
#include "lib/os/sandbox.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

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

/* A directory that no overlay can show is closed, so that it does not seem to be empty. */
static bool add_mount(struct arena *arena, size_t number, const char *point)
{
    const char *target = arena_printf(arena, ROOT "%s", point);
    struct stat info, covered;

    if (stat(point, &info) != 0 || stat(target, &covered) != 0)
        return true; /* a later mount hides it */
    if (S_ISDIR(info.st_mode))
        return (chdir(point) == 0 && add_overlay(arena, number, &info, target)) ||
               (number > 0 && mount("tmpfs", target, "tmpfs", SAFE | MS_RDONLY, "mode=0") == 0);
    return !S_ISREG(info.st_mode) ||
           (mount(point, target, NULL, MS_BIND, NULL) == 0 &&
            mount(NULL, target, NULL, MS_BIND | MS_REMOUNT | MS_RDONLY | SAFE, NULL) == 0);
}

static bool add_mounts(struct arena *arena, struct mount_entry *mounts, size_t count)
{
    const char *last = "/";
    bool added = mkdir(ROOT, 0755) == 0 && add_mount(arena, 0, last);

    qsort(mounts, count, sizeof *mounts, by_point);
    for (size_t i = 0; added && i < count; i++) {
        const char *point = mounts[i].point;

        if (strcmp(point, last) == 0 || strcmp(mounts[i].type, "autofs") == 0 ||
            path_is_within(point, "/proc") || path_is_within(point, "/sys") ||
            path_is_within(point, "/dev"))
            continue;
        added = add_mount(arena, i + 1, point);
        last = point;
    }
    return added;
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
    size_t count = 0;

    return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && /* a network file system may hang */
           mounts_of(arena, model, &mounts, &count, NULL) == STATUS_OK && container_join(model) &&
           unshare(CLONE_NEWNS | CLONE_NEWIPC | (sandbox->network ? 0 : CLONE_NEWNET)) == 0 &&
           mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("tmpfs", SCRATCH, "tmpfs", SAFE, "size=128m") == 0 &&
           add_mounts(arena, mounts, count) && add_devices(arena) &&
           mount("proc", ROOT "/proc", "proc", SAFE | MS_NOEXEC | MS_RDONLY, NULL) == 0 &&
           chroot(ROOT) == 0 && chdir("/") == 0 &&
           (sandbox->prepare == NULL || sandbox->prepare(sandbox->argument));
}
