/* SPDX-License-Identifier: MIT */
/*
 * PgBouncer beside a node's PostgreSQL, where the lab file asks for it. The node's init keeps it
 * running, as a service manager would.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_POOLER_H
#define ORDEAL_TOPOLOGIES_LAB_POOLER_H

#include "topologies/lab/services/postgres.h"

#define POOLER_PROGRAM "pgbouncer"
#define POOLER_SETTINGS NODE_POOLER "/pgbouncer.ini"
#define POOLER_USERS NODE_POOLER "/userlist.txt"

bool lab_has_pooler(const struct lab_spec *spec, const struct lab_node *node);

/* Texts of the files. */
void lab_pooler_settings(const struct lab_spec *spec, struct buffer *text);
void lab_pooler_users(const struct lab_passwords *passwords, struct buffer *text);

/* How it is started on the node, as user postgres; NULL-terminated. */
const char *const *lab_pooler_argv(struct arena *arena);

#endif
