/* SPDX-License-Identifier: MIT */
/*
 * The agent of a topology with a connection string: an ordinary ordeald with its guardian, on a
 * loopback port, with a CA of its own in a temporary directory. A keeper stops it and removes that
 * directory, also if the orchestrator is killed. The keeper runs the password command, too.
 */
#ifndef ORDEAL_TOPOLOGIES_CLUSTER_CHILD_AGENT_H
#define ORDEAL_TOPOLOGIES_CLUSTER_CHILD_AGENT_H

#include "lib/os/keeper.h"
#include "lib/rpc/tls.h"
#include "topologies/topology.h"

struct child_agent {
    struct keeper keeper; /* keeper_end() ends it all, also after a failed start */
    int port;
    struct tls_files files; /* the orchestrator's */
};

enum status child_agent_start(struct arena *arena, const struct topology_url *url, const char *run,
                              struct child_agent *child, struct error *err);
/* Tells the redactor what the password command printed last, if there is one. */
void child_agent_learn_password(void);

#endif
