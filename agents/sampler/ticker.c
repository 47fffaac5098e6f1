/* SPDX-License-Identifier: MIT */
#include "agents/sampler/ticker.h"

#include <errno.h>
#include <poll.h>
#include <time.h>

#include "lib/base/clock.h"

static bool told_to_stop(const struct ticker *ticker, int64_t until_ns)
{
    struct pollfd fd = {.fd = ticker->stop, .events = POLLIN};

    return poll(&fd, 1, deadline_left_ms(until_ns)) > 0;
}

static void *run(void *argument)
{
    struct ticker *ticker = argument;
    int64_t due_ns = clock_boot_ns();

    while (!told_to_stop(ticker, due_ns)) {
        ticker->tick(ticker->argument);
        ticker->cpu_ns = clock_thread_cpu_ns();
        while (due_ns <= clock_boot_ns())
            due_ns += ticker->period_ms * NS_PER_MS;
    }
    if (ticker->end != NULL)
        ticker->end(ticker->argument);
    return NULL;
}

enum status ticker_start(struct ticker *ticker, const char *what, struct error *err)
{
    pthread_attr_t attributes;

    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, ticker->stack_bytes);
    errno = pthread_create(&ticker->thread, &attributes, run, ticker);
    pthread_attr_destroy(&attributes);
    return errno == 0 ? STATUS_OK : error_system(err, "could not start the thread that %s", what);
}

void ticker_join(struct ticker *ticker, int64_t deadline_ns)
{
    struct timespec until;
    int64_t left_ns = deadline_ns - clock_boot_ns();

    clock_gettime(CLOCK_REALTIME, &until);
    left_ns += until.tv_nsec;
    until.tv_sec += left_ns / NS_PER_SECOND;
    until.tv_nsec = left_ns % NS_PER_SECOND;
    pthread_timedjoin_np(ticker->thread, NULL, &until);
}
