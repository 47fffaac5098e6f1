/* SPDX-License-Identifier: MIT */
/* `ordeal deploy` and `ordeal undeploy` (docs/deploy.md). They print their plan and progress. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_H

#include "topologies/topology.h"

struct deploy_options {
    bool yes;             /* do not ask */
    bool production;      /* accept a cluster that is marked as production */
    bool allow_faults;    /* also there */
    bool renew;           /* issue all certificates again, and change the passwords */
    bool allow_passwords; /* add rules even where only certificates are admitted */
    const char *agent;    /* directory of the agent's programs; NULL: this program's */
};

enum status deploy(struct arena *arena, const struct topology *topology,
                   const struct deploy_options *options, struct error *err);
/* Sets `ret_has_leftovers` if it fails because something remains on some of the hosts. */
enum status undeploy(struct arena *arena, const struct topology *topology, bool yes,
                     bool *ret_has_leftovers, struct error *err);

#endif
