/* SPDX-License-Identifier: MIT */
#include "agents/archive/mount_namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "lib/base/owned.h"

bool mount_namespace_enter(struct mount_namespace *ret_outer)
{
    *ret_outer =
        (struct mount_namespace){open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC),
                                 open("/", O_PATH | O_CLOEXEC), open(".", O_PATH | O_CLOEXEC)};
    if (ret_outer->mounts >= 0 && ret_outer->root >= 0 && ret_outer->current >= 0 &&
        unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0)
        return true;
    int cause = errno;
    mount_namespace_leave(ret_outer);
    errno = cause;
    return false;
}

bool mount_namespace_leave(const struct mount_namespace *outer)
{
    OWNED_FD int mounts = outer->mounts, root = outer->root, current = outer->current;

    return setns(mounts, CLONE_NEWNS) == 0 && fchdir(root) == 0 && chroot(".") == 0 &&
           fchdir(current) == 0;
}
