/* SPDX-License-Identifier: MIT */
/* Connection options, and errors about those that the loaded libpq rejects or would ignore. */
#ifndef ORDEAL_LIB_PG_OPTIONS_H
#define ORDEAL_LIB_PG_OPTIONS_H

#include <libpq-fe.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* The major version of the libpq that is loaded. */
int pg_libpq_version(void);
/* From the string, the service file or the environment; "" if it is not set, or unknown to libpq.
 */
char *pg_option(struct arena *arena, PGconn *connection, const char *keyword);
/* Refuses a variable with a security option that this libpq does not read. */
MUST_CHECK enum status pg_options_check_environment(struct error *err);
/* STATUS_INVALID with libpq's `message` about a connection string, without any password. */
enum status pg_options_error(const char *message, struct error *err);
/* In this libpq or a newer one. */
bool pg_option_exists(const char *word);

#endif
