/* SPDX-License-Identifier: MIT */
/* The exit codes of `ordeal` (docs/verdicts.md). */
#ifndef ORDEAL_ORCHESTRATOR_BASE_EXIT_CODE_H
#define ORDEAL_ORCHESTRATOR_BASE_EXIT_CODE_H

#include "lib/base/error.h"

enum exit_code {
    EXIT_PASS = 0,
    EXIT_FAIL = 1,
    EXIT_INCONCLUSIVE = 2,
    EXIT_ABORTED = 3,
    EXIT_REFUSED = 4,
    EXIT_NOT_RECOVERED = 5,
    EXIT_USAGE = 64,
    EXIT_INTERNAL = 70
};

int exit_code_of(enum status status);
/* Prints the error and its hint to stderr, and returns the exit code for its status. */
int command_fail(const struct error *err);

#endif
