/* SPDX-License-Identifier: MIT */
/* A server that does not run: what its own configuration says. */
#ifndef ORDEAL_AGENTS_POSTGRES_STOPPED_H
#define ORDEAL_AGENTS_POSTGRES_STOPPED_H

#include "agents/core/session.h"
#include "lib/base/arena.h"

/* Notes the configuration file of the running server, since an erase removes postmaster.opts. */
enum status postgres_stopped_note_config(const struct session *session, const char *path,
                                         struct error *err);
/* Its configuration file where that is not in the data folder, else NULL. */
const char *postgres_stopped_config(struct arena *arena, const struct session *session);
/* The option of `postgres` that names its configuration file, wherever that is. */
const char *postgres_stopped_config_option(struct arena *arena, const struct session *session);
/* The value is "" where it has none. */
enum status postgres_stopped_ask(struct arena *arena, const struct session *session,
                                 const char *name, int64_t deadline_ns, const char **ret_value,
                                 struct error *err);
/* Also "" where it cannot be asked, so only for a caller to which that does no harm. */
const char *postgres_stopped_setting(struct arena *arena, const struct session *session,
                                     const char *name, int64_t deadline_ns);

#endif
