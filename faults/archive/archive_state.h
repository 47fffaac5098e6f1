/* SPDX-License-Identifier: MIT */
/* What a server says of its archiving, for the faults that break it. */
#ifndef ORDEAL_FAULTS_ARCHIVE_STATE_H
#define ORDEAL_FAULTS_ARCHIVE_STATE_H

#include "faults/common/local_server.h"
#include "faults/fault.h"
#include "lib/base/arena.h"

/*
 * {"archived", "failed", "waiting", "command"}: segments and attempts that it has counted, segments
 * that wait, archive_command. STATUS_UNSUPPORTED: it archives
 * nothing.
 */
enum status archive_state(const struct local_server *server, int64_t deadline_ns,
                          json_t **ret_state, struct error *err);
/* For fault.supported: a server that does not answer now is no reason not to try later. */
enum status archive_state_needs(const struct fault_context *context, struct error *err);
/* The archive_command in such a state; STATUS_UNSUPPORTED when there is none. */
enum status archive_state_command(const json_t *state, const char **ret_command, struct error *err);
/* An archive_command as a part of a longer one, also when it ends in a comment. */
const char *archive_subshell(struct arena *arena, const char *command);

#endif
