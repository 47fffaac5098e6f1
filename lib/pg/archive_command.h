/* SPDX-License-Identifier: MIT */
/* What the text of archive_command says. */
#ifndef ORDEAL_LIB_PG_ARCHIVE_COMMAND_H
#define ORDEAL_LIB_PG_ARCHIVE_COMMAND_H

/* It keeps archive_mode on without an archive. An empty command may mean an archive_library. */
bool archive_command_discards(const char *command);

#endif
