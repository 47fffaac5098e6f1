/* SPDX-License-Identifier: MIT */
/*
 * What the owner of a node allows: the file policy.yaml in the agent's state folder
 * (docs/agent.md).
 *
 * It is read whenever somebody asks, so that a change counts at once. A node without it is no
 * target: whoever installs an agent has not said by that that its node may be harmed.
 */
#ifndef ORDEAL_AGENTS_POLICY_H
#define ORDEAL_AGENTS_POLICY_H

#include <jansson.h>
#include <stdint.h>

#include "faults/policy_file.h"
#include "lib/base/arena.h"
#include "lib/base/error.h"

/*
 * Defaults when there is no file. One that is wrong, or that others than root may write, is
 * STATUS_REFUSED with its place and reason: then nothing is allowed.
 */
enum status policy_load(struct arena *arena, const char *state_folder, struct policy *ret_policy,
                        struct error *err);
/* The member `policy` of the result of `hello`. */
json_t *policy_summary(const char *state_folder);
/*
 * The rules, one by one; STATUS_REFUSED names the one that forbids it and what to do.
 * `has_key`: the run was started with --production.
 */
enum status policy_allows_run(const struct policy *policy, bool has_key, struct error *err);
enum status policy_allows_change(const struct policy *policy, struct error *err);
/* `paths`: what the fault touches, absolute; NULL: nothing. */
enum status policy_allows_fault(const struct policy *policy, const char *fault, int64_t hold_ms,
                                const json_t *paths, struct error *err);
/* `needed`: the entries of a request and of its session (faults/allow_list.h). */
enum status policy_allows_entries(const struct policy *policy, const json_t *needed,
                                  struct error *err);
/* Of user loads: a command, and \shell or \setshell in a pgbench script. */
enum status policy_allows_command(const struct policy *policy, const char *const *argv,
                                  struct error *err);
enum status policy_allows_shell(const struct policy *policy, struct error *err);

#endif
