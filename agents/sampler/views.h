/* SPDX-License-Identifier: MIT */
/*
 * What PostgreSQL says of itself, once a second, over one connection of a thread of its own. A
 * server that is down, frozen or full is asked again every second; what was missed is a gap.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_VIEWS_H
#define ORDEAL_AGENTS_SAMPLER_VIEWS_H

#include <sys/types.h>

#include "agents/core/session.h"
#include "agents/sampler/stream.h"
#include "agents/sampler/ticker.h"
#include "lib/base/buffer.h"
#include "lib/pg/pg.h"

struct views {
    const struct session *session;
    struct stream *stream;
    struct ticker ticker;
    _Atomic pid_t *backend; /* process of the connection, for the agent; 0: none */

    PGconn *connection; /* NULL: none */
    bool down;          /* said so */
    bool has_contexts;
    bool pooler;
    struct buffer url_query; /* with a connection string: what the role may ask; or empty */
    int64_t fastest_ms, rest_until_ns; /* a slow server is sampled less often; 0: not known */
    struct line line;
    /* What the server spends on us, with sessions that have ended and the one that there is now. */
    _Atomic int64_t past_server_ns, server_ns;
};

enum { VIEWS_LINE_SIZE = 128 * 1024 };

/* Appends one SELECT for one row of JSON text, for a server's PQserverVersion(). */
void views_query(int version, struct buffer *query);
/* The same for the memory contexts of the session that asks; NULL: that server has no such view. */
const char *views_contexts_query(int version);
/*
 * Like views_query(), for an ordinary role and maybe a pooler: it tries each view once, and has
 * null for those that the server refuses.
 */
enum status views_url_query(PGconn *connection, int64_t deadline_ns, struct buffer *query,
                            struct error *err);
/* Starts its ticker, whose `stop` and `period_ms` are given; ends with ticker_join(). */
enum status views_start(struct views *views, struct error *err);

#endif
