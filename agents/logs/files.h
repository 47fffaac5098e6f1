/* SPDX-License-Identifier: MIT */
/*
 * What was appended to log files since the start of a run.
 *
 * A position is a size and a checksum of the bytes before it, not a name or an inode. So it is
 * found again after a rename, in the copy that logrotate's copytruncate makes, and after a reboot;
 * a file that was truncated or is new has no position and is read from its start.
 *
 * A rewind or rebuild replaces the files inside the data directory with another node's. It has
 * happened if the server was stopped, and postmaster.opts or the position of the newest file has
 * disappeared. Then only what follows the server's latest start is its own.
 */
#ifndef ORDEAL_AGENTS_LOGS_FILES_H
#define ORDEAL_AGENTS_LOGS_FILES_H

#include "agents/logs/access.h"
#include "agents/logs/excerpt.h"

/* Bytes of one file. With `fd` -1, `path` is a note instead. */
struct log_part {
    const char *path;
    int fd;
    int64_t from, to;
};

struct log_reader {
    const struct log_access *access;
    const char *data; /* the data directory, if the server logs there; else NULL */
    bool again; /* another read follows, to which incomplete lines and doubtful files are left */
    void (*take)(void *argument, struct log_part part);
    void *argument;
};

/* Adds the present positions to `mark`, which has "wall_ns", and "files" of sources.h. */
void log_files_mark(const struct log_reader *reader, json_t *mark);
/* Passes on what is new since `mark`, and advances that. Fails when no file can be read. */
enum status log_files_read(const struct log_reader *reader, json_t *mark, struct error *err);
/* A reader's `take` that adds to an excerpt. */
void log_part_to_excerpt(void *excerpt, struct log_part part);
/* The same for a part whose bytes are at `offset` of `part.fd`. */
void log_copy_to_excerpt(struct excerpt *excerpt, struct log_part part, int64_t offset, bool csv);
bool log_is_inside(struct arena *arena, const char *path, const char *data);

#endif
