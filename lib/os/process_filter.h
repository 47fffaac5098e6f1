/* SPDX-License-Identifier: MIT */
/* A child whose system calls, and those of its descendants, pass through a seccomp(2) filter. */
#ifndef ORDEAL_LIB_PROCESS_FILTER_H
#define ORDEAL_LIB_PROCESS_FILTER_H

#include <linux/filter.h>

#include "lib/os/process.h"

/* Like process_start_on(). If the caller lacks CAP_SYS_ADMIN, the child cannot gain privileges. */
MUST_CHECK enum status process_start_filtered(const struct process_spec *spec, const int fds[3],
                                              const struct sock_fprog *filter,
                                              struct process *ret_process, struct error *err);

#endif
