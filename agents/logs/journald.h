/* SPDX-License-Identifier: MIT */
/* Log lines from journald, through journalctl, across boots. */
#ifndef ORDEAL_AGENTS_LOGS_JOURNALD_H
#define ORDEAL_AGENTS_LOGS_JOURNALD_H

#include "agents/logs/excerpt.h"

/* `match` is an argument of journalctl: "--unit=postgresql", "_TRANSPORT=kernel". */
enum status journald_read(const char *match, int64_t since_wall_ns, int64_t deadline_ns,
                          struct excerpt *excerpt, struct error *err);

#endif
