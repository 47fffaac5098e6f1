/* SPDX-License-Identifier: MIT */
/* One user load as a request describes it, and whether this node's policy allows it. */
#ifndef ORDEAL_AGENTS_USERLOAD_SPEC_H
#define ORDEAL_AGENTS_USERLOAD_SPEC_H

#include "agents/core/policy.h"
#include "lib/protocol/protocol.h"

/* The rules that the protocol's table cannot express. */
enum status load_spec_check(const struct user_load_spec *spec, struct error *err);
/* STATUS_REFUSED says what the node's administrator would have to allow. */
enum status load_spec_allowed(const struct user_load_spec *spec, const struct policy *policy,
                              struct error *err);
/* The line of a script's first \shell or \setshell, from 1; 0 if it has none. */
int load_script_shell_line(const char *sql);

#endif
