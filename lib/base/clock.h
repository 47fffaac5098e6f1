/* SPDX-License-Identifier: MIT */
/*
 * Clocks. Everything that Ordeal measures or waits for uses CLOCK_BOOTTIME, because the wall clock
 * is itself a target and CLOCK_MONOTONIC stops while a machine is suspended.
 */
#ifndef ORDEAL_LIB_CLOCK_H
#define ORDEAL_LIB_CLOCK_H

#include <stdint.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/error.h"

constexpr int64_t NS_PER_MS = 1000000;
constexpr int64_t NS_PER_SECOND = 1000000000;

int64_t clock_boot_ns(void); /* since boot */
int64_t clock_wall_ns(void); /* since 1970, for people to read only */
/* Processor time taken so far by the calling thread, and by its whole process. */
int64_t clock_thread_cpu_ns(void);
int64_t clock_process_cpu_ns(void);

/* The kernel's boot id, 36 characters and a NUL. */
enum { BOOT_ID_SIZE = 37 };
enum status clock_boot_id(char ret_boot_id[BOOT_ID_SIZE], struct error *err);

/* Whether boot_id, from a record, names the boot that runs now: nothing that lived only in memory
 * outlasts it. */
static inline enum status clock_is_this_boot(const char *boot_id, bool *ret_same, struct error *err)
{
    char now[BOOT_ID_SIZE];
    enum status status = clock_boot_id(now, err);

    *ret_same = status == STATUS_OK && strcmp(boot_id, now) == 0;
    return status;
}

/* "2026-11-30T13:33:19.123Z" for a wall-clock instant. */
enum { WALL_TEXT_SIZE = 32 };
void clock_wall_text(int64_t wall_ns, char text[WALL_TEXT_SIZE]);

/* A point of boot time by which something must have happened. */
static inline int64_t deadline_in_ms(int64_t ms)
{
    return clock_boot_ns() + ms * NS_PER_MS;
}

/* The earlier of `deadline_ns` and `ms` from now. */
static inline int64_t deadline_within_ms(int64_t deadline_ns, int64_t ms)
{
    int64_t limit_ns = deadline_in_ms(ms);

    return MIN(limit_ns, deadline_ns);
}

/* Milliseconds left, rounded up, at least 0 and at most INT_MAX: what poll() wants. */
int deadline_left_ms(int64_t deadline_ns);

static inline bool deadline_passed(int64_t deadline_ns)
{
    return deadline_left_ms(deadline_ns) == 0;
}

/*
 * A job that runs as long as it makes progress has a deadline that is a week away. After this call,
 * every deadline more than a day away has passed, so that the job ends as after any timeout. A
 * signal handler may call it.
 */
void deadlines_expire_distant(void);

/* Sleeps for `ms`, or until a signal is handled. */
void sleep_ms(int64_t ms);
/* Sleeps until that boot time, precisely. Signals do not end the sleep. */
void sleep_until(int64_t at_ns);

/*
 * For waiting on a condition: false if the deadline has passed. Otherwise sleeps for `interval_ms`,
 * at most until the deadline, so that the condition is tested once more at the deadline.
 *
 *     while (!is_ready())
 *         if (!wait_more(deadline_ns, 20))
 *             return error_set(err, STATUS_TIMEOUT, ...);
 */
[[nodiscard]] bool wait_more(int64_t deadline_ns, int64_t interval_ms);

#endif
