/* SPDX-License-Identifier: MIT */
/*
 * Connection strings as JSON objects of keywords and values.
 *
 * PQconninfoParse() refuses keywords that are newer than the linked libpq, and `pg_basebackup -R`
 * of a newer server writes some into every primary_conninfo. Here they are kept, also in a URI.
 */
#ifndef ORDEAL_LIB_PG_CONNINFO_H
#define ORDEAL_LIB_PG_CONNINFO_H

#include <jansson.h>

#include "lib/base/arena.h"

/* Owned by the arena. Empty if the text is empty or malformed. */
json_t *conninfo_parse(struct arena *arena, const char *text);
const char *conninfo_text(struct arena *arena, const json_t *options);

#endif
