/* SPDX-License-Identifier: MIT */
#include "lib/base/owned.h"
#include "topologies/ha/manual/runbook.h"

enum { CALL_MS = 10000 };

/* Without its slot the receiver would ask for it in vain, again and again. */
enum status ha_follow(struct cluster *cluster, const struct topology_node *standby,
                      const struct topology_node *primary, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *run = cluster_run(cluster);
    json_t *slots =
        json_pack("{s:s, s:[s], s:b, s:i}", "run", run, "ensure", runbook_slot(arena, standby),
                  "drop_others", 0, "timeout_ms", CALL_MS);
    json_t *source =
        json_pack("{s:s, s:s, s:i}", "run", run, "source", primary->name, "timeout_ms", CALL_MS);
    enum status status = cluster_call(cluster, primary->name, "postgres.slots", slots,
                                      CALL_MS + ANSWER_MARGIN_MS, NULL, err);

    if (status == STATUS_OK)
        return cluster_call(cluster, standby->name, "postgres.receiver", source,
                            CALL_MS + ANSWER_MARGIN_MS, NULL, err);
    json_decref(source);
    return status;
}
