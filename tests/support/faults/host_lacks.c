/* SPDX-License-Identifier: MIT */
#include "tests/support/faults/host_lacks.h"

#include <check.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/support/commands.h"

#define CGROUPS "/sys/fs/cgroup"

void lack_cgroups(bool lacks)
{
    enum { CLONE_WHOLE_TREE = 0x8001, FROM_DESCRIPTOR = 0x4 }; /* not in every C library */
    static int tree;

    if (lacks) {
        tree = (int) syscall(SYS_open_tree, AT_FDCWD, CGROUPS, CLONE_WHOLE_TREE | O_CLOEXEC);
        ck_assert(tree >= 0 && umount2(CGROUPS, MNT_DETACH) == 0);
        return;
    }
    ck_assert(syscall(SYS_move_mount, tree, "", AT_FDCWD, CGROUPS, FROM_DESCRIPTOR) == 0);
    close(tree);
}

void lack_writable_cgroups(bool lacks)
{
    must_shell("findmnt -rn -t cgroup,cgroup2 -o TARGET | xargs -n 1 mount -o remount,bind,%s",
               lacks ? "ro" : "rw");
}

void lack_programs(bool lacks)
{
    static char path[4096];

    if (lacks)
        snprintf(path, sizeof path, "%s", getenv("PATH"));
    setenv("PATH", lacks ? "/nowhere" : path, 1);
}

void lack_capabilities(bool lacks)
{
    const unsigned kept = 1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER |
                          1U << CAP_KILL | 1U << CAP_SETGID | 1U << CAP_SETUID |
                          1U << CAP_SYS_PTRACE;
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3] = {0};

    ck_assert(syscall(SYS_capget, &header, sets) == 0);
    sets[0].effective = sets[0].permitted & (lacks ? kept : ~0U);
    sets[1].effective = lacks ? 0 : sets[1].permitted;
    ck_assert(syscall(SYS_capset, &header, sets) == 0);
}

void lack_all_access(bool lacks)
{
    enum { NOBODY = 65534 };
    static int network;

    if (lacks) {
        network = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
        ck_assert(network >= 0 && unshare(CLONE_NEWNET) == 0 && setresuid(NOBODY, NOBODY, 0) == 0);
        return;
    }
    ck_assert(setresuid(0, 0, 0) == 0 && setns(network, CLONE_NEWNET) == 0);
    close(network);
}
