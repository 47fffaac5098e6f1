/* SPDX-License-Identifier: MIT */
/* A server that does not run: what its own configuration says. */
#ifndef ORDEAL_AGENTS_POSTGRES_STOPPED_H
#define ORDEAL_AGENTS_POSTGRES_STOPPED_H

#include "agents/core/session.h"
#include "lib/base/arena.h"

/* Its configuration file where that is not in the data folder, else NULL. */
const char *postgres_stopped_config(struct arena *arena, const struct session *session);
/* The option of `postgres` that names its configuration file, wherever that is. */
const char *postgres_stopped_config_option(struct arena *arena, const struct session *session);
/* "" where it has none, or cannot be asked. */
const char *postgres_stopped_setting(struct arena *arena, const struct session *session,
                                     const char *name, int64_t deadline_ns);

#endif
