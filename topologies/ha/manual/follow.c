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
    TRY(cluster_call(cluster, primary->name,
                     REQUEST_OF(postgres_slots, .run = run, .timeout_ms = KNOWN(CALL_MS),
                                .ensure = {slot[0] != '\0' ? 1 : 0, &slot}),
                     CALL_MS + ANSWER_MARGIN_MS, NULL, err));
    return cluster_call(cluster, standby->name,
                        REQUEST_OF(postgres_receiver, .run = run, .timeout_ms = KNOWN(CALL_MS),
                                   .source = primary->name, .slot = slot),
                        CALL_MS + ANSWER_MARGIN_MS, NULL, err);
}
