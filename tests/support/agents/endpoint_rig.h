/* SPDX-License-Identifier: MIT */
/*
 * The load rig behind real proxies, in the test's own network namespace:
 *
 *     PgBouncer (transaction pooling) -> HAProxy -> n1, the rig's server, or n2, its standby
 *
 * HAProxy has no health check: the test says where it leads.
 */
#ifndef ORDEAL_TESTS_SUPPORT_ENDPOINT_RIG_H
#define ORDEAL_TESTS_SUPPORT_ENDPOINT_RIG_H

#include "tests/support/agents/load_rig.h"

enum { RIG_STANDBY_PORT = 5433, RIG_HAPROXY_PORT = 5000, RIG_PGBOUNCER_PORT = 6432 };
enum { RIG_N1, RIG_N2, RIG_UNKNOWN }; /* indexes of nodes */

/* `address` NULL: the host list n1, n2. workload, probes: JSON as in load.start, or NULL. */
void endpoint_rig_plan(const char *address, int port, const char *workload, const char *probes);
/* New connections through HAProxy go to this port; old ones stay where they are. */
void endpoint_rig_route(int port);
/* PgBouncer replaces its server connections and keeps its clients. */
void endpoint_rig_repool(void);
void endpoint_rig_promote(void);
/* Stop or continue every process of n1. Its kernel goes on accepting connections. */
void endpoint_rig_freeze(bool frozen);
/* Set synchronous_standby_names on n1 by a reload. */
void endpoint_rig_sync_set(const char *names);
/* Outcomes through the endpoint so far; the worker may still be running. */
size_t endpoint_rig_outcomes(size_t worker, enum ledger_class class, uint16_t node,
                             const char *sqlstate);
/* Did the worker's latest acknowledgement come from there? */
bool endpoint_rig_writes_to(size_t worker, uint64_t node, uint32_t timeline);
/* Write a file of the test's own /tmp. */
void endpoint_rig_write(const char *path, const char *text);
/* Isolates the program and runs the tests that `add` adds; the value for main(). */
int endpoint_rig_main(const char *name, void (*add)(TCase *cases));

#endif
