/* SPDX-License-Identifier: MIT */
/* The database nodes at one moment, by their replies to postgres.state. Implemented in ha.c. */
#ifndef ORDEAL_TOPOLOGIES_HA_MEMBERS_H
#define ORDEAL_TOPOLOGIES_HA_MEMBERS_H

#include "lib/pg/pg.h"
#include "lib/protocol/protocol.h"
#include "topologies/topology.h"

struct ha_member {
    const struct topology_node *node;
    bool reachable; /* its agent answered */
    bool late;      /* its agent is connected and did not answer in time: it may be anything */
    bool running;   /* PostgreSQL accepts connections there */
    bool primary;   /* and is not in recovery */
    bool erased;    /* its agent answered, and found no data directory */
    uint32_t timeline;
    char fork_lsn[PG_LSN_TEXT_SIZE]; /* where that left the one before; "" for the first */
    uint64_t lsn;   /* written (primary), greater of received and replayed (standby) */
    bool streaming; /* standby: its walreceiver streams; asked from the standby itself */
    bool sync;      /* named by the primary's sync set and connected */
    bool potential; /* of those: under FIRST, it confirms commits only when another fails */
    struct postgres_state_reply server; /* all zero unless it is reachable */
    struct server_answer answer;        /* all zero unless it is running */
    const char *problem; /* in words, why it is not reachable or not running; NULL: it is */
    /* Of a standby that runs (layout.h): */
    const struct ha_member *upstream; /* whom it streams from or is pointed to; NULL: no member */
    bool cascading;                   /* that one is a running standby */
    int64_t delay_ms;                 /* recovery_min_apply_delay */
    bool delayed; /* by too much to wait for, or it is downstream of such a standby */
    bool holding; /* delayed, with WAL left to replay: it opens no new connection before that */
    /* By the HA manager's configuration; only a driver's state() of a healthy cluster has them: */
    bool never_promoted, never_synchronous;
    const char *site; /* NULL: it has none */
};

struct ha_state {
    const struct topology_node *primary; /* NULL: none, or more than one */
    size_t primary_count;
    const char *manager_problem; /* why the HA manager is not ready for a failure, or NULL */
    const char *sync_set; /* synchronous_standby_names in force on the primary, "" for none */
    size_t count;
    struct ha_member *members; /* the topology's database nodes, in order */
    struct arena *arena;       /* owns all of it */
};

/* The parts of ha_ask(), for a caller that must not block. */
struct ha_state ha_list_members(const struct topology *topology, struct arena *arena);
/* STATUS_PROTOCOL names what the reply of a server that answered lacks; the member is unchanged. */
enum status ha_read_member(struct arena *arena, const json_t *reply, struct ha_member *member,
                           struct error *err);
const struct ha_member *ha_find_primary(struct ha_state *state);
/* Its agent or its server has neither answered nor refused in time: it is unknown, not down. */
bool ha_late(const struct ha_member *member);
/* Some member is late, and none is known to be down. */
bool ha_awaits_answer(const struct ha_state *state);
/* Its server rejects the agent's role: it may be anything, too. */
bool ha_locks_out(const struct ha_member *member);
/* Of a state without a primary, where such a member may still be one. */
const char *ha_no_primary_text(const struct ha_state *state);
/* NULL when the node is not a database node. */
const struct ha_member *ha_member_of(const struct ha_state *state,
                                     const struct topology_node *node);
/* The member that is the only primary, or NULL. */
const struct ha_member *ha_primary(const struct ha_state *state);
/* The identity of its data directory; "" if it is unknown. */
const char *ha_incarnation(const struct ha_member *member);
/* Its server is up, does not accept and is not frozen: it may be in crash recovery. */
bool ha_starting(const struct ha_member *member);
/* A failover may promote it: it is neither excluded, delayed nor cascading. NULL is not. */
bool ha_is_candidate(const struct ha_member *member);
/* Why the member is no healthy standby, or NULL. `primary` is NULL if there is not exactly one. */
const char *ha_member_problem(struct arena *arena, const struct ha_member *member,
                              const struct ha_member *primary);
/* One primary, every other member streaming on its timeline or holding, sync set satisfied. */
bool ha_healthy(const struct ha_state *state, struct error *why);
/*
 * Of a healthy one: every standby that is not delayed has replayed to within so many bytes of
 * `mark_lsn`. If that is 0, it becomes the primary's position: a busy primary is always ahead.
 */
enum { HA_REPLAY_LAG_MAX = 16 * 1024 * 1024 };
bool ha_caught_up(const struct ha_state *state, uint64_t *mark_lsn, struct error *why);

#endif
