/* SPDX-License-Identifier: MIT */
/*
 * The probe on new connections. Each tick starts a connection and a write on a free client of its
 * group, whatever became of earlier attempts. When no client is free, the oldest attempt is given
 * up, so that the number of sockets is bounded and the schedule is kept.
 *
 * Logins are bounded too (agents/load/logins.h). While they hang, an address may already lead to
 * another server, so each attempt replaces the newest login. The oldest stays for a server that is
 * merely slow. A backend that hangs after the startup message keeps its connection slot, so only a
 * login that still waits for the answer to its SSLRequest is replaced. Where libpq sends none, the
 * attempt first pings the server with one.
 *
 * Beside another client with a fixed rate, a round-robin proxy might send every attempt to the same
 * server. An extra attempt now and then shifts the rotation.
 *
 * At the end of a run, load.pace adds attempts between the ticks. Such an attempt is made only
 * while no other is in progress, so these take at most one more connection slot.
 */
#ifndef ORDEAL_AGENTS_LOAD_FRESH_H
#define ORDEAL_AGENTS_LOAD_FRESH_H

#include "agents/load/schedule.h"
#include "agents/load/timers.h"

struct client;

struct fresh {
    struct client *clients; /* NULL: this worker has no such probe */
    size_t count, ticks;
    int64_t due_ns; /* of the next tick */
    struct schedule schedule;
    struct timer timer;
};

/* `clients` are all those of one group with pace LOAD_FRESH. */
void fresh_start(struct fresh *fresh, struct client *clients, int64_t begin_ns);
/* Its newest login on that host that may be replaced, or NULL. */
struct client *fresh_replaceable(const struct fresh *fresh, int host);
void fresh_acknowledged(const struct client *client);

#endif
