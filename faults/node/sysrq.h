/* SPDX-License-Identifier: MIT */
/*
 * The kernel's emergency restart, by the letter b to /proc/sysrq-trigger: what a host without a
 * management controller has instead of a power switch.
 *
 * The file belongs to the whole machine, also where a container or a node of the lab sees it. So it
 * is opened in one place only, and not from inside namespaces.
 */
#ifndef ORDEAL_FAULTS_SYSRQ_H
#define ORDEAL_FAULTS_SYSRQ_H

#include "lib/base/error.h"

/*
 * `trigger` NULL: the kernel's own, which STATUS_UNSUPPORTED keeps from whoever does not have the
 * machine for himself; tests have a file of their own. Opening it does nothing.
 */
enum status sysrq_open(const char *trigger, int *ret_fd, struct error *err);
/* When this returns STATUS_OK, the machine is about to be gone. */
enum status sysrq_restart(int fd, struct error *err);

#endif
