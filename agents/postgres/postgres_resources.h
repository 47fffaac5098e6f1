/* SPDX-License-Identifier: MIT */
/* The part of postgres.preflight about what a server can run out of. */
#ifndef ORDEAL_AGENTS_POSTGRES_RESOURCES_H
#define ORDEAL_AGENTS_POSTGRES_RESOURCES_H

#include "agents/postgres/postgres_local.h"

/* Adds cores, memory and the MultiXact member space. What cannot be read is left out. */
void postgres_add_resources(PGconn *connection, const char *data, int64_t deadline_ns,
                            json_t *facts);

#endif
