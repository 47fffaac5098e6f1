/* SPDX-License-Identifier: MIT */
/*
 * What `ordeal recover` does about the undos that actions still owe on a cluster. The first two
 * functions print their errors and return false, since the rest of the recovery must go on.
 */
#ifndef ORDEAL_ORCHESTRATOR_CLI_RECOVER_ACTIONS_H
#define ORDEAL_ORCHESTRATOR_CLI_RECOVER_ACTIONS_H

#include "orchestrator/cli/command.h"
#include "orchestrator/record/owed_undo.h"

struct recover_actions {
    struct arena *arena;
    const struct invocation *invocation;
    const struct topology *topology; /* may be NULL if `record` has an event action.owed */
    const struct record *record;     /* of RUN, or NULL */
};

/* Applies --undo and --accept. */
bool recover_actions_settle(const struct recover_actions *self);
/* Names each undo that is still owed; true if there is none. */
bool recover_actions_report(const struct recover_actions *self);
/* The command that --undo gives for that action, or NULL. Checks the syntax of all of them. */
enum status recover_actions_command(struct arena *arena, const struct invocation *invocation,
                                    const char *action, const char *const **ret_argv,
                                    struct error *err);

#endif
