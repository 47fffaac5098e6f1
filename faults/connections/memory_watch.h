/* SPDX-License-Identifier: MIT */
/*
 * The memory of a server, read by a child: with many sessions that takes seconds, and whoever waits
 * for it serves no client meanwhile.
 *
 *     memory_watch_ask(watch);
 *     ... serve clients ...
 *     if (memory_watch_take(watch, &sight)) ...      once for each time that it was asked
 */
#ifndef ORDEAL_FAULTS_MEMORY_WATCH_H
#define ORDEAL_FAULTS_MEMORY_WATCH_H

#include "faults/connections/server_memory.h"

struct memory_sight {
    int64_t begun_ns; /* boot time */
    bool in;          /* somebody let us in: the memory is known */
    struct server_memory memory;
};

struct memory_watch {
    struct server_watch server;
    int fd; /* to the child, which dies with this process */
    bool asked;
};

/* `watch` and what its server points to must live as long. */
enum status memory_watch_start(struct memory_watch *watch, struct error *err);
/* To look once more; false: it still looks, and is let alone. */
bool memory_watch_ask(struct memory_watch *watch);
/* False: there is nothing new. Never waits. */
bool memory_watch_take(struct memory_watch *watch, struct memory_sight *ret_sight);

#endif
