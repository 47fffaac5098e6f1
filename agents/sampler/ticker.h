/* SPDX-License-Identifier: MIT */
/*
 * A thread that does the same again and again at a fixed rate until it is told to end, and knows
 * what processor time that takes. A turn that is late is not made up for.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_TICKER_H
#define ORDEAL_AGENTS_SAMPLER_TICKER_H

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

struct ticker {
    int stop; /* eventfd, readable when it is to end */
    int64_t period_ms;
    size_t stack_bytes; /* all of it is locked in memory */
    void (*tick)(void *argument);
    void (*end)(void *argument); /* in the thread, at its end; NULL: nothing */
    void *argument;
    _Atomic int64_t cpu_ns; /* taken so far */
    pthread_t thread;
};

/* `what` it does, for the message when it cannot. The first turn is now. */
enum status ticker_start(struct ticker *ticker, const char *what, struct error *err);
/* Waits for its end until the deadline at most: a turn may hang. */
void ticker_join(struct ticker *ticker, int64_t deadline_ns);

#endif
