/* SPDX-License-Identifier: MIT */
/* The data that a run has kept: marked in its data directory, or set aside as a copy. */
#ifndef ORDEAL_AGENTS_POSTGRES_POSTGRES_KEPT_H
#define ORDEAL_AGENTS_POSTGRES_POSTGRES_KEPT_H

#include "agents/core/method.h"

/* postgres_state.c: identifies the data directory among its copies; NULL if there is none. */
const char *postgres_incarnation(struct arena *arena, const struct session *session);

/* The timeline on which the data was kept, or 0 for a restore; unknown without a valid mark. */
struct opt_int postgres_kept_timeline(const struct session *session);
/* When it was marked, or else now; in seconds since 1970. */
int64_t postgres_kept_since(const struct session *session);
enum status postgres_kept_mark(const struct session *session, uint32_t timeline, struct error *err);
void postgres_kept_unmark(const struct session *session);

/* Where the copy is or would be. */
const char *postgres_kept_path(struct arena *arena, const struct session *session);
enum status postgres_kept_description(struct arena *arena, const char *path,
                                      struct kept_description *ret_description, struct error *err);
/* NULL unless there is a complete one. */
const struct server_copy *postgres_kept_copy(struct arena *arena, const struct session *session);

#endif
