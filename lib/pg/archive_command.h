/* SPDX-License-Identifier: MIT */
/* What the text of archive_command says. */
#ifndef ORDEAL_LIB_PG_ARCHIVE_COMMAND_H
#define ORDEAL_LIB_PG_ARCHIVE_COMMAND_H

#include <stdbool.h>

#include "lib/base/arena.h"

/* It keeps archive_mode on without an archive. An empty command may mean an archive_library. */
bool archive_command_discards(const char *command);
/* As a shell splits and unquotes it, without operators and expansions. Ends with NULL. */
const char *const *archive_command_words(struct arena *arena, const char *command);
/*
 * Continues "since ...", if the command certainly loses the exit status of WAL-G, pgBackRest or
 * Barman; else NULL. Scripts that it calls are not read.
 */
const char *archive_command_hides_failure(struct arena *arena, const char *command);

#endif
