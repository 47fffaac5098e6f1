/* SPDX-License-Identifier: MIT */
/*
 * Insides of the cluster, shared by cluster.c (connections, sessions, heartbeats, clocks),
 * cluster_call.c (requests and who waits for them), cluster_resolve.c (host names) and
 * cluster_tunnel.c (SSH). Nobody else includes this.
 */
#ifndef ORDEAL_TOPOLOGIES_CLUSTER_LINK_H
#define ORDEAL_TOPOLOGIES_CLUSTER_LINK_H

#include <openssl/ssl.h>

#include "lib/base/arena.h"
#include "lib/base/clock.h"
#include "lib/rpc/rpc.h"
#include "topologies/cluster/child_agent.h"
#include "topologies/cluster/cluster.h"

enum { TUNNEL_LOGIN_MS = 20000 };

enum link_state {
    LINK_WAITING, /* for the next attempt */
    LINK_DIALLING,
    LINK_OPENING, /* hello and session.open */
    LINK_READY,
    LINK_CLOSED /* session.close was answered: no heartbeats, no new attempt */
};

typedef void request_done(void *argument, enum status status, const json_t *result,
                          const struct error *error);

/* One request that has no answer yet. */
struct pending {
    struct pending *next;
    struct link *link;
    int64_t id, job; /* job: 0 until the agent has named one */
    char *method;
    int64_t timeout_ms;
    loop_handle timer;
    bool unsent; /* never went out: the timer tells the caller */
    request_done *done;
    void *argument;
};

struct link {
    struct cluster *cluster;
    const struct topology_node *node;
    const struct topology_node *resolved; /* the same with a numeric address */
    struct error unresolved;              /* why it has none; STATUS_OK: it has */
    enum link_state state;
    struct rpc *rpc;
    /* The ways to the agent. Both are tried until one has worked; then the other is dropped. */
    bool direct;
    struct tunnel *tunnel;       /* or NULL */
    bool in_tunnel;              /* `rpc` runs over the tunnel */
    struct error direct_failure; /* of the last direct attempt; STATUS_OK: none has failed */
    loop_handle retry;
    struct error reason; /* why it is not connected */
    bool beating;        /* a heartbeat is under way */
    int silent_beats;    /* heartbeats that became due since it was sent */
    int64_t beat_sent_ns;
    int64_t silent_since_ns; /* the agent was lost, and owes an answer since then; 0: it does not */
    int quick_beats;         /* left to send at once, for a first estimate of the clock */
    char boot_id[BOOT_ID_SIZE];
    char version[64]; /* of the agent; empty before its first hello */
    bool clock_known;
    int64_t offset_ns, error_ns, estimated_ns;
    int64_t wall_ahead_ms; /* of its wall clock, at the last heartbeat */
};

struct cluster {
    struct arena *arena; /* owns this */
    const struct topology *topology;
    struct topology resolved;  /* what agents are told: a copy with numeric addresses */
    struct error misaddressed; /* why faults could not rely on those; STATUS_OK: they can */
    struct cluster_options options;
    struct loop *loop;
    SSL_CTX *tls;
    const char *digest_key;   /* from the private key of `tls` */
    struct child_agent child; /* of a topology with a connection string */
    struct ssh_client *ssh;   /* NULL until a link has a tunnel */
    struct error no_ssh;      /* why there is none; STATUS_OK: it was not needed, or is there */
    int own_network, network; /* namespaces: ours and the topology's, or -1 */
    size_t count;
    struct link *links;
    struct pending *pending;
    int64_t last_id;
    loop_handle beat;
    bool turning; /* inside the loop: a blocking call would nest */
    bool aborted, shielded;
    struct error reason; /* of the abort */
};

struct link *cluster_link(const struct cluster *cluster, const char *node);
/* Sockets belong to the network namespace in which they are made: make them between these two. */
enum status cluster_enter_network(const struct cluster *cluster, struct error *err);
enum status cluster_leave_network(const struct cluster *cluster, struct error *err);
/* Fills `resolved` of the cluster and its links. A name that does not resolve is no error yet. */
enum status cluster_resolve(struct cluster *cluster, struct error *err);
/* Send on this link whatever its state; calls `done` once, later. */
void link_request(struct link *link, const char *method, json_t *params, int64_t timeout_ms,
                  request_done *done, void *argument);
/* Checks a response or notification against the protocol, and passes it on. */
void link_receive(struct link *link, const json_t *message);
/* Everything that waits for this link fails with this reason. */
void link_fail_requests(struct link *link, const struct error *reason);
/* The connection is over or unusable; another attempt follows unless the session was closed. */
void link_lost(struct link *link, const struct error *reason);
/* Will another attempt end in the same way? */
bool link_is_final(enum status code);
/* The tunnel has reached the agent. Takes the descriptor, and ends a direct attempt. */
void link_use_tunnel(struct link *link, int fd);
/* No more direct attempts. */
void link_stop_dialling(struct link *link);

bool cluster_is_via(const struct cluster *cluster, const char *word); /* of control.via */
/* Gives a tunnel to each link that may need one; the logins start with the loop. */
enum status tunnels_open(struct cluster *cluster, struct error *err);
/* When the first logins that wait for the end of a rate limit are overdue; 0 if none waits. */
int64_t tunnels_awaited_ns(const struct cluster *cluster);
/* The member `tunnels` of session.tunnels. */
json_t *tunnels_json(const struct cluster *cluster);
/* The link has become ready through it. */
void tunnel_ready(struct tunnel *tunnel);
/* Ends the login and sets the link's reason; another follows unless the session was closed. */
void tunnel_lost(struct tunnel *tunnel, const struct error *reason);
/* Sets the reason of a link that has a tunnel, from what is known of both ways. */
void tunnel_explain(struct link *link);
/* Is its first login still under way? False for NULL. */
bool tunnel_is_new(const struct tunnel *tunnel);
void tunnel_close(struct link *link); /* for good; the link may have none */

#endif
