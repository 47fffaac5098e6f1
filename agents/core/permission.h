/* SPDX-License-Identifier: MIT */
/*
 * May this be done to this node now? The owner's policy file and the lever answer, as they are at
 * that moment.
 *
 * To undo and to leave is always allowed, and to look needs only the entries of the list `allow`.
 * What brings service back is allowed on a halted node, too: the lever ends tests, not their
 * repair.
 */
#ifndef ORDEAL_AGENTS_PERMISSION_H
#define ORDEAL_AGENTS_PERMISSION_H

#include "agents/core/session.h"
#include "faults/fault.h"

/* Of a request, before it is carried out; `session` is NULL for methods that need none. */
enum status permission_of_method(const char *state_folder, const struct session *session,
                                 const char *method, const json_t *params, struct error *err);

/* A part of that: does the policy list all that the request and its session name? */
enum status permission_of_entries(const char *state_folder, const struct session *session,
                                  const char *method, const json_t *params, struct error *err);

/* What a run wants of a node beside faults. */
enum permission_use {
    USE_SERVE, /* carry load, or take other nodes' power away */
    USE_CHANGE /* be a target, or have its PostgreSQL controlled */
};
enum status permission_of_run(const char *state_folder, const struct session *session,
                              enum permission_use use, struct error *err);
/*
 * Of one fault that is to act on the node of the context, or (`here` false) that this node carries
 * out on another one.
 */
enum status permission_of_fault(const char *state_folder, const struct fault *fault,
                                const struct fault_context *context, const json_t *params,
                                int64_t hold_ms, bool here, struct error *err);

#endif
