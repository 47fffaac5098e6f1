/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_LIB_OS_CORES_H
#define ORDEAL_LIB_OS_CORES_H

#include <sys/types.h>

/* The host's cores, or fewer by the CPU affinity of that process or a quota of its cgroups. */
double cores_usable_by(pid_t pid);

#endif
