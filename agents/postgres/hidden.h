/* SPDX-License-Identifier: MIT */
/* Catalogs and functions that a hardened database has revoked from PUBLIC. */
#ifndef ORDEAL_AGENTS_POSTGRES_HIDDEN_H
#define ORDEAL_AGENTS_POSTGRES_HIDDEN_H

#include <jansson.h>

#include "lib/pg/pg.h"

enum { HIDDEN_SIZE = 512 };

/* Those that a run would use, separated by ", ". */
enum status hidden_list(PGconn *connection, int64_t deadline_ns, char ret_names[HIDDEN_SIZE],
                        struct error *err);
/* A query for one JSON value, to which a hidden catalog looks empty. `value` is $1, or NULL. */
enum status hidden_query(PGconn *connection, const char *sql, const char *value,
                         int64_t deadline_ns, json_t **ret_json, struct error *err);
/* Adds "unknown" for each setting that the protocol requires and the server does not show. */
void hidden_fill_settings(json_t *settings);

#endif
