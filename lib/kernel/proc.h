/* SPDX-License-Identifier: MIT */
/*
 * The processes in /proc. Any of them may exit at any moment; reading it then fails.
 *
 *     OWNED_DIR DIR *proc = proc_open();
 *     for (pid_t pid; (pid = proc_next(proc)) != 0;) ...
 */
#ifndef ORDEAL_LIB_KERNEL_PROC_H
#define ORDEAL_LIB_KERNEL_PROC_H

#include <dirent.h>
#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

/* NULL, with errno set, on failure. */
DIR *proc_open(void);
/* The next pid. 0 for NULL and at the end, where errno is 0 unless reading failed. */
pid_t proc_next(DIR *proc);

/* Stands for "self", which is right even if /proc belongs to another PID namespace. */
enum { PROC_SELF = INT_MIN };

/* file_read_text() of /proc/PID/NAME. */
ssize_t proc_read(pid_t pid, const char *name, char *text, size_t size);
/* The target of the link /proc/PID/NAME, such as "exe" or "fd/3". */
bool proc_link(pid_t pid, const char *name, char target[PATH_MAX]);

struct proc_stat {
    pid_t pid, parent;
    char state, name[64];
    unsigned flags;       /* the kernel's PF_* bits */
    uint64_t start_ticks; /* clock ticks since boot */
};

bool proc_stat(pid_t pid, struct proc_stat *ret_stat);

#endif
