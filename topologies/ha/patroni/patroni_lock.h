/* SPDX-License-Identifier: MIT */
/*
 * Follows Patroni's leader lock while writes are stalled, and reports ha.expire and ha.elect. It
 * runs in callbacks of the loop, so that a member that hangs does not delay it.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_PATRONI_LOCK_H
#define ORDEAL_TOPOLOGIES_HA_PATRONI_LOCK_H

#include "topologies/ha/watch.h"

struct patroni_lock;

/* The watch has seen a primary, and outlives the result. */
struct patroni_lock *patroni_lock_follow(struct ha *ha, const struct watch *watch);
void patroni_lock_end(struct patroni_lock *lock); /* NULL is allowed */

#endif
