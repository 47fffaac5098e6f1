/* SPDX-License-Identifier: MIT */
/* The mark on a data directory that holds the cluster's last copy. */
#ifndef ORDEAL_AGENTS_POSTGRES_POSTGRES_KEPT_H
#define ORDEAL_AGENTS_POSTGRES_POSTGRES_KEPT_H

#include "agents/core/session.h"

/* postgres_state.c: identifies the data directory among its copies; NULL if there is none. */
json_t *postgres_incarnation(const struct session *session);
/* The timeline on which the copy was stopped; 0 without the mark. */
uint32_t postgres_kept_timeline(const struct session *session);
void postgres_kept_unmark(const struct session *session);

#endif
