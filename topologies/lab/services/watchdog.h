/* SPDX-License-Identifier: MIT */
/* A node's watchdog device: a FIFO that speaks the protocol of Patroni's watchdog driver `testing`.
 * When it is armed and no keepalive comes in time, the node restarts. */
#ifndef ORDEAL_TOPOLOGIES_LAB_WATCHDOG_H
#define ORDEAL_TOPOLOGIES_LAB_WATCHDOG_H

#include "lib/base/arena.h"
#include "lib/os/loop.h"

#define WATCHDOG_DEVICE "/run/ordeal/watchdog"

/* In the init of the node, for as long as its loop runs. */
MUST_CHECK enum status watchdog_start(struct arena *arena, struct loop *loop, struct error *err);

#endif
