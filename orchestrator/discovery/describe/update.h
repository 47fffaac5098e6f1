/* SPDX-License-Identifier: MIT */
/* `ordeal init --update`: adds to a user's topology what the cluster has gained. */
#ifndef ORDEAL_ORCHESTRATOR_DISCOVERY_UPDATE_H
#define ORDEAL_ORCHESTRATOR_DISCOVERY_UPDATE_H

#include "orchestrator/discovery/describe/describe.h"

struct update_result {
    struct texts added;       /* empty: the file was not written */
    struct texts differences; /* between the file and the cluster, which the user must decide */
    struct texts guesses;     /* those about the archive, missing members and the new nodes */
};

/* `found_file` holds `description`. After an error, `file` is unchanged. */
enum status update_topology(struct arena *arena, const char *file, const char *found_file,
                            const struct description *description, struct update_result *ret_result,
                            struct error *err);

#endif
