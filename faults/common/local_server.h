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
enum status needs_local_server(const struct fault_context *context, struct error *err);
/* Without `database`, a session uses the server's default. */
STRUCT(local_server, REQUIRED(TEXT, address, .filled = true, UNDO_NEEDS),
       REQUIRED(BITS(16), port, UNDO_NEEDS), REQUIRED(TEXT, user, UNDO_NEEDS),
       OPTIONAL(TEXT, password_file, UNDO_NEEDS), OPTIONAL(TEXT, ssl_root, UNDO_NEEDS),
       OPTIONAL(TEXT, database, UNDO_NEEDS));

/* It is `damaged` if the node has no server or no superuser. */
struct local_server local_server_of(const struct fault_context *context);
/* STATUS_INVALID for a damaged one. Waits for three seconds at most. */
enum status local_server_connect(const struct local_server *server, int64_t deadline_ns,
                                 PGconn **ret_connection, struct error *err);
/* The same with the server and the deadline of the context. */
enum status local_server_open(const struct fault_context *context, PGconn **ret_connection,
                              struct error *err);
/* First column of the only row, parsed: JSON that PostgreSQL made. */
enum status local_server_json_query(PGconn *connection, const char *sql, int count,
                                    const char *const *values, int64_t deadline_ns,
                                    json_t **ret_json, struct error *err);
/*
 * Does any server process run in the directory? postmaster.pid alone does not tell: it does not
 * name orphaned backends, and its PID may belong to another PID namespace.
 */
bool local_server_runs(const char *data_directory);
/*
 * What can be done by a server that runs, and on the disk of one that is down: done by whichever
 * way is open. A server that starts or ends meanwhile is asked again the other way, for five
 * seconds at most.
 */
enum status local_server_either_way(
    const char *data_directory,
    enum status (*by_server)(const void *argument, int64_t deadline_ns, struct error *err),
    enum status (*on_disk)(const void *argument, int64_t deadline_ns, struct error *err),
    const void *argument, int64_t deadline_ns, struct error *err);
/*
 * The end of an observe() that had to ask a server: a server that gives no answer is no error, but
 * an effect that is not known. `why` is of `status`; other errors are copied to `err`.
 */
enum status local_server_observed(enum status status, const struct error *why,
                                  struct observation *ret_observation, struct error *err);

#endif
