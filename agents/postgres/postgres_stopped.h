/* SPDX-License-Identifier: MIT */
/* A server that does not run: what its own configuration says, and what it left to be archived. */
#ifndef ORDEAL_AGENTS_POSTGRES_STOPPED_H
#define ORDEAL_AGENTS_POSTGRES_STOPPED_H

#include "agents/core/session.h"
#include "lib/base/arena.h"

/* Its configuration file where that is not in the data folder, else NULL. */
const char *postgres_stopped_config(struct arena *arena, const struct session *session);
/* "" where it has none, or cannot be asked. */
const char *postgres_stopped_setting(struct arena *arena, const struct session *session,
                                     const char *name, int64_t deadline_ns);

/*
 * A primary that dies takes along what it had finished and not yet archived: no other server ever
 * archives WAL of the old timeline, and a copy over its data folder removes the last one there is.
 * So its own archive_command has them first, in its order, until it fails once.
 */
struct postgres_left {
    int archived, left; /* files */
};
struct postgres_left postgres_stopped_archive(const struct session *session, int64_t deadline_ns);

#endif
