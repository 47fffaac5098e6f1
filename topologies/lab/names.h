/* SPDX-License-Identifier: MIT */
/* The paths, roles and databases that every lab has. */
#ifndef ORDEAL_TOPOLOGIES_LAB_NAMES_H
#define ORDEAL_TOPOLOGIES_LAB_NAMES_H

#define LAB_CACHE "/var/cache/ordeal" /* where make installs PostgreSQL and HA managers */
#define LAB_ROOT "/var/lib/ordeal/labs"
/* PATH of the supervisor and of everything that runs on a node. */
#define LAB_SEARCH_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

/* Paths on a node: where its volumes system, data and wal are mounted, and what lies there. */
#define NODE_SYSTEM "/var/lib/ordeal"
#define NODE_DATA "/var/lib/postgresql"
#define NODE_WAL "/srv"
#define NODE_PKI NODE_SYSTEM "/pki"
#define NODE_SECRETS NODE_SYSTEM "/secrets"
#define NODE_AGENT NODE_SYSTEM "/agent"
#define NODE_POSTGRES NODE_SYSTEM "/postgresql"
#define NODE_BIN NODE_SYSTEM "/postgresql-bin" /* a link, in a lab that can be upgraded */
#define NODE_POOLER NODE_SYSTEM "/pooler"
#define NODE_STORE NODE_SYSTEM "/store"
#define NODE_ARCHIVE "/mnt"                  /* the repository, the same for all nodes */
#define NODE_ARCHIVER "/run/ordeal/archiver" /* the folder of the archiver's program */
#define ARCHIVE_STANZA "ordeal"

#define USER_ADMIN "ordeal_admin"
#define USER_LOAD "ordeal_load"
#define USER_REPLICATION "ordeal_replication"
#define DATABASE_LOAD "ordeal"
#define LAB_APPLICATION "app" /* its role and its database */

#endif
