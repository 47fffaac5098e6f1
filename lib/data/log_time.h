/* SPDX-License-Identifier: MIT */
/* The timestamps of log lines, as PostgreSQL, Patroni, etcd, journald and the agent write them. */
#ifndef ORDEAL_LIB_DATA_LOG_TIME_H
#define ORDEAL_LIB_DATA_LOG_TIME_H

#include <stddef.h>
#include <stdint.h>

struct log_time {
    bool found;
    bool local;    /* it names no offset from UTC, and `ms` reads it as UTC */
    int64_t ms;    /* since 1970 */
    size_t prefix; /* the length of the timestamp, if the line begins with it */
};

/* "2026-12-26 17:17:22.847 UTC", "2026-12-26T17:17:22+0100" ..., near the start of a line. */
struct log_time log_time_of(const char *line);
/*
 * The offset from UTC that puts the most of these local times into [from_ms, to_ms]. Of offsets
 * that are as good, it prefers whole hours, and then the smallest.
 */
int64_t log_time_zone_ms(const int64_t *local_ms, size_t count, int64_t from_ms, int64_t to_ms);

#endif
