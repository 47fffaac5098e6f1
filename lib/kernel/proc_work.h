/* SPDX-License-Identifier: MIT */
/* Measures the progress of programs that do not report it themselves. */
#ifndef ORDEAL_LIB_KERNEL_PROC_WORK_H
#define ORDEAL_LIB_KERNEL_PROC_WORK_H

#include <stdint.h>
#include <sys/types.h>

struct proc_work {
    int64_t bytes; /* read plus written; send() and recv() do not count */
    /*
     * CPU time of the processes that are in the middle of reading a directory, and of PostgreSQL's
     * in fsync(). Syncing or listing many files shows in nothing else. At other times it would
     * mislead: waiting takes CPU time too.
     */
    int64_t sync_cpu_ns;
};

/* Of that process and its descendants, without the caller. Zero if it has exited. */
struct proc_work proc_work_of_tree(pid_t root);
/* Of that process alone. */
int64_t proc_cpu_ns(pid_t pid);
bool proc_reads_directory(pid_t pid);
bool proc_waits_for_fsync(pid_t pid);

#endif
