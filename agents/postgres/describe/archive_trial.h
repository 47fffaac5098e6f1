/* SPDX-License-Identifier: MIT */
/* Runs archive_command as the server would, in a sandbox and with a stand-in for the archiver. */
#ifndef ORDEAL_AGENTS_POSTGRES_DESCRIBE_ARCHIVE_TRIAL_H
#define ORDEAL_AGENTS_POSTGRES_DESCRIBE_ARCHIVE_TRIAL_H

#include "agents/postgres/postgres_local.h"

/* The file that the command is given. No server has it. */
#define TRIAL_SEGMENT "000000FF000000FF000000FF"

/* From which of its calls on the stand-in fails; these have a meaning of their own. */
enum { STAND_IN_ENDS_TRIAL = -1, STAND_IN_SUCCEEDS = 0, STAND_IN_FAILS = 1 };

struct command_trial {
    /* Why the exit code may be the sandbox's doing, or is missing; or NULL. */
    const char *doubt;
    int exit_code; /* -1: the command did not start, or did not end in time */
    /* How it called the archiver; empty if it did not. The environment has secrets. */
    struct texts argv, environment;
    const char *directory;
    int calls;
    bool calls_differ; /* these are of the last call, and an earlier one had others */
};

struct command_trial command_trial_run(struct arena *arena, const struct session *session,
                                       const char *command, int failing_call);
/*
 * Runs the real archiver as the command did, but with other arguments. It has the network, and its
 * writes are discarded. False if it fails; `ret_text` has both of its outputs either way. Sets
 * `doubted` if a failure, or a lack of files, may be the sandbox's doing.
 */
bool command_trial_ask(struct arena *arena, const struct session *session,
                       const struct command_trial *trial, struct texts arguments,
                       const char **ret_text, bool *doubted);

#endif
