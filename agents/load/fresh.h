/* SPDX-License-Identifier: MIT */
/*
 * The probe on new connections. Each tick starts a connection and a write on a free client of its
 * group, whatever became of earlier attempts. When no client is free, the oldest attempt is given
 * up, so that the number of sockets is bounded and the schedule is kept.
 *
 * Beside another client with a fixed rate, a round-robin proxy might send every attempt to the same
 * server. An extra attempt now and then shifts the rotation.
 */
#ifndef ORDEAL_AGENTS_LOAD_FRESH_H
#define ORDEAL_AGENTS_LOAD_FRESH_H

#include "agents/load/schedule.h"
#include "agents/load/timers.h"

struct client;

struct fresh {
    struct client *clients; /* NULL: this worker has no such probe */
    size_t count, ticks;
    struct schedule schedule;
    struct timer timer;
};

/* `clients` are all those of one group with pace LOAD_FRESH. */
void fresh_start(struct fresh *fresh, struct client *clients, int64_t begin_ns);
void fresh_acknowledged(const struct client *client);

#endif
