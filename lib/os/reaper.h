/* SPDX-License-Identifier: MIT */
/*
 * A process between the agent and a program, which lets no descendant of that program survive it.
 *
 * The death signal of prctl(2) reaches only a child, and a signal to a process group misses what
 * has left that group. The reaper is a subreaper, so it inherits every orphan below it. When the
 * program has ended, it kills them, and then ends in the same way as the program. It passes signals
 * on to the program's group, so its parent can take it for the program.
 *
 * The parent holds one end of a socket pair, the lifeline. When that end is shut down or closed,
 * the kernel itself sends SIGKILL to the program's group. Thus a command of a fault is already
 * stopped when the guardian learns of the job's death, and begins the undo.
 */
#ifndef ORDEAL_LIB_OS_REAPER_H
#define ORDEAL_LIB_OS_REAPER_H

#include <sys/types.h>

/*
 * For process.c. The caller becomes the reaper, and this returns only in its child, which is the
 * leader of a new process group. `lifeline` is the other end. Returns the reaper's pid, or -1 with
 * errno.
 */
pid_t reaper_insert(int lifeline);

#endif
