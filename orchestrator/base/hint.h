/* SPDX-License-Identifier: MIT */
/*
 * Hints name commands such as `ordeal recover`. Without -t, such a command fails, or acts on a lab
 * that happens to be up. Agents and rules do not know the topology file, so it is added here.
 */
#ifndef ORDEAL_ORCHESTRATOR_BASE_HINT_H
#define ORDEAL_ORCHESTRATOR_BASE_HINT_H

#include "lib/base/arena.h"

/* Follows the cause of a fault's undo that has failed. */
#define HINT_GIVE_UP "If the undo cannot succeed, give it up with `ordeal recover --accept`."
/* Follows advice about a member that is down. Started as it is, it may be a second primary. */
#define HINT_FORMER_PRIMARY                                                                        \
    "A former primary must come back as a standby: through its HA manager, pg_rewind or a new "    \
    "base backup."
#define HINT_MEMBER_DOWN                                                                           \
    "If a run has left it down, run `ordeal recover RUN`. Otherwise repair "                       \
    "it. " HINT_FORMER_PRIMARY

/* Adds "-t FILE" to each such command in backquotes. Returns `text` if it or `file` is NULL. */
const char *hint_with_topology(struct arena *arena, const char *text, const char *file);
/* The same for the hint of an error. */
void hint_add_topology(struct error *err, const char *file);
/* As one text, for where a hint has no line of its own. */
const char *error_with_hint(struct arena *arena, const struct error *error);

#endif
