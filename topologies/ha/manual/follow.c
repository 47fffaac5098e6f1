/* SPDX-License-Identifier: MIT */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "topologies/ha/manual/runbook.h"

enum { CALL_MS = 10000 };

/* Without its slot the receiver would ask for it in vain, again and again. */
static enum status follow(struct cluster *cluster, const struct topology_node *standby,
                          const struct topology_node *primary, const char *slot, struct error *err)
{
    const char *run = cluster_run(cluster);
    json_t *slots = json_pack("{s:s, s:[s*], s:i}", "run", run, "ensure",
                              slot[0] != '\0' ? slot : NULL, "timeout_ms", CALL_MS);
    json_t *source = json_pack("{s:s, s:s, s:s, s:i}", "run", run, "source", primary->name, "slot",
                               slot, "timeout_ms", CALL_MS);
    enum status status = cluster_call(cluster, primary->name, "postgres.slots", slots,
                                      CALL_MS + ANSWER_MARGIN_MS, NULL, err);

    if (status == STATUS_OK)
        return cluster_call(cluster, standby->name, "postgres.receiver", source,
                            CALL_MS + ANSWER_MARGIN_MS, NULL, err);
    json_decref(source);
    return status;
}

enum status ha_follow(struct cluster *cluster, const struct topology_node *standby,
                      const struct topology_node *primary, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *state = NULL;
    enum status status =
        cluster_call(cluster, standby->name, "postgres.state", NULL, CALL_MS, &state, err);
    const char *slot = json_text(json_object_get(state, "settings"), "primary_slot_name",
                                 runbook_slot(arena, standby));

    return status == STATUS_OK ? follow(cluster, standby, primary, slot, err) : status;
}
