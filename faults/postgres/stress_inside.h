/* SPDX-License-Identifier: MIT */
/* What the files of faults/postgres/stress.h share, and nobody else. */
#ifndef ORDEAL_FAULTS_STRESS_INSIDE_H
#define ORDEAL_FAULTS_STRESS_INSIDE_H

#include "faults/postgres/stress.h"
#include "lib/pg/pg.h"

/* A statement whose answer does not matter. */
enum status stress_execute(PGconn *connection, const char *sql, int64_t deadline_ns,
                           struct error *err);
/*
 * What was committed here did not wait for standbys, of which there may be none. Those that are
 * there have it soon, so that a failover does not take it back. The connection is done then.
 */
void stress_replicate(PGconn *connection);
/* Runs the statements that a query returns, one by one. A DO block would need PL/pgSQL. */
enum status stress_execute_each(PGconn *connection, const char *query, int64_t deadline_ns,
                                struct error *err);

#endif
