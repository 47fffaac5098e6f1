/* SPDX-License-Identifier: MIT */
/*
 * How a volume is just now, as somebody finds it who uses it. The look never hangs: what could, a
 * write, is tried by a child that is left to its end. It asks for a file to be removed that nobody
 * has; that waits like every other write, and changes nothing when it goes on.
 */
#ifndef ORDEAL_FAULTS_DISK_HEALTH_H
#define ORDEAL_FAULTS_DISK_HEALTH_H

#include <stdint.h>

#include "lib/base/error.h"

enum disk_health {
    DISK_ANSWERS,
    DISK_HANGS,      /* a write waits in the kernel */
    DISK_FAILS,      /* every access fails */
    DISK_READ_ONLY,  /* mounted so, or ext4 has met an error */
    DISK_NOT_MOUNTED /* what lies there is the folder below */
};

struct disk_state {
    enum disk_health health;
    int64_t hung_ms; /* for so long the write had waited when the look was over */
};

/* `point`: where the volume is mounted. */
enum status disk_look(const char *point, struct disk_state *ret_state, struct error *err);
/* The same for a volume that a fault has frozen: a short wait already counts as a hang. */
enum status disk_look_frozen(const char *point, struct disk_state *ret_state, struct error *err);
/* For how long a direct read of the device, such as "253:4", hung; 0: it ended. */
enum status disk_try_read(const char *device, int64_t *ret_hung_ms, struct error *err);
/* "answers", "takes no writes" ... */
const char *disk_health_text(enum disk_health health);

#endif
