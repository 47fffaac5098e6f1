/* SPDX-License-Identifier: MIT */
/*
 * What a fault needs to know of PostgreSQL to speak SQL with it: the topology's `database` and
 * `endpoint`, as session.open brought them.
 *
 * On a database node it means this node's own server, at the address that context->peers has for
 * context->node; on any other node the servers behind the endpoint. Passwords stay in their files,
 * which exist on every node: a record names the file only.
 */
#ifndef ORDEAL_FAULTS_DATABASE_H
#define ORDEAL_FAULTS_DATABASE_H

#include "faults/fault.h"

/* The comment of the workload's schema is this and the name of the run. */
#define POSTGRES_SCHEMA_MARK "ordeal run "

struct fault_login {
    const char *user, *password_file; /* absolute path; NULL: none */
    const char *database;
};

struct fault_database {
    int version, port; /* major version */
    const char *bin;   /* folder of the server's programs, on nodes that serve a database */
    size_t host_count;
    const struct fault_peer *hosts; /* of the endpoint, in the order in which to try them */
    const char *endpoint_address;   /* a proxy, virtual IP or DNS name in front of them, or NULL */
    int endpoint_port;
    struct fault_login superuser, workload;
    struct fault_login replication; /* what standbys and base backups come as; user NULL: none */
    const char *ssl_root; /* CA file that the server's certificate is held against, or NULL */
};

#endif
