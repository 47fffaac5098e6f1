/* SPDX-License-Identifier: MIT */
/* `ordeald --check-login`: tries logins to PostgreSQL as the agent makes them; see docs/agent.md.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_CHECK_LOGIN_H
#define ORDEAL_AGENTS_POSTGRES_CHECK_LOGIN_H

#include <stdio.h>

#include "lib/base/error.h"

/* Reads a JSON array of logins, and writes one with null or an error for each. */
enum status check_logins(FILE *input, FILE *output, struct error *err);

#endif
