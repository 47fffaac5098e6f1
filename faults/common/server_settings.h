/* SPDX-License-Identifier: MIT */
/*
 * Settings of a PostgreSQL that runs: what they are, whether its configuration file can change
 * them, and how it is told to.
 */
#ifndef ORDEAL_FAULTS_SERVER_SETTINGS_H
#define ORDEAL_FAULTS_SERVER_SETTINGS_H

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/pg/pg.h"

/*
 * {"started", "waiting", "settings": [{"context", "source", "value", "shown", "pending"}]}:
 * `started` tells one postmaster from the next, and `waiting` names a setting that waits for it.
 * Of each of `list` (lists have a "name" in each item) it is what a session begins with, `shown`
 * as people have it; without a context nobody knows that name.
 */
enum status server_settings_read(PGconn *connection, const json_t *list, int64_t deadline_ns,
                                 json_t **ret_seen, struct error *err);
/*
 * Can a line of postgresql.auto.conf bring {"name", "value"} into force, and its end take it back?
 * `seen` is its item of the look. STATUS_UNSUPPORTED with the reason. With "dcs": true the
 * HA manager sets it instead, so it may be on the command line.
 */
enum status server_settings_check(const json_t *setting, const json_t *seen, bool restart,
                                  struct error *err);
/* STATUS_INVALID if the server rejects a value. It judges only those that a session may set. */
enum status server_settings_try(PGconn *connection, const json_t *list, int64_t deadline_ns,
                                struct error *err);
/* STATUS_UNSUPPORTED, with the cause, if this server's owner has disabled ALTER SYSTEM. */
enum status server_settings_alterable(PGconn *connection, const char *data_directory,
                                      int64_t deadline_ns, struct error *err);
/* ALTER SYSTEM; `value` NULL: the line goes. In force after a reload. */
enum status server_settings_alter(PGconn *connection, const char *name, const char *value,
                                  int64_t deadline_ns, struct error *err);
/* Returns when every new session begins with what the files say; names the line that is wrong. */
enum status server_settings_reload(PGconn *connection, int64_t deadline_ns, struct error *err);

#endif
