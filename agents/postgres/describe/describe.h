/* SPDX-License-Identifier: MIT */
/*
 * postgres.describe: what decides how this member would behave as the primary, as a text for each
 * name (docs/doctor.md). orchestrator/audit/member.c says what a difference in each one means.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_DESCRIBE_H
#define ORDEAL_AGENTS_POSTGRES_DESCRIBE_H

#include "agents/postgres/describe/roles.h"
#include "lib/protocol/protocol.h"

struct describing {
    struct arena *arena;
    const struct session *session;
    const struct postgres_describe_request *request;
    int64_t deadline_ns;
    PGconn *connection;
    json_t *facts;
    struct roles roles;
};

/* Sets the fact "KIND.NAME". A NULL value says that it could not be read. */
void describe_set(const struct describing *self, const char *kind, const char *name,
                  const char *value);
/* What stands for a value that may hold a secret. Equal values give equal texts. */
const char *describe_hidden(const struct describing *self, const char *value);
/* The value itself, unless it has something like the password of a URL. */
const char *describe_shown(const struct describing *self, const char *value);

enum status describe_archiver(const struct describing *self, struct archive_command_trial *outcome,
                              struct error *err);
/* The size of the backlog above which the archiver that `command` calls drops WAL. */
struct opt_int archiver_queue_max(const struct session *session, const char *command);
/* pg_hosts.conf of PostgreSQL 19, if the server uses it. After the other facts on TLS. */
enum status describe_hosts(const struct describing *self, struct error *err);
void describe_hosts_file(const struct describing *self, const char *path);
void describe_needs(const struct describing *self);
bool describe_lacks_library(const struct describing *self, const char *name);
/* Appends a member_login for each member of the request's replicate_from. */
enum status describe_replication(const struct describing *self, json_t *logins, struct error *err);

#endif
