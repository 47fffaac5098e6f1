/* SPDX-License-Identifier: MIT */
/* What a process does to itself, above all a child that shall not be as its parent was. */
#ifndef ORDEAL_LIB_OWN_PROCESS_H
#define ORDEAL_LIB_OWN_PROCESS_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/error.h"

/* Every signal as a new program has it: its default action, and none blocked. */
void own_signals_reset(void);
/*
 * oom_score_adj of proc(5), -1000 to 1000. Raising it needs no privilege, going below what it once
 * was CAP_SYS_RESOURCE. False with errno.
 */
bool own_oom_score_set(int score);
/* Absolute path of the program of that name in the folder of this one. */
MUST_CHECK enum status own_program_beside(char *path, size_t size, const char *name,
                                          struct error *err);

#endif
