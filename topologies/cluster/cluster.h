/* SPDX-License-Identifier: MIT */
/*
 * The orchestrator's side of the agents: one connection a node, heartbeats that renew leases and
 * measure clock offsets, calls and notifications.
 *
 * One thread of control runs blocking-looking code (an HA runbook, a recovery) on top of the poll
 * loop: cluster_call() turns the loop until the answer is there, so that heartbeats, timers of
 * scenario steps and the live view go on meanwhile. Callbacks (timers, cluster_post() answers,
 * notifications) must not call a blocking function of this file; they may post.
 *
 * A method that works long answers with a job; cluster_call() and cluster_post() hide that and
 * give the job's result. A lost connection is dialled again for as long as the cluster is open.
 * Depending on `control.via`, a connection goes to the agent's port or through SSH.
 */
#ifndef ORDEAL_TOPOLOGIES_CLUSTER_H
#define ORDEAL_TOPOLOGIES_CLUSTER_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/os/loop.h"
#include "lib/protocol/protocol.h"
#include "topologies/topology.h"

struct cluster;

struct cluster_events {
    /* As the agent sent it; node.halted comes again and again as long as it is true. */
    void (*notification)(void *argument, const struct topology_node *node, const char *method,
                         const json_t *params);
    /* Connected (and session opened) or lost; `reason` is set when lost. */
    void (*connection)(void *argument, const struct topology_node *node, bool connected,
                       const struct error *reason);
    /* A better estimate of a node's clock: node clock = ours + offset, +- error. */
    void (*clock)(void *argument, const struct topology_node *node, int64_t offset_ns,
                  int64_t error_ns);
    /*
     * An agent answered a heartbeat, so long after it was sent; or answers again after its
     * connection was lost, so long after its last chance to. Not one whose node has booted anew.
     * `guardian_ns`: the slowest answer of its guardian since the last one, -1: it does not say.
     */
    void (*heartbeat)(void *argument, const struct topology_node *node, int64_t took_ns,
                      int64_t guardian_ns);
    /* A reply or notification does not fit the protocol. Its request fails, too. */
    void (*invalid_reply)(void *argument, const struct error *reason);
};

/* An agent that does not answer a heartbeat for so long is given up, and dialled again. */
enum { CLUSTER_SILENCE_MS = 3000 };

struct cluster_options {
    const char *run;
    int64_t lease_ms, heartbeat_ms; /* 0: 5000 and 500 */
    bool production;                /* production nodes may be used */
    bool purge; /* closing a session removes its files on the node: no run will collect them */
    /*
     * Only to look and to undo (fault.list, recover), beside whatever run holds the nodes: no
     * session is opened, nothing is renewed, other methods are refused by the agents. Only this
     * works with agents of another release.
     */
    bool no_session;
    struct cluster_events events;
    void *argument;
};

/*
 * Resolves host names, then dials every node from the topology's network namespace without waiting.
 * A node whose name does not resolve never connects; the others are not held up by it. If a node
 * needs SSH, this may ask for the key's passphrase, once for the process.
 */
enum status cluster_new(const struct topology *topology, const struct cluster_options *options,
                        struct cluster **ret_cluster, struct error *err);
void cluster_free(struct cluster *cluster); /* closes sessions; leases lapse if any are left */
struct loop *cluster_loop(struct cluster *cluster);
/* The run id that was given: member `run` of the methods that change a node. Never added by calls.
 */
const char *cluster_run(const struct cluster *cluster);
/*
 * Wait until every node (or the one named) is connected; the error names those that are not. For
 * every node it is also an error when a DCS host or a node has no address that the others can use.
 * While no node is connected, the time that the first SSH login takes is added to the deadline.
 */
enum status cluster_wait_connected(struct cluster *cluster, const char *node, int64_t deadline_ns,
                                   struct error *err);
bool cluster_connected(const struct cluster *cluster, const char *node);
/* STATUS_REFUSED if a connected agent has another release, and so would get no session. */
enum status cluster_check_releases(const struct cluster *cluster, struct error *err);
/* Has the control connection to this node gone through SSH, or can it go no other way? */
bool cluster_uses_ssh(const struct cluster *cluster, const char *node);
/* Why a node is not connected although SSH was tried; NULL if it is connected or SSH was not. */
const struct error *cluster_ssh_failure(const struct cluster *cluster, const char *node);
/* The numeric address by which the agents know a node; NULL when its name did not resolve. */
const char *cluster_address(const struct cluster *cluster, const char *node);
/* By how much the node's wall clock was ahead of ours at its last heartbeat. */
int64_t cluster_wall_ahead_ms(const struct cluster *cluster, const char *node);
/* STATUS_NOT_FOUND while there is no estimate. */
enum status cluster_clock(const struct cluster *cluster, const char *node, int64_t *ret_offset_ns,
                          int64_t *ret_error_ns, struct error *err);

/* Takes `params` (NULL: {}). `ret_result` may be NULL. */
enum status cluster_call(struct cluster *cluster, const char *node, const char *method,
                         json_t *params, int64_t timeout_ms, json_t **ret_result,
                         struct error *err);

/*
 * The same for the method NAME of the protocol. `ret_reply` is a const struct NAME_reply **, and
 * the designated initializers of its request come last.
 */
#define CLUSTER_CALL(arena, cluster, node, name, timeout_ms, ret_reply, err, ...)                  \
    cluster_call_typed(arena, cluster, node, &protocol_methods[METHOD_##name],                     \
                       JSON_OF(name##_request, __VA_ARGS__), timeout_ms,                           \
                       (const struct name##_reply **) {ret_reply}, err)
enum status cluster_call_typed(struct arena *arena, struct cluster *cluster, const char *node,
                               const struct protocol_method *method, json_t *params,
                               int64_t timeout_ms, void *ret_reply, struct error *err);

/* Copies a file of a node's spool into an open file, which errors call `path`. */
enum status cluster_read_file(struct cluster *cluster, const char *node, const char *name, int fd,
                              const char *path, struct error *err);

struct cluster_request {
    const char *node, *method;
    json_t *params; /* taken */
    int64_t timeout_ms;
    enum status status; /* filled, with result or error */
    json_t *result;
    struct error error;
};
/* All at the same time; returns when each has an answer or its deadline passed. */
void cluster_call_all(struct cluster *cluster, struct cluster_request *requests, size_t count);
/* Start one; `done` is called once, from the loop. `result` is borrowed. */
void cluster_post(struct cluster *cluster, const char *node, const char *method, json_t *params,
                  int64_t timeout_ms,
                  void (*done)(void *argument, enum status status, const json_t *result,
                               const struct error *error),
                  void *argument);
/* Turn the loop until `done` says so; STATUS_TIMEOUT at the deadline. */
enum status cluster_wait(struct cluster *cluster, bool (*done)(void *argument), void *argument,
                         int64_t deadline_ns, struct error *err);
/* Sleep while the loop turns, so that leases are renewed. Fails when the run is aborted. */
enum status cluster_pause(struct cluster *cluster, int64_t ms, struct error *err);
/*
 * From a signal or stop condition: every blocking call, waiting or to come, returns
 * STATUS_ABORTED with this reason until cluster_shield() says that cleaning up has begun.
 */
void cluster_abort(struct cluster *cluster, const struct error *reason);
void cluster_shield(struct cluster *cluster);
/* What is waited for from here on is not cleaning up: after an abort it fails again. */
void cluster_unshield(struct cluster *cluster);

#endif
