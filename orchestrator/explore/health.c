/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/health.h"

#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { FACTS_MS = 15000 };

/*
 * The DCS keeps its quorum with one member down, so the HA manager reports no problem, but the next
 * schedule needs all members. If no agent finds a member, the DCS is of an unknown kind, and it is
 * not checked.
 */
static enum status look_at_dcs(const struct ha *ha, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct topology *topology = ha->topology;
    const struct topology_node *lost = NULL;
    const struct node_facts_reply *facts = NULL;
    bool known = false;

    for (const struct topology_node *node = topology->nodes;
         node < topology->nodes + topology->node_count; node++) {
        if ((node->roles & ROLE_DCS) == 0)
            continue;
        TRY(CLUSTER_CALL(arena, ha->cluster, node->name, node_facts, FACTS_MS, &facts, err));
        known = known || facts->dcs != NULL;
        lost = facts->dcs != NULL ? lost : node;
    }
    return known && lost != NULL
               ? error_set(err, STATUS_FAILED, "the DCS member on %s is not running", lost->name)
               : STATUS_OK;
}

static enum status look(const struct exploration *self, struct arena *arena,
                        struct ha_state *ret_state, struct error *err)
{
    struct ha ha = *self->catalog->ha;

    TRY(self->options->connect(self->options, &ha.cluster, err));
    enum status status = ha.driver->state(&ha, arena, ret_state, err);
    if (status == STATUS_OK)
        status = ha_healthy(ret_state, err) ? look_at_dcs(&ha, err) : STATUS_FAILED;
    cluster_free(ha.cluster);
    return status;
}

/* Before the first run nothing is on its way back, so there is nothing to wait for. */
int64_t health_deadline_ns(const struct exploration *self)
{
    return deadline_in_ms(self->runs > 0 ? self->catalog->limits.recovery_ms : 0);
}

bool health_await(struct exploration *self, struct arena *arena, struct ha_state *ret_state)
{
    int64_t deadline_ns = health_deadline_ns(self);
    struct error why = {0};

    if (engine_take_signals())
        return exploration_interrupted(self);
    while (look(self, arena, ret_state, &why) != STATUS_OK) {
        if (deadline_passed(deadline_ns))
            return exploration_give_up(self, why.message);
        if (engine_take_signal(HEALTH_POLL_MS))
            return exploration_interrupted(self);
    }
    return true;
}
