/* SPDX-License-Identifier: MIT */
/* Whether a file in the data directory of a running server belongs to no relation. */
#ifndef ORDEAL_AGENTS_VERIFY_ORPHAN_FILE_H
#define ORDEAL_AGENTS_VERIFY_ORPHAN_FILE_H

#include "agents/core/session.h"

/*
 * `name` is relative to the data directory, such as "base/5/16384_vm". `connection` is that of a
 * superuser, in any database. An error means that the answer is unknown.
 */
enum status orphan_file_check(const struct session *session, PGconn *connection, const char *name,
                              int64_t deadline_ns, bool *ret_orphan, struct error *err);

#endif
