/* SPDX-License-Identifier: MIT */
/*
 * Examination of a restored server, for archive.restore. call->session is that server's. Each
 * finding is appended to `list`: {"method", "ok", "count", "problems"}, or {"method", "error"} of
 * one that could not look.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_EXAMINE_H
#define ORDEAL_AGENTS_ARCHIVE_EXAMINE_H

#include "agents/core/method.h"

/* While it runs. An error: it takes no writes. */
MUST_CHECK enum status archive_examine_running(const struct method_call *call, json_t *list,
                                               struct error *err);
/* Once it was shut down. */
void archive_examine_ended(const struct method_call *call, json_t *list);

#endif
