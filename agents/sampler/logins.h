/* SPDX-License-Identifier: MIT */
/*
 * Do those still get in who put a cluster right? On a client node somebody logs in to the primary
 * again and again, each time anew and by way of the endpoint's hosts, and leaves at once: as the
 * superuser, which an HA manager, a backup tool or a person in need is; and beside that as the
 * replication user, which a standby or a base backup is.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_LOGINS_H
#define ORDEAL_AGENTS_SAMPLER_LOGINS_H

#include "agents/core/session.h"
#include "agents/sampler/stream.h"
#include "faults/connections/server_watch.h"

/* A login is given up after this; a slow one is no gap of the stream, whose period it is. */
enum { LOGINS_PATIENCE_MS = 12000 };

struct logins {
    struct stream *stream;
    struct server_watch watch;
    struct line line;
};

/* `replicates`: as the replication user, whom the session must have. */
void logins_open(struct logins *logins, struct arena *arena, const struct session *session,
                 bool replicates, struct stream *stream);
/* One login, for a ticker; `argument` is the struct logins. */
void logins_sample(void *argument);

#endif
