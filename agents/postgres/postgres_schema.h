/* SPDX-License-Identifier: MIT */
/*
 * Whose schema it is. A run's table lies in the schema `ordeal`, whose comment names the run. When
 * that run died and another one follows, the schema is evidence: it gets a name of its own and
 * keeps its comment. So nobody goes by the name alone, neither to read nor to drop.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_SCHEMA_H
#define ORDEAL_AGENTS_POSTGRES_SCHEMA_H

#include <libpq-fe.h>
#include <stdint.h>

#include "faults/database.h"
#include "lib/base/error.h"

#define POSTGRES_IS_SUPERUSER(role) "(SELECT rolsuper FROM pg_roles WHERE oid = " role ")"

enum { POSTGRES_SCHEMA_SIZE = 136 }; /* every byte of a name quoted */

/* Name of this run's schema in the connection's database, quoted for SQL; STATUS_NOT_FOUND. */
enum status postgres_schema_of(PGconn *connection, const char *run, int64_t deadline_ns,
                               char ret_name[POSTGRES_SCHEMA_SIZE], struct error *err);
/*
 * STATUS_REFUSED if this is a superuser's session, and an ordinary role owns that schema or its
 * table. PostgreSQL evaluates what an owner attaches to a table with the rights of its reader.
 */
enum status postgres_schema_check_owner(PGconn *connection, const char *name, int64_t deadline_ns,
                                        struct error *err);

#endif
