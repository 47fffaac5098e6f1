/* SPDX-License-Identifier: MIT */
/* The kernel's log buffer, /dev/kmsg. */
#ifndef ORDEAL_LIB_KERNEL_KMSG_H
#define ORDEAL_LIB_KERNEL_KMSG_H

#include <stdint.h>

struct kmsg_record {
    int64_t sequence;
    int64_t us;          /* on the host's monotonic clock */
    const char *message; /* one line, in `bytes` */
    char bytes[8192];
};

/* A descriptor at the oldest record, or -1 with errno set. */
int kmsg_open(void);
/* False after the newest record, whose `sequence` and `us` remain. Skips overwritten records. */
bool kmsg_next(int fd, struct kmsg_record *record);

#endif
