/* SPDX-License-Identifier: MIT */
/* The configuration of the server that archive.restore starts, and why it may not come up. */
#ifndef ORDEAL_AGENTS_ARCHIVE_RESTORED_SERVER_H
#define ORDEAL_AGENTS_ARCHIVE_RESTORED_SERVER_H

#include "agents/core/method.h"

/* Append the settings that follow from the backup's control file and from `libraries`. */
void restored_server_settings(struct buffer *text, const struct session *restored,
                              struct texts libraries, int64_t deadline_ns);
/*
 * What to do, if the log says that this node or Ordeal's configuration stopped the server; NULL if
 * the archive may be the cause.
 */
const char *restored_server_advice(const char *log);
/* What restore_command printed between the last file that it delivered and the end of redo. */
const char *restored_server_last_fetch(struct arena *arena, const char *log);

#endif
