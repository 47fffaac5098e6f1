/* SPDX-License-Identifier: MIT */
/*
 * What was appended to log files since the start of a run.
 *
 * A position is a size and a checksum of the bytes before it, not a name or an inode. So it is
 * found again after a rename, in the copy that logrotate's copytruncate makes, and after a reboot;
 * a file that was truncated or is new has no position and is read from its start.
 */
#ifndef ORDEAL_AGENTS_LOGS_FILES_H
#define ORDEAL_AGENTS_LOGS_FILES_H

#include "agents/logs/access.h"
#include "agents/logs/excerpt.h"

/* `patterns` is "files" of sources.h. Returns [{"path", "size", "crc"}]. */
json_t *log_files_mark(const struct log_access *access, json_t *patterns);
/* Fails when no file can be read. */
MUST_CHECK enum status log_files_read(const struct log_access *access, json_t *patterns,
                                      const json_t *positions, int64_t since_wall_ns,
                                      struct excerpt *excerpt, struct error *err);

#endif
