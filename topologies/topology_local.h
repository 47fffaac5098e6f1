/* SPDX-License-Identifier: MIT */
/* The parts of a topology that need no agent on a node: a connection string, and actions. */
#ifndef ORDEAL_TOPOLOGIES_TOPOLOGY_LOCAL_H
#define ORDEAL_TOPOLOGIES_TOPOLOGY_LOCAL_H

#include <jansson.h>

#include "lib/pg/pg_url.h"

struct topology;

/* A command of the user's, which runs on the orchestrator's host. */
struct topology_action {
    const char *name;
    const char *const *run, *const *undo; /* argv arrays; `undo` may be NULL */
    int64_t begin_ms;                     /* wait-for-failover */
    int64_t watch_ms, watch_limit_ms;     /* watch-for; watch-limit, or 0 for the default */
};

enum { ACTION_BEGIN_MS = 600000, ACTION_WATCH_MS = 30000, ACTION_WAIT_MAX_MS = 86400000 };

/*
 * A database that is reached by a connection string alone. Such a topology has one node with the
 * roles database and client, whose agent is a child of the orchestrator.
 */
struct topology_url {
    struct pg_url url;
    const char *const *password_command; /* or NULL */
    struct {
        size_t count;
        struct pg_host *items;
    } members;               /* probed directly */
    int64_t max_connections; /* the user's limit; 0: half of the free ones */
    int64_t connections;     /* what that comes to; 0 until the server was asked */
    bool moves_disk;         /* as declared: it fails over without a promotion */
    const char *production;  /* a database of the server that is marked so, or NULL */
};

#define TOPOLOGY_URL_NODE "endpoint"

/* Makes an empty topology one of this connection string. */
enum status topology_set_url(struct arena *arena, struct topology *topology, const char *text,
                             struct error *err);
enum status topology_add_member(struct arena *arena, struct topology_url *url, const char *text,
                                struct error *err);
/* The members' names in ledgers and reports. */
json_t *topology_member_labels(const struct topology_url *url);
/* NULL if there is none. */
struct topology_action *topology_action(const struct topology *topology, const char *name);
/* Replaces one of the same name. */
void topology_add_action(struct arena *arena, struct topology *topology,
                         struct topology_action action);

#endif
