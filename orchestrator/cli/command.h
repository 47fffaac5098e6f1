/* SPDX-License-Identifier: MIT */
/*
 * The command table: dispatch, --help, the manual page and completion come from it.
 *
 * A command is one descriptor in a command_*.c file and one line in commands.def. Results go to
 * stdout, progress and diagnostics to stderr. Errors end in exit codes by command_fail().
 */
#ifndef ORDEAL_ORCHESTRATOR_COMMAND_H
#define ORDEAL_ORCHESTRATOR_COMMAND_H

#include <stddef.h>

#include "orchestrator/base/exit_code.h"

/* Help lists the options of a command that has many by group, in this order. */
enum option_group {
    FOR_COMMAND,
    FOR_OUTPUT,
    FOR_CONSENT,
    FOR_SSH,
    FOR_URL,
    FOR_ACTIONS,
    OPTION_GROUP_COUNT
};

struct command_option {
    const char *name; /* long name without dashes; NULL ends the table */
    char letter;      /* short name, or 0 */
    enum option_group group;
    const char *value; /* what the value is called in help ("FILE"); NULL: a flag */
    const char *help;
};

struct invocation;

struct command {
    const char *name;      /* "run", "lab up" */
    const char *arguments; /* "SCENARIO", "[NAME]", "FILE..." or "" */
    int minimum, maximum;  /* of positional arguments; maximum -1: any number */
    bool runs_program;     /* what follows "--" is a program's argv, not arguments */
    bool is_main;          /* on the way to a certificate, which the help shows without --all */
    const char *summary;   /* one line */
    const char *text;      /* paragraphs for help and manual page, or NULL */
    const struct command_option *options;
    int (*run)(const struct invocation *invocation); /* returns an exit code */
};

size_t invocation_count(const struct invocation *invocation);
const char *invocation_argument(const struct invocation *invocation, size_t index);
/* Last value given, NULL when the option is absent. */
const char *invocation_option(const struct invocation *invocation, const char *name);
bool invocation_flag(const struct invocation *invocation, const char *name);
/* The index-th value of a repeated option, NULL past the last. */
const char *invocation_repeated(const struct invocation *invocation, const char *name,
                                size_t index);
/* With `runs_program`: everything after "--", NULL-terminated; NULL when there was none. */
const char *const *invocation_rest(const struct invocation *invocation);

/* The whole program: parse argv and run. */
int command_main(int argc, char **argv);

#endif
