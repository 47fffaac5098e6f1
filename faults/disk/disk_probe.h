/* SPDX-License-Identifier: MIT */
/*
 * Single operations on a volume that bypass the page cache, timed. A read takes the first block of
 * the device. A write goes to an unnamed file, which ends with the call. Each blocks as long as the
 * device does.
 */
#ifndef ORDEAL_FAULTS_DISK_PROBE_H
#define ORDEAL_FAULTS_DISK_PROBE_H

#include <stdint.h>

enum disk_operation { DISK_READ, DISK_WRITE, DISK_FLUSH, DISK_OPERATIONS };

/* "reads", "writes", "flushes", as the parameter `operations` names them. */
const char *disk_operation_name(enum disk_operation operation);
/* Does this value of `operations` include it? */
bool disk_operation_chosen(const char *chosen, enum disk_operation operation);
/* The kernel sends no flush to a device without a volatile write cache. */
bool disk_takes_flushes(const char *device);
/* `device` is a number, mounted on `path`. Returns 0, or the errno of the failure. */
int disk_probe(const char *device, const char *path, enum disk_operation operation,
               int64_t *ret_latency_ns);

#endif
