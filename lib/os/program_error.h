/* SPDX-License-Identifier: MIT */
/*
 * Finds the error in what a program printed. It is seldom the last line: pg_basebackup ends by
 * saying what it removes, a server by saying that it has shut down.
 */
#ifndef ORDEAL_LIB_PROGRAM_ERROR_H
#define ORDEAL_LIB_PROGRAM_ERROR_H

#include "lib/base/arena.h"

enum { PROGRAM_ERROR_BYTES = 600 };

/*
 * The lines that state errors, with their details and hints, as one line of at most
 * PROGRAM_ERROR_BYTES. If no line is marked as an error, as in a translation, the last lines.
 */
const char *program_error(struct arena *arena, const char *text);
/* The one of stdout and stderr that has the error; some programs log to stdout. */
const char *program_error_stream(const char *output, const char *errors);
/* Does the text blame the host on which the program ran, whatever its input was? */
bool program_error_is_local(const char *text);

#endif
