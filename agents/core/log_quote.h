/* SPDX-License-Identifier: MIT */
/* A server's log in an error message, as far as the node's policy lets it leave the node. */
#ifndef ORDEAL_AGENTS_CORE_LOG_QUOTE_H
#define ORDEAL_AGENTS_CORE_LOG_QUOTE_H

#include "agents/core/session.h"

/* As program_explain(). `log` begins at the start of a line. */
void log_quote(const struct session *session, const char *log, bool csv, struct error *err);

#endif
