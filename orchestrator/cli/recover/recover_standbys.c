/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/recover/recover_standbys.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "topologies/ha/ha.h"

static bool follows_nobody(const json_t *fingerprint)
{
    return json_object_size(json_object_get(fingerprint, "receiver")) > 0;
}

/* Its receiver was looked at before, and was on. */
static bool was_switched_off(const struct residue_audit *audit,
                             const struct cluster_request *request)
{
    const json_t *before = json_object_get(audit->before, request->node);

    return follows_nobody(request->result) && !follows_nobody(before) &&
           json_is_object(json_object_get(before, "receiver"));
}

/* The one that tells of the cluster as its primary; NULL when none does, or two. */
static const struct topology_node *find_primary(const struct residue_audit *audit,
                                                const struct cluster_request *requests)
{
    const struct topology_node *primary = NULL;

    for (size_t i = 0; i < audit->topology->node_count; i++) {
        if (!residue_tells_cluster(requests[i].result))
            continue;
        if (primary != NULL)
            return NULL;
        primary = &audit->topology->nodes[i];
    }
    return primary;
}

static void switch_on(const struct residue_audit *audit, const struct topology_node *standby,
                      const struct topology_node *primary)
{
    struct error error = {0};

    if (primary == NULL)
        printf("%-12s has no upstream server, and there is no single primary; run `ordeal recover "
               "RUN` with the directory of the run that died\n",
               standby->name);
    else if (ha_follow(audit->cluster, standby, primary, &error) == STATUS_OK)
        printf("%-12s follows %s again; its replication had been disabled\n", standby->name,
               primary->name);
    else
        printf("%-12s does NOT follow %s: %s\n", standby->name, primary->name, error.message);
}

void recover_standbys(const struct residue_audit *audit)
{
    if (!ha_may(audit->manager, HA_REPOINT))
        return;
    struct cluster_request *requests = residue_ask(audit, "node.fingerprint", NULL, NULL);
    const struct topology_node *primary = find_primary(audit, requests);
    for (size_t i = 0; i < audit->topology->node_count; i++)
        if (was_switched_off(audit, &requests[i]))
            switch_on(audit, &audit->topology->nodes[i], primary);
    for (size_t i = 0; i < audit->topology->node_count; i++)
        json_decref(requests[i].result);
}
