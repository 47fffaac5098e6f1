/* SPDX-License-Identifier: MIT */
/*
 * A postmaster that cannot fork answers a new connection at once, in the error format of protocol
 * 2.0: an E and a text. That has no SQLSTATE, so these codes of Ordeal's own take its place.
 */
#ifndef ORDEAL_LIB_PG_FORK_FAILURE_H
#define ORDEAL_LIB_PG_FORK_FAILURE_H

#define FORK_FAILED "OR004"
#define FORK_OUT_OF_MEMORY "OR005"
#define FORK_SUSPECTED "OR006" /* libpq withholds the text of an error that comes before TLS */

/* The code for the text of such an error. */
const char *fork_failure_code(const char *text);
/* The code for libpq's message about a failed login; "" if it is about something else. */
const char *fork_failure_in_libpq(const char *message);
/* What the server did, such as "could not fork". NULL for any other code, and for NULL. */
const char *fork_failure_text(const char *code);

#endif
