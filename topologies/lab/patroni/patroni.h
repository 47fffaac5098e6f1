/* SPDX-License-Identifier: MIT */
/* Patroni on the database nodes. It takes over the data directories that the lab has made. */
#ifndef ORDEAL_TOPOLOGIES_LAB_PATRONI_H
#define ORDEAL_TOPOLOGIES_LAB_PATRONI_H

#include "topologies/lab/services/postgres.h"

#define NODE_PATRONI NODE_SYSTEM "/patroni"
#define PATRONI_CONFIG NODE_PATRONI "/patroni.yml"
#define PATRONI_LOG NODE_PATRONI "/patroni.log"
#define PATRONI_ERRORS NODE_PATRONI "/stderr.log"
#define WATCHDOG_DEVICE "/run/ordeal/watchdog"
enum { PATRONI_PORT = 8008 };

/* The content of patroni.yml, which holds passwords. */
json_t *lab_patroni_config(const struct lab_spec *spec, const struct lab_node *node,
                           const struct lab_passwords *passwords);
/* How many standbys Patroni makes synchronous once all of them stream. */
int lab_patroni_synchronous(const struct lab_spec *spec);
/*
 * A node's watchdog device: a FIFO that speaks the protocol of Patroni's watchdog driver `testing`.
 * When it is armed and no keepalive comes in time, the node restarts.
 */
enum status watchdog_start(struct arena *arena, struct loop *loop, struct error *err);

#endif
