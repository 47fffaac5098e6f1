/* SPDX-License-Identifier: MIT */
/* Runs archive_command as the server would, in a sandbox and with a stand-in for the archiver. */
#ifndef ORDEAL_AGENTS_POSTGRES_DESCRIBE_ARCHIVE_TRIAL_H
#define ORDEAL_AGENTS_POSTGRES_DESCRIBE_ARCHIVE_TRIAL_H

#include "agents/postgres/postgres_local.h"

/* The file that the command is given. No server has it. */
#define TRIAL_SEGMENT "000000FF000000FF000000FF"

enum stand_in { STAND_IN_FAILS, STAND_IN_SUCCEEDS, STAND_IN_ENDS_TRIAL };

struct command_trial {
    const char *problem; /* why the command was not run; or NULL */
    int exit_code;       /* -1: it did not end in time */
    /* How it called the archiver; empty if it did not. The environment has secrets. */
    struct texts argv, environment;
    const char *directory;
    bool calls_differ; /* these are of the last call, and an earlier one had others */
};

struct command_trial command_trial_run(struct arena *arena, const struct session *session,
                                       const char *command, enum stand_in stand_in);
/*
 * Runs the real archiver as the command did, but with other arguments. It has the network, and its
 * writes are discarded. False if it fails; `ret_text` has both of its outputs either way.
 */
bool command_trial_ask(struct arena *arena, const struct session *session,
                       const struct command_trial *trial, struct texts arguments,
                       const char **ret_text);

#endif
