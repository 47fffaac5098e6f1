/* SPDX-License-Identifier: MIT */
/*
 * A user's connection string, as a URI or as keywords and values. libpq interprets it, with its
 * environment variables and files; Ordeal only chooses among the hosts.
 *
 * Any of these hosts may be a pooler in transaction mode, whose sessions the application shares.
 * So nothing may be set for a session unless pg_is_pooled() is false: use SET LOCAL.
 */
#ifndef ORDEAL_LIB_PG_URL_H
#define ORDEAL_LIB_PG_URL_H

#include "lib/base/arena.h"
#include "lib/pg/pg.h"

/* The environment of the agent that `ordeal` starts as its child, and of that agent's children. */
#define PG_URL_VARIABLE "ORDEAL_CHILD_URL"
#define PG_URL_PASSWORD_VARIABLE "ORDEAL_CHILD_PASSWORD_FILE"
#define PG_URL_RUN_VARIABLE "ORDEAL_CHILD_RUN"

/* As for libpq: also under default_transaction_read_only, and if a standby forwards writes. */
#define PG_URL_READ_ONLY                                                                           \
    "(pg_catalog.current_setting('transaction_read_only')::pg_catalog.bool"                        \
    " OR pg_catalog.pg_is_in_recovery())"

struct pg_host {
    const char *host;    /* a name, an address or the directory of a socket */
    const char *address; /* libpq's hostaddr, or NULL */
    int port;
    const char *name; /* "HOST:PORT" */
};

struct pg_url {
    const char *secret;        /* the string itself, which may have a password */
    const char *text;          /* "USER@HOST:PORT,.../DATABASE", for messages */
    const char *password_file; /* has the latest output of the password command, or NULL */
    const char *ca_bundle;     /* stands for sslrootcert=system, or NULL */
    const char *run;           /* that an inherited one belongs to */
    const char *user, *database;
    bool seeks_primary; /* an application would skip the standbys among its hosts */
    size_t count;
    struct pg_host *items;
};

/* Of what names no file: is it meant as one, even if it is malformed? */
bool pg_is_url(const char *text);
/* Opens no connection. An error never quotes the string. */
enum status pg_url_parse(struct arena *arena, const char *text, struct pg_url *ret_url,
                         struct error *err);
/* "HOST", "HOST:PORT" or "[IPV6]:PORT"; false if it is none of these. */
bool pg_host_parse(struct arena *arena, const char *text, int default_port,
                   struct pg_host *ret_host);
/* That of the environment; NULL in an agent that is installed on a node. */
const struct pg_url *pg_url_inherited(void);
struct pg_target pg_url_target(const struct pg_url *url, const struct pg_host *host);
/*
 * Connects to the first host that is not read-only. Unless that is a pooler, the session has the
 * settings of PG_SESSION_CONTROL.
 */
enum status pg_url_connect(const struct pg_url *url, const char *application, int64_t deadline_ns,
                           PGconn **ret_connection, struct error *err);
/* The workload's schema. Several runs may share a database, so each has its own. */
const char *pg_url_schema(struct arena *arena, const char *run);
/* The name of a server in ledgers and reports, which is the `index`th of its list. */
const char *pg_host_label(struct arena *arena, const char *name, size_t index);
/* After a failed login: if the password was rejected, the password command runs again soon. */
void pg_url_login_failed(const char *sqlstate);
/* True also if the connection does not answer. */
bool pg_is_pooled(PGconn *connection, int64_t deadline_ns);

#endif
