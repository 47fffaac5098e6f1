/* SPDX-License-Identifier: MIT */
/*
 * A server does not return to recovery after a promotion. One that a session found in recovery, and
 * that rejects a write later, was therefore in recovery all the time between. An answer may be read
 * long after it was given, so that time ends when the rejected write was sent.
 */
#include "orchestrator/analysis/writers/sessions.h"

#include <string.h>
#include <sys/param.h>

struct server { /* one postmaster */
    uint16_t node;
    uint64_t identity;
    int64_t standby_ns;  /* the first session in recovery was ready; INT64_MAX: none */
    int64_t primary_ns;  /* likewise, on a timeline */
    int64_t rejected_ns; /* the last write that it rejected as read-only was sent */
};

struct sessions {
    struct arena *arena;
    ROOM_LIST(struct server) servers;
    bool waits[WALK_NODES_MAX], does_not_wait[WALK_NODES_MAX];
};

struct sessions *sessions_new(struct arena *arena)
{
    struct sessions *sessions = arena_alloc(arena, sizeof *sessions);

    sessions->arena = arena;
    return sessions;
}

static struct server *server_of(struct sessions *sessions, const struct walk_client *client)
{
    struct server added = {client->node, client->server, INT64_MAX, INT64_MAX, INT64_MIN};

    EACH (server, sessions->servers)
        if (server->identity == client->server && server->node == client->node)
            return server;
    ROOM_APPEND(sessions->servers, sessions->arena, added);
    return &sessions->servers.items[sessions->servers.count - 1];
}

static void add_session(struct sessions *sessions, const struct walk_client *client, int64_t at_ns)
{
    struct server *server = server_of(sessions, client);

    if (client->timeline == 0) {
        server->standby_ns = MIN(server->standby_ns, at_ns);
        return;
    }
    server->primary_ns = MIN(server->primary_ns, at_ns);
    if (client->level >= LEDGER_REMOTE_WRITE)
        sessions->waits[client->node] = true;
    else
        sessions->does_not_wait[client->node] = true;
}

static bool is_rejection(const struct walk *walk)
{
    return walk->at->kind == LEDGER_OUTCOME && walk->client->role == LEDGER_DIRECT &&
           walk->at->class == LEDGER_ABORTED && strcmp(walk->at->sqlstate, LEDGER_READ_ONLY) == 0;
}

void sessions_add(struct sessions *sessions, const struct walk *walk)
{
    if (walk->at->kind == LEDGER_SESSION)
        add_session(sessions, walk->client, walk->at->done_ns);
    if (!is_rejection(walk))
        return;
    struct server *server = server_of(sessions, walk->client);
    server->rejected_ns = MAX(server->rejected_ns, walk->at->sent_ns);
}

/* A server that rejects writes as a primary (default_transaction_read_only) proves nothing. */
void sessions_in_recovery(const struct sessions *sessions, uint16_t node, struct periods *periods)
{
    EACH (server, sessions->servers)
        if (server->node == node && server->identity != 0 &&
            server->rejected_ns < server->primary_ns)
            periods_add(periods, server->standby_ns, server->rejected_ns);
}

bool sessions_wait_for_standbys(const struct sessions *sessions, uint16_t node)
{
    return sessions->waits[node] && !sessions->does_not_wait[node];
}
