/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/mount_api.h"

#include <fcntl.h>
#include <linux/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/owned.h"

int mount_open_device(const char *type, const char *device)
{
    OWNED_FD int context = (int) syscall(SYS_fsopen, type, FSOPEN_CLOEXEC);

    if (context < 0 ||
        syscall(SYS_fsconfig, context, FSCONFIG_SET_STRING, "source", device, 0) != 0 ||
        syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) != 0)
        return -1;
    return (int) syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, 0);
}

int mount_clone(const char *path, bool recursive)
{
    return (int) syscall(SYS_open_tree, AT_FDCWD, path,
                         OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | (recursive ? AT_RECURSIVE : 0));
}

int mount_attach(int detached, const char *where)
{
    return (int) syscall(SYS_move_mount, detached, "", AT_FDCWD, where, MOVE_MOUNT_F_EMPTY_PATH);
}

int mount_tree_read_only(const char *path)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};

    return (int) syscall(SYS_mount_setattr, AT_FDCWD, path, AT_RECURSIVE, &read_only,
                         sizeof read_only);
}
