/* SPDX-License-Identifier: MIT */
/* Whether a member that the scenario may break could be rebuilt. A pure function of the facts. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_REBUILD_H
#define ORDEAL_ORCHESTRATOR_AUDIT_REBUILD_H

#include "orchestrator/audit/facts.h"
#include "orchestrator/scenario/scenario.h"

enum { COPY_MIB_PER_SECOND = 100 }; /* for estimates; about what gigabit Ethernet carries */

struct rebuild_obstacle {
    const char *id, *text, *hint; /* NULL: there is none */
    const char *node;             /* NULL: the whole cluster */
};

/* The size of all databases on the member that has the most. */
int64_t rebuild_largest_mib(const struct facts *facts);
/* The scenario's named durations must be resolved. */
struct rebuild_obstacle rebuild_obstacle(const struct facts *facts,
                                         const struct scenario *scenario);

struct rebuild_warnings {
    size_t count;
    const struct rebuild_obstacle *items;
};

/* Without an obstacle: why a rebuild by the HA manager may take long, or change the layout. */
struct rebuild_warnings rebuild_warnings(const struct facts *facts,
                                         const struct scenario *scenario);

#endif
