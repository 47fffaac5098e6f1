/* SPDX-License-Identifier: MIT */
/*
 * The primary_conninfo with which a standby follows another server: the owner's, with a new host.
 *
 * A password is never written back, because the server logs every new value of a setting.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_UPSTREAM_H
#define ORDEAL_AGENTS_POSTGRES_UPSTREAM_H

#include "agents/core/method.h"

/* Keeps the options of `current` in a file, for the time in which the setting is empty. */
enum status postgres_upstream_save(const struct session *session, const char *current,
                                   struct error *err);
/* What was saved, or "". */
const char *postgres_upstream_saved(struct arena *arena, const struct session *session);
void postgres_upstream_forget(const struct session *session);
/*
 * `current`, or else what was saved, with the address of `source`, the node's application_name and
 * a dbname. If the owner's login does not work there, that of the topology's replication user
 * replaces it. The caller passes the result to postgres_passfile_update().
 */
const char *postgres_upstream(struct arena *arena, const struct method_call *call,
                              const struct fault_peer *source, const char *current);

#endif
