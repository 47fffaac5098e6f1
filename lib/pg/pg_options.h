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
enum status pg_options_check_environment(struct error *err);
/* Refuses a password that a wrong separator has made part of another value, which gets printed. */
enum status pg_options_check_values(PGconn *connection, struct error *err);
/* STATUS_INVALID with libpq's `message` about the connection string `text`, without any value. */
enum status pg_options_error(const char *message, const char *text, struct error *err);
/* In this libpq or a newer one. */
bool pg_option_exists(const char *word);

#endif
