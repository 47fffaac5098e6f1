/* SPDX-License-Identifier: MIT */
/*
 * Single operations on a volume that bypass the page cache, timed. A read takes the first block of
 * the device. A write goes to an unnamed file, which ends with the call. Each blocks as long as the
 * device does.
 */
#ifndef ORDEAL_FAULTS_DISK_PROBE_H
#define ORDEAL_FAULTS_DISK_PROBE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum disk_operation { DISK_READ, DISK_WRITE, DISK_FLUSH, DISK_OPERATIONS };

/* "reads", "writes", "flushes", as the parameter `operations` names them. */
const char *disk_operation_name(enum disk_operation operation);
/* Do "operations" of parameters or of a record include it? */
bool disk_operation_chosen(const json_t *values, enum disk_operation operation);
/* The kernel sends no flush to a device without a volatile write cache. */
bool disk_takes_flushes(const json_t *record);
/* On "device" and "path" of a record. Returns 0, or the errno of the failure. */
int disk_probe(const json_t *record, enum disk_operation operation, int64_t *ret_latency_ns);

#endif
