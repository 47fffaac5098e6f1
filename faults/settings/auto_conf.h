/* SPDX-License-Identifier: MIT */
/*
 * postgresql.auto.conf, the file in which ALTER SYSTEM keeps its settings: read on the disk, and
 * changed there while nobody can ask the server to do it, because it is down.
 *
 * The format is what ALTER SYSTEM writes: a line `name = 'value'` a setting, quotes and backslashes
 * doubled, the last line of a name counts. Lines of other forms are kept as they are.
 */
#ifndef ORDEAL_FAULTS_AUTO_CONF_H
#define ORDEAL_FAULTS_AUTO_CONF_H

#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "lib/base/error.h"

enum { AUTO_CONF_MAX = 1024 * 1024 };

/* What a setting has in that text; NULL: no line. */
const char *auto_conf_value(struct arena *arena, const char *text, const char *name);
/* Append the text without the lines of that name, then a line with the value unless it is NULL. */
void auto_conf_replace(const char *text, const char *name, const char *value,
                       struct buffer *ret_text);
/* STATUS_NOT_FOUND when there is no data folder of PostgreSQL; a file that is missing is empty. */
enum status auto_conf_read(const char *data_directory, struct buffer *text, struct error *err);
/* Whole or not at all, also after a power cut; owner and mode stay. */
enum status auto_conf_write(const char *data_directory, const struct buffer *text,
                            struct error *err);
/*
 * Whoever writes the files of a server that is down holds this lock, the one of
 * agents/postgres/postgres_files.h: a start reads them, and a copy from another node ends by
 * putting back what it kept before it began. Closing the descriptor gives it back. STATUS_CONFLICT
 * when somebody else has it until the deadline.
 */
enum status auto_conf_lock(const char *data_directory, int64_t deadline_ns, int *ret_fd,
                           struct error *err);

#endif
