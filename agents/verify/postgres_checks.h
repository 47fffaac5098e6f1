/* SPDX-License-Identifier: MIT */
/*
 * What the checks of data share: their list of problems, and a measure of progress.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_CHECKS_H
#define ORDEAL_AGENTS_POSTGRES_CHECKS_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

enum { POSTGRES_PROBLEMS_MAX = 50 }; /* the first ones; counts are whole */

/* Add the lines of a program's output that contain `word` ("": all but empty ones). */
void postgres_problem_lines(json_t *problems, const char *text, const char *word);

/*
 * Begins a stage (lib/os/work.h) in which the CPU time of a server process is progress. Nothing
 * else shows that it syncs files, or reads pages from shared buffers or through I/O workers. An
 * endless loop looks the same, so this counts only for `at_most_ms`.
 */
void postgres_work_of(const char *what, pid_t pid, int64_t at_most_ms);

#endif
