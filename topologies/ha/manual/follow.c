/* SPDX-License-Identifier: MIT */
#include "lib/base/owned.h"
#include "topologies/ha/manual/runbook.h"

enum { CALL_MS = 10000 };

/* Without its slot the receiver would ask for it in vain, again and again. */
enum status ha_follow(struct cluster *cluster, const struct topology_node *standby,
                      const struct topology_node *primary, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *reply = NULL;
    struct ha_member member = {.node = standby};
    const char *run = cluster_run(cluster);

    TRY(cluster_call(cluster, standby->name, "postgres.state", NULL, CALL_MS, &reply, err));
    TRY(ha_read_member(arena, reply, &member, err));
    const char *slot =
        member.running ? member.answer.settings.primary_slot_name : runbook_slot(arena, standby);
    json_t *slots = json_pack("{s:s, s:[s*], s:i}", "run", run, "ensure",
                              slot[0] != '\0' ? slot : NULL, "timeout_ms", CALL_MS);
    TRY(cluster_call(cluster, primary->name, "postgres.slots", slots, CALL_MS + ANSWER_MARGIN_MS,
                     NULL, err));
    json_t *source = json_pack("{s:s, s:s, s:s, s:i}", "run", run, "source", primary->name, "slot",
                               slot, "timeout_ms", CALL_MS);
    return cluster_call(cluster, standby->name, "postgres.receiver", source,
                        CALL_MS + ANSWER_MARGIN_MS, NULL, err);
}
