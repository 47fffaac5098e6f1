/* SPDX-License-Identifier: MIT */
/*
 * A place in which a program sees the files of another process, and can change nothing. It has
 * private mount, PID, IPC and network namespaces. Each mount is the lower layer of an overlay, so
 * writes go to memory, and no socket or FIFO leads outside. Network and FUSE file systems are bound
 * read-only instead. /dev has only harmless devices, and /sys is empty. All of it ends with the
 * program. Set `sandbox` in a process_spec to use it.
 */
#ifndef ORDEAL_LIB_OS_SANDBOX_H
#define ORDEAL_LIB_OS_SANDBOX_H

#include <sys/types.h>

/* Inside, this file has a line for each mount point whose files are missing there. */
#define SANDBOX_NOT_SHOWN "/dev/not-shown"

struct sandbox {
    bool network; /* it keeps that of the process */
    /* Optional. Runs inside as root, before the program. False, with errno, fails the start. */
    bool (*prepare)(const void *argument);
    const void *argument;
};

/* For process.c: fork(), with the child as pid 1 of a new PID namespace. */
pid_t sandbox_fork(void);
/* In that child, which is still root afterward. Sets errno. */
bool sandbox_enter(const struct sandbox *sandbox, pid_t model);

#endif
