/* SPDX-License-Identifier: MIT */
/*
 * What a fault may know of PostgreSQL (faults/database.h), as it stands in the record of a fault:
 * an undo in a fresh process has no session to ask.
 */
#ifndef ORDEAL_AGENTS_FAULT_DATABASE_H
#define ORDEAL_AGENTS_FAULT_DATABASE_H

#include "agents/core/session.h"
#include "faults/database.h"

/* NULL for a topology without a database. */
json_t *fault_database_json(const struct session *session);
/* NULL for NULL; `json` must live as long as the arena. */
const struct fault_database *fault_database_read(struct arena *arena, const json_t *json);

#endif
