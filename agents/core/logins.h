/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_AGENTS_CORE_LOGINS_H
#define ORDEAL_AGENTS_CORE_LOGINS_H

#include "lib/protocol/protocol.h"

enum { LOGIN_MS = 3000 };

/* The outcome of pg_connect() to that member. A server that is slow or full decides nothing. */
struct member_login login_outcome(struct arena *arena, const char *node, enum status status,
                                  const struct error *error, int64_t deadline_ns);

#endif
