/* SPDX-License-Identifier: MIT */
/*
 * Where PostgreSQL and the HA manager write their logs on this node.
 *
 * A source is {"files": {PATTERN: WRITTEN}, "unit"?, "own_unit"?}. PATTERN has wildcards that also
 * match rotated files; WRITTEN is the file that the daemon had open, or null. "unit" is read from
 * journald; "own_unit" is where the daemon runs.
 */
#ifndef ORDEAL_AGENTS_LOGS_SOURCES_H
#define ORDEAL_AGENTS_LOGS_SOURCES_H

#include "agents/core/session.h"

/* Add what the topology names, or else what can be found now, to `source` (an object). */
void log_source_of_postgresql(const struct session *session, json_t *source);
void log_source_of_etcd(json_t *source);
void log_source_of_manager(const struct session *session, const char *daemon, json_t *source);
bool log_source_is_known(const json_t *source);

#endif
