/* SPDX-License-Identifier: MIT */
/* What the files survey*.c share. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_SURVEY_STATE_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_SURVEY_STATE_H

#include "lib/data/list.h"
#include "orchestrator/discovery/probe.h"
#include "orchestrator/discovery/survey.h"
#include "topologies/ssh/remote.h"

/* A member as the manager or another member reports it. */
struct peer {
    enum { PEER_LISTED, PEER_STANDBY, PEER_UPSTREAM } kind;
    const char *name; /* in the manager or as application_name; NULL for an upstream server */
    const char *host; /* a name or an address */
    const char *if_left_out; /* "; " and what follows from that, or NULL */
    struct found_host *reporter;
    bool settled;            /* it is among the hosts, or left out */
    struct texts candidates; /* SSH destinations, the most likely first */
    struct error failure;    /* the most telling one of their logins */
};

struct survey {
    struct arena *arena;
    const struct survey_request *request;
    struct ssh_client *ssh;
    const struct manager *asked;   /* the manager that the present step is about */
    struct found_cluster *cluster; /* only members, until all have been found */
    size_t client_count;
    struct found_host *clients[FOUND_HOSTS_MAX];
    LIST_OF(struct peer) peers;
    LIST_OF(struct remote *) remotes; /* to close */
};

/* ---- survey_login.c ---- */

struct survey_login {
    const char *destination;
    struct found_host *host; /* filled with the facts of PROBE_HOST, or NULL with `error` */
    struct error error;
};

void survey_log_in(struct survey *survey, struct survey_login *logins, size_t count);
struct remote_command survey_probe(struct survey *survey, const struct found_host *host,
                                   enum probe probe, const struct texts *arguments);

/* One command for each of several hosts. */
struct survey_step {
    const char *subject; /* for errors: "could not read SUBJECT" */
    /* A command without a script leaves the host out. */
    struct remote_command (*prepare)(struct survey *survey, const struct found_host *host);
    /* NULL for a probe. */
    enum status (*read)(struct survey *survey, struct found_host *host,
                        const struct remote_command *command, struct error *err);
};

enum status survey_run(struct survey *survey, const struct survey_step *step,
                       struct found_host *const *hosts, size_t count, struct error *err);

/* ---- survey_members.c ---- */

void survey_add_peer(struct survey *survey, const struct peer *peer);
/* Adds a host unless it is known, and returns the cluster's entry for it. */
enum status survey_add_member(struct survey *survey, struct found_host **host, struct error *err);
/* Inspects the cluster's hosts and adds those that they report, until no new one appears. */
enum status survey_members(struct survey *survey, struct error *err);

/* ---- survey_peers.c ---- */

/* Logs in to the peers that are not settled, and adds them to the cluster. */
enum status survey_peers(struct survey *survey, struct error *err);
/* The SSH destinations that may lead to a peer, modelled on the one that led to `first`. */
struct texts survey_candidates(struct arena *arena, const struct found_host *first,
                               const struct peer *peer);

#endif
