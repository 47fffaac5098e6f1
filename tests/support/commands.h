/* SPDX-License-Identifier: MIT */
/* Preparations of a test that are a line of shell. */
#ifndef ORDEAL_TESTS_SUPPORT_COMMANDS_H
#define ORDEAL_TESTS_SUPPORT_COMMANDS_H

#include "lib/base/arena.h"

/* Runs them; a command that fails ends the test with its last words. */
void must_shell(const char *format, ...) PRINTF_LIKE(1, 2);

#endif
