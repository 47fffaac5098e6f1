/* SPDX-License-Identifier: MIT */
/* Stands in for all of clock.c when it is linked into a test: the time is fake_now_ns. */
#ifndef ORDEAL_TESTS_UNIT_HA_CLOCK_H
#define ORDEAL_TESTS_UNIT_HA_CLOCK_H

#include <limits.h>
#include <stdio.h>

#include "lib/base/clock.h"

static int64_t fake_now_ns = 1000 * NS_PER_SECOND;

int64_t clock_boot_ns(void)
{
    return fake_now_ns;
}

int64_t clock_wall_ns(void)
{
    return fake_now_ns;
}

int64_t clock_thread_cpu_ns(void)
{
    return 0;
}

int64_t clock_process_cpu_ns(void)
{
    return 0;
}

enum status clock_boot_id(char ret_boot_id[BOOT_ID_SIZE], struct error *err)
{
    (void) err;
    snprintf(ret_boot_id, BOOT_ID_SIZE, "fake");
    return STATUS_OK;
}

int deadline_left_ms(int64_t deadline_ns)
{
    int64_t left_ms = (deadline_ns - fake_now_ns + NS_PER_MS - 1) / NS_PER_MS;

    return left_ms < 0 ? 0 : left_ms > INT_MAX ? INT_MAX : (int) left_ms;
}

void sleep_ms(int64_t ms)
{
    fake_now_ns += ms * NS_PER_MS;
}

void sleep_until(int64_t at_ns)
{
    if (at_ns > fake_now_ns)
        fake_now_ns = at_ns;
}

bool wait_more(int64_t deadline_ns, int64_t interval_ms)
{
    int left_ms = deadline_left_ms(deadline_ns);

    sleep_ms(interval_ms < left_ms ? interval_ms : left_ms);
    return left_ms > 0;
}

void clock_wall_text(int64_t wall_ns, char text[WALL_TEXT_SIZE])
{
    snprintf(text, WALL_TEXT_SIZE, "%lld", (long long) wall_ns);
}

#endif
