/* SPDX-License-Identifier: MIT */
/*
 * A host's running PostgreSQL and HA manager, reached as root through SSH, without Ordeal's agent
 * or roles. No secret gets into an argument list.
 *
 * The node_*_command() functions only prepare a command, for remote_run() or remote_run_all().
 * node_result() or node_json() then interprets it.
 */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_NODE_ACCESS_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_NODE_ACCESS_H

#include "orchestrator/discovery/manager.h"
#include "topologies/ssh/remote.h"

/*
 * Runs `sql` in psql as a superuser of the server in the directory `data`, and stops at the first
 * error. The output has rows only, unaligned. `database` NULL: postgres, or else template1.
 * The session overrides search_path (pg_catalog), role, the timeouts, client_min_messages and the
 * default_transaction_* settings, so it does not show their configured values.
 */
struct remote_command node_sql_command(struct arena *arena, struct remote *remote, const char *data,
                                       const char *database, const char *sql);

/* An action of the manager that runs `data`, with its arguments, and `input` (or NULL) on stdin. */
struct remote_command node_manager_command(struct arena *arena, struct remote *remote,
                                           const struct manager *manager, const char *data,
                                           const char *const action[3], const json_t *input);

/*
 * STATUS_NOT_FOUND: PostgreSQL or the manager does not run there. STATUS_REFUSED: no superuser
 * login works. STATUS_DATABASE: a statement failed. Otherwise the command's own status.
 */
enum status node_result(const struct remote_command *command, struct error *err);
/* The same, and the output as one JSON object or array, which the arena owns. */
enum status node_json(struct arena *arena, const struct remote_command *command, json_t **ret_json,
                      struct error *err);

#endif
