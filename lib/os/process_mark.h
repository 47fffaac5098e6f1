/* SPDX-License-Identifier: MIT */
/*
 * Processes found by a variable in their environment. Descendants inherit it, also those that leave
 * their process group or outlive their parent.
 */
#ifndef ORDEAL_LIB_OS_PROCESS_MARK_H
#define ORDEAL_LIB_OS_PROCESS_MARK_H

#include <stddef.h>

/* Sends SIGKILL to each process that was started with `mark`, "NAME=value". Returns how many. */
size_t process_kill_marked(const char *mark);

#endif
