/* SPDX-License-Identifier: MIT */
/*
 * The settings of Ordeal's sessions, which outrank those of the server, database and role. One
 * table says what each kind of session sets; the functions spell it for each way to a server.
 * synchronous_commit is not in it: that is under test, or the caller's choice.
 *
 * `version` is a major version; with 0, only what all supported versions know is set.
 */
#ifndef ORDEAL_LIB_PG_SESSION_H
#define ORDEAL_LIB_PG_SESSION_H

#include "lib/base/buffer.h"

enum pg_session_kind {
    PG_SESSION_CONTROL,  /* asks or changes a server: no setting may stop it or alter an answer */
    PG_SESSION_WORKLOAD, /* is limited and fenced as an application's transactions are */
    PG_SESSION_FAULT,    /* a client that misbehaves on purpose, which no timeout may end */
    PG_SESSION_PROGRAM   /* of another program, which logs in with a role of its own */
};

enum { PG_SESSION_TEXT_MAX = 2048 }; /* of what each function appends */

/* What a libpq connection sets before its version is known. `role` cannot wait for a SET. */
#define PG_SESSION_STARTUP "-c client_min_messages=warning -c search_path=pg_catalog -c role=none"

/* Before a query in the same message: a standby refuses any snapshot under `serializable`. */
#define PG_READ_COMMITTED "SET LOCAL transaction_isolation='read committed';"

/*
 * A query of one value that sees the settings as they are configured, without a control session's
 * own. transaction_timeout is left alone unless `all` holds: it would apply to this very query.
 */
#define PG_AS_CONFIGURED(query, all)                                                               \
    "SELECT (" query ") FROM (SELECT count(set_config(name, NULL, true)) FROM pg_settings"         \
    " WHERE source = 'session' AND name <> 'client_encoding'"                                      \
    " AND (name <> 'transaction_timeout' OR " all ")) AS undone WHERE undone.count >= 0"

/*
 * The rows of pg_settings that a restart changes. PostgreSQL keeps pending_restart set after the
 * line that caused it has been removed again.
 */
#define PG_PENDING_SETTINGS                                                                        \
    "(SELECT * FROM pg_settings WHERE pending_restart AND (source = 'configuration file'"          \
    " OR lower(name) IN (SELECT lower(name) FROM pg_file_settings)))"

/* " -c name=value" for each, for the connection parameter `options` or PGOPTIONS. */
void pg_session_options(struct buffer *text, enum pg_session_kind kind, int version);
/* "SET name=value;" for each. Unlike options, these leave pg_settings.reset_val as configured. */
void pg_session_statements(struct buffer *text, enum pg_session_kind kind, int version,
                           bool superuser);
/* "SET LOCAL name=value;" for each that matters within a transaction, for use behind a pooler. */
void pg_session_local(struct buffer *text, enum pg_session_kind kind, int version);
/*
 * A statement for a connection that may lead to a pooler, whose sessions must stay as they are: it
 * sets them only if the server process is the one that was named at the login.
 */
void pg_session_unless_pooled(struct buffer *text, enum pg_session_kind kind, int version,
                              int backend_pid);

#endif
