/* SPDX-License-Identifier: MIT */
/*
 * SQL with the PostgreSQL of the node on which a fault acts.
 *
 * How to reach it stands in the fault's record, since an undo runs in a fresh process that knows
 * nothing else. Sessions are a superuser's, have no settings of their own beside those of
 * lib/pg/pg.h, so that they see what the server gives to everybody, and write nothing that would
 * have to wait for standbys.
 */
#ifndef ORDEAL_FAULTS_LOCAL_SERVER_H
#define ORDEAL_FAULTS_LOCAL_SERVER_H

#include "faults/fault.h"
#include "lib/pg/pg.h"

/* The node serves a PostgreSQL, and somebody may log in there. */
MUST_CHECK enum status needs_local_server(const struct fault_context *context, struct error *err);
/* {"address", "port", "user", "password_file"?, "ssl_root"?} for a record; NULL without a server.
 * A "database" may be added: the server's own is the default.
 */
json_t *local_server_json(const struct fault_context *context);
/* `server` as above; STATUS_INVALID when it is none. Waits for three seconds at most. */
MUST_CHECK enum status local_server_connect(const json_t *server, int64_t deadline_ns,
                                            PGconn **ret_connection, struct error *err);
/* First column of the only row, parsed: JSON that PostgreSQL made. */
MUST_CHECK enum status local_server_json_query(PGconn *connection, const char *sql, int count,
                                               const char *const *values, int64_t deadline_ns,
                                               json_t **ret_json, struct error *err);
/*
 * What can be done by a server that runs, and on the disk of one that is down: done by whichever
 * way is open. A server that starts or ends meanwhile is asked again the other way, for five
 * seconds at most.
 */
MUST_CHECK enum status local_server_either_way(
    const char *data_directory,
    enum status (*by_server)(const void *argument, int64_t deadline_ns, struct error *err),
    enum status (*on_disk)(const void *argument, int64_t deadline_ns, struct error *err),
    const void *argument, int64_t deadline_ns, struct error *err);
/*
 * The end of an observe() that had to ask a server: a server that gives no answer is no error, but
 * an effect that is not known. `why` is of `status`; other errors are copied to `err`.
 */
MUST_CHECK enum status local_server_observed(enum status status, const struct error *why,
                                             struct observation *ret_observation,
                                             struct error *err);

#endif
