/* SPDX-License-Identifier: MIT */
/* The hosts of a topology while `deploy` or `undeploy` is logged in to them. */
#ifndef ORDEAL_ORCHESTRATOR_SITE_H
#define ORDEAL_ORCHESTRATOR_SITE_H

#include "topologies/ssh/remote.h"
#include "topologies/topology.h"

/* Where things are on a node. */
#define SITE_PROGRAMS "/opt/ordeal"         /* ordeald, its helpers, and lib/ */
#define SITE_CONFIG "/etc/ordeal"           /* certificates and password files */
#define SITE_STATE "/var/lib/ordeal"        /* the agent's state directory */
#define SITE_RECORDS SITE_STATE "/deployed" /* what deploy added; written before each change */

struct site_host {
    const struct topology_node *node;
    struct remote *remote;
    /* Its first failure. A host that has one is left out of later steps; the others go on. */
    struct error error;
};

struct site {
    struct arena *arena;
    const struct topology *topology;
    size_t count;
    struct site_host *hosts; /* in the order of the topology's nodes */
};

/* Logs in to every node. A failed login is that host's error. */
enum status site_open(struct arena *arena, const struct topology *topology, struct site **ret_site,
                      struct error *err);

/*
 * Runs commands[i] on hosts[i], all at the same time, unless it has no script or the host has an
 * error. A failure becomes the host's error, with `doing` as its context.
 */
void site_run(struct site *site, struct remote_command *commands, const char *doing);
/* One zeroed command for each host. */
struct remote_command *site_commands(const struct site *site);

/*
 * Print each host's error to stderr, and return `status` or else an error if a host has one. The
 * first says that nothing was changed, the second that the command can be repeated.
 */
enum status site_report_unchanged(const struct site *site, enum status status, struct error *err);
enum status site_report_unfinished(const struct site *site, enum status status, struct error *err);

/* From now on, SIGINT, SIGTERM and SIGHUP say how to go on before they end the process. */
void site_begin_changes(void);

static inline bool site_host_ok(const struct site_host *host)
{
    return host->error.code == STATUS_OK;
}

#endif
