/* SPDX-License-Identifier: MIT */
/*
 * How fast a control group gets its memory back from swap: a limit of its reads from the disks that
 * hold swap. A server that is short of memory hardly notices it above an NVMe, and stands still
 * above a slow disk.
 */
#ifndef ORDEAL_FAULTS_SWAP_READS_H
#define ORDEAL_FAULTS_SWAP_READS_H

#include <stdint.h>

#include "faults/disk/disk_limits.h"
#include "lib/base/error.h"

/*
 * As disk_limits_record(), for DISK_READS of the disks with swap; changes nothing. `group` is that
 * of the controller "blkio", `sysfs` NULL: "/sys". STATUS_UNSUPPORTED without swap, or where no
 * disk can be found below it.
 */
enum status swap_reads_record(struct arena *arena, const char *group, const char *sysfs,
                              int64_t per_second, struct disk_limits *record, struct error *err);

#endif
