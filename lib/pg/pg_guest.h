/* SPDX-License-Identifier: MIT */
/* What Ordeal must find out about a database that it shares with an application. */
#ifndef ORDEAL_LIB_PG_GUEST_H
#define ORDEAL_LIB_PG_GUEST_H

#include "lib/base/arena.h"
#include "lib/pg/pg.h"

/* Like pg_is_pooled(), but finds Pgpool-II too. Behind other proxies the server logs an error. */
bool pg_has_pooler(PGconn *connection, int64_t deadline_ns);
/*
 * `sql`, which creates, grants or drops a schema, under the role that may do so: the login, or else
 * the role that it is configured to assume (ALTER ROLE ... SET role).
 */
const char *pg_as_creator(struct arena *arena, PGconn *connection, const char *sql,
                          int64_t deadline_ns);
/*
 * Waits until no other session has a lock in the schema; STATUS_TIMEOUT names one that has. A DROP
 * that waited instead would hold up, and then break, each pg_dump that starts meanwhile.
 */
enum status pg_await_unlocked(PGconn *connection, const char *schema, int64_t deadline_ns,
                              struct error *err);

#endif
