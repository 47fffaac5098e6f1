/* SPDX-License-Identifier: MIT */
/*
 * The kernel's device-mapper, through the ioctls of /dev/mapper/control.
 *
 * A device has a live table, and an inactive one between a load and the resume that makes it live.
 * A table is a JSON array of segments, {"start", "length", "target", "params"}, in sectors of 512
 * bytes. Only linear, delay and flakey segments are read with their "params": those of other
 * targets may hold an encryption key.
 */
#ifndef ORDEAL_FAULTS_MAPPER_H
#define ORDEAL_FAULTS_MAPPER_H

#include <jansson.h>
#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

struct mapper_device {
    const char *name, *uuid; /* "": it has no UUID */
    bool suspended, read_only;
    json_t *live, *inactive; /* empty: there is no such table; the arena owns both */
};

/* The kernel has device-mapper, and this process may use it. */
bool mapper_available(void);
/* The kernel has that target; it loads the target's module if it must. */
bool mapper_has_target(const char *target);
/* "253:4", as mountinfo and tables name a device; 0 for any other text. */
dev_t mapper_number(const char *device);
/* STATUS_NOT_FOUND when it is not a device of device-mapper. */
enum status mapper_read(struct arena *arena, dev_t number, struct mapper_device *ret_device,
                        struct error *err);
/* Makes the table the inactive one. */
enum status mapper_load(dev_t number, const json_t *table, struct error *err);
/*
 * Makes an inactive table live, and resumes a suspended device. The kernel suspends the device,
 * swaps the tables and resumes it within this one call. The file system is not synced.
 */
enum status mapper_resume(dev_t number, struct error *err);
/* Holds back all I/O until mapper_resume(). The file system is not synced. */
enum status mapper_suspend(dev_t number, struct error *err);
/* Drops the inactive table. */
enum status mapper_clear(dev_t number, struct error *err);
/* A device without a table, whose name is also its UUID. */
enum status mapper_create(const char *name, dev_t *ret_number, struct error *err);
/* Removes the device now or, if it is open, when it is closed. Fine when there is none. */
enum status mapper_remove(const char *name, struct error *err);

/* A segment with the target linear. */
json_t *mapper_linear(json_int_t start, json_int_t length, const char *params);
/* The same sectors on the same devices, as linear segments; NULL when a segment has no "params". */
json_t *mapper_as_linear(const json_t *table);
bool mapper_uses(const json_t *table, const char *target);

#endif
