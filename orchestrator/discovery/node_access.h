/* SPDX-License-Identifier: MIT */
/*
 * A host's running PostgreSQL and Patroni, reached as root through SSH, without Ordeal's agent or
 * roles. Nothing is written on the host, and no secret gets into an argument list or a result.
 *
 * The node_*_command() functions only prepare a command, for remote_run() or remote_run_all().
 * node_result() or node_json() then interprets it.
 */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_NODE_ACCESS_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_NODE_ACCESS_H

#include <jansson.h>

#include "topologies/ssh/remote.h"

/*
 * Runs `sql` in psql as a superuser of the server in the directory `data`, and stops at the first
 * error. The output has rows only, unaligned. `database` NULL: postgres, or else template1.
 * The session overrides search_path (pg_catalog), role, the timeouts, client_min_messages and the
 * default_transaction_* settings, so it does not show their configured values.
 */
struct remote_command node_sql_command(struct arena *arena, struct remote *remote, const char *data,
                                       const char *database, const char *sql);

/*
 * Describes the Patroni that manages `data`, or with NULL the only one on the host:
 *
 *     pid, user, version   its process, that process's user name, and Patroni's version
 *     program, python      absolute paths; `program` is null after `python -m patroni`
 *     config_path          the file or directory that it was started with, or null
 *     config_files         the files read from there, in order
 *     hba_config_file      the last of them that sets postgresql.pg_hba, or null
 *     hba_source           where the rules in force are kept: "dcs", "local" (that file),
 *                          "environment", or "file" if Patroni does not write pg_hba.conf
 *     local                those files merged with its PATRONI_* variables
 *     config               the effective configuration: `local` over the cached dynamic one
 *
 * A secret's key stays, with the value "[removed]".
 */
struct remote_command node_patroni_command(struct arena *arena, struct remote *remote,
                                           const char *data);
/*
 * A request to that Patroni's REST API, with the credentials of its own configuration. `body` may
 * be NULL. The result is {"status": 200, "body": JSON or text}, with secrets removed as above.
 */
struct remote_command node_patroni_request_command(struct arena *arena, struct remote *remote,
                                                   const char *data, const char *method,
                                                   const char *path, const json_t *body);
/*
 * For deploy: another action of patroni.py, with `input` (or NULL) as JSON on stdin. Unlike the
 * commands above, these may change Patroni or print a secret.
 */
struct remote_command node_patroni_action_command(struct arena *arena, struct remote *remote,
                                                  const char *data, const char *action,
                                                  const json_t *input);

/*
 * STATUS_NOT_FOUND: PostgreSQL or Patroni does not run there. STATUS_REFUSED: no superuser login
 * works. STATUS_DATABASE: a statement failed. Otherwise the command's own status.
 */
MUST_CHECK enum status node_result(const struct remote_command *command, struct error *err);
/* The same, and the output as one JSON object or array, which the arena owns. */
MUST_CHECK enum status node_json(struct arena *arena, const struct remote_command *command,
                                 json_t **ret_json, struct error *err);

#endif
