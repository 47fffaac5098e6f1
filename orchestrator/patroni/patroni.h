/* SPDX-License-Identifier: MIT */
/* Patroni for `init` and `deploy`. manager.h describes these functions. */
#ifndef ORDEAL_ORCHESTRATOR_PATRONI_PATRONI_H
#define ORDEAL_ORCHESTRATOR_PATRONI_PATRONI_H

#include "orchestrator/discovery/manager.h"

extern const struct manager manager_patroni;

struct found_manager *patroni_read_facts(struct arena *arena, const json_t *description);
/*
 * Edits the list postgresql.pg_hba and those of the roles, but creates none. Fails unless the
 * result parses to the same document with only those lists changed.
 */
enum status patroni_edit_hba(struct arena *arena, const char *text, const json_t *rules,
                             const char **ret_text, struct error *err);

#endif
