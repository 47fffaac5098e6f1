/* SPDX-License-Identifier: MIT */
#include "lib/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static int64_t read_clock(clockid_t id)
{
    struct timespec now;

    clock_gettime(id, &now);
    return (int64_t) now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

int64_t clock_boot_ns(void)
{
    return read_clock(CLOCK_BOOTTIME);
}

int64_t clock_wall_ns(void)
{
    return read_clock(CLOCK_REALTIME);
}

int64_t clock_thread_cpu_ns(void)
{
    return read_clock(CLOCK_THREAD_CPUTIME_ID);
}

int64_t clock_process_cpu_ns(void)
{
    return read_clock(CLOCK_PROCESS_CPUTIME_ID);
}

enum status clock_boot_id(char ret_boot_id[BOOT_ID_SIZE], struct error *err)
{
    static const char path[] = "/proc/sys/kernel/random/boot_id";
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return error_system(err, "could not open %s", path);
    char text[BOOT_ID_SIZE];
    ssize_t length = read(fd, text, BOOT_ID_SIZE - 1);
    close(fd);
    if (length != BOOT_ID_SIZE - 1)
        return error_set(err, STATUS_SYSTEM, "%s does not contain a boot id", path);
    text[BOOT_ID_SIZE - 1] = '\0';
    memcpy(ret_boot_id, text, BOOT_ID_SIZE);
    return STATUS_OK;
}

void clock_wall_text(int64_t wall_ns, char text[WALL_TEXT_SIZE])
{
    time_t seconds = (time_t) (wall_ns / NS_PER_SECOND);
    struct tm parts;

    gmtime_r(&seconds, &parts);
    size_t length = strftime(text, WALL_TEXT_SIZE, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(text + length, WALL_TEXT_SIZE - length, ".%03dZ",
             (int) (wall_ns % NS_PER_SECOND / NS_PER_MS));
}

static volatile sig_atomic_t distant_expired;

void deadlines_expire_distant(void)
{
    distant_expired = 1;
}

int deadline_left_ms(int64_t deadline_ns)
{
    int64_t left = deadline_ns - clock_boot_ns();

    if (left <= 0 || (distant_expired && left > NS_PER_SECOND * 24 * 3600))
        return 0;
    left = (left + NS_PER_MS - 1) / NS_PER_MS;
    return left > INT_MAX ? INT_MAX : (int) left;
}

void sleep_ms(int64_t ms)
{
    poll(NULL, 0, ms < 0 ? 0 : ms > INT_MAX ? INT_MAX : (int) ms);
}

void sleep_until(int64_t at_ns)
{
    struct timespec instant = {.tv_sec = at_ns / NS_PER_SECOND, .tv_nsec = at_ns % NS_PER_SECOND};

    while (clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &instant, NULL) == EINTR)
        continue;
}

bool wait_more(int64_t deadline_ns, int64_t interval_ms)
{
    int left_ms = deadline_left_ms(deadline_ns);

    if (left_ms == 0)
        return false;
    sleep_ms(MIN(interval_ms, left_ms));
    return true;
}
