/* SPDX-License-Identifier: MIT */
/* What a process does to itself, above all a child that shall not be as its parent was. */
#ifndef ORDEAL_LIB_OWN_PROCESS_H
#define ORDEAL_LIB_OWN_PROCESS_H

#include <stddef.h>

#include "lib/base/error.h"

enum close_time { CLOSE_NOW = 0, CLOSE_ON_EXEC = 4 /* CLOSE_RANGE_CLOEXEC */ };

/* close_range(2), also on kernels without it: it came with Linux 5.9, and its flag with 5.11. */
void own_descriptors_close(unsigned first, unsigned last, enum close_time when);
/* Every signal as a new program has it: its default action, and none blocked. */
void own_signals_reset(void);
/*
 * oom_score_adj of proc(5), -1000 to 1000. Raising it needs no privilege, going below what it once
 * was CAP_SYS_RESOURCE. False with errno.
 */
bool own_oom_score_set(int score);
/* Absolute path of the program of that name in the folder of this one. */
enum status own_program_beside(char *path, size_t size, const char *name, struct error *err);

#endif
