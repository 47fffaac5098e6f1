/* SPDX-License-Identifier: MIT */
/* What an ordinary role can learn and do through a connection string (lib/pg/pg_url.h). */
#ifndef ORDEAL_AGENTS_POSTGRES_URL_SERVER_H
#define ORDEAL_AGENTS_POSTGRES_URL_SERVER_H

#include "agents/core/session.h"

/*
 * pg_url_connect(), for up to 20 s once the server has been seen: after a failover, caches of DNS
 * answers lead to the former primary now and then.
 */
enum status url_server_connect(const struct session *session, int64_t deadline_ns,
                               PGconn **ret_connection, struct error *err);
/* The reply of postgres.state. A server that does not answer is no error. */
json_t *url_server_describe(const struct session *session, int64_t deadline_ns);
/* Adds `access` to the reply of postgres.preflight. */
enum status url_server_access(PGconn *connection, int64_t deadline_ns, json_t *facts,
                              struct error *err);
/* Begins a transaction with the settings of a control session, which a pooler does not keep. */
enum status url_server_begin(PGconn *connection, int64_t deadline_ns, struct error *err);
/* Drops all schemas of a run. */
enum status url_server_drop(PGconn *connection, const char *run, int64_t deadline_ns,
                            bool *ret_existed, struct error *err);
/* Repeats `begin` until its transaction can write: a pool may have connections to a standby, too.
 */
enum status url_server_begin_on_primary(PGconn *connection, const char *begin, int64_t deadline_ns,
                                        struct error *err);

#endif
