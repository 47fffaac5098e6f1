/* SPDX-License-Identifier: MIT */
/*
 * What another program printed before it failed: its error for a message, and all of it for the
 * run directory, both without secrets. process_run() does this by itself. The functions here are
 * for programs whose output is in a file, such as a server's log.
 */
#ifndef ORDEAL_LIB_PROGRAM_OUTPUT_H
#define ORDEAL_LIB_PROGRAM_OUTPUT_H

#include <sys/types.h>

#include "lib/base/arena.h"
#include "lib/os/process.h"

/* Who keeps the output of this process's failed programs. */
struct program_keeper {
    /* `text` is redacted and valid UTF-8: a heading with the failure, then complete lines. */
    void (*keep)(void *argument, const char *text);
    /* NULL-terminated passwords to remove wherever they appear; the member may be NULL. */
    const char *const *(*secrets)(void *argument, struct arena *arena);
    void *argument;
};

/* Replaces the keeper; with a zeroed one, as at the start, nothing is kept. */
void program_output_keeper(struct program_keeper keeper);
/*
 * `err` says that a program failed. Appends the program's own error to the message, makes the end
 * of its output the detail, and gives the output to the keeper. Does nothing when `err` is NULL: a
 * caller that wants no error expects failures.
 */
void program_explain(const char *output, const char *errors, struct error *err);
/* The same for the part of a file after `offset`; nothing happens if that is empty or fd is -1. */
void program_explain_file(int fd, off_t offset, struct error *err);
/* That part, or its last lines if it is long. */
const char *program_file_end(struct arena *arena, int fd, off_t offset);
/* process_start(), with stdout and stderr in a file in memory, which the caller closes. */
enum status program_start_captured(const struct process_spec *spec, struct process *ret_process,
                                   int *ret_output, struct error *err);

#endif
