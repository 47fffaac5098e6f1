/* SPDX-License-Identifier: MIT */
/*
 * Reports the progress of work that grows with the data. The agent passes a job's reports on to the
 * status line. If the request has stall_ms, the job's deadline comes only when no report has
 * arrived for so long. Outside a job, these functions do nothing.
 *
 *     work_begin("archiving WAL", count, "files");
 *     for (int i = 0; i < count && upload(i); i++)
 *         work_reached(i + 1);
 */
#ifndef ORDEAL_LIB_OS_WORK_H
#define ORDEAL_LIB_OS_WORK_H

#include <stdint.h>
#include <sys/types.h>

enum { WORK_TEXT_SIZE = 400 };

/* Begins a report that the user gets at once, on a line of its own. */
#define WORK_WARNING "warning: "

/* Each report becomes a line on `fd`; -1 ends the reports. */
void work_report_to(int fd);

/*
 * Ends the last stage and begins one, which counts as progress: never call this in a retry loop.
 * `total` is only shown, and 0 if it is unknown. `unit` is a constant such as "rows"; NULL: bytes.
 */
void work_begin(const char *what, int64_t total, const char *unit);
/* Also counts as progress. `text` must be redacted. */
void work_warn(const char *text);
/* Only the highest value of the stage so far is progress. Cheap enough for every row. */
void work_reached(int64_t done);

/*
 * While the caller blocks, a forked child measures once a second, until the stage ends. It must not
 * use the caller's connections. work_poll() passes the result of `measure` to work_reached().
 * work_follow() counts the I/O of that process and its descendants, and their syncing of files.
 */
void work_poll(int64_t (*measure)(void *argument), void *argument);
void work_follow(pid_t pid);

#endif
