/* SPDX-License-Identifier: MIT */
/* `pause: until-healthy`: a recovery between two steps, as an operator waits between two nodes. */
#include "lib/base/owned.h"
#include "orchestrator/engine/parts/parts.h"

enum { POLL_MS = 200 };

/* Streaming proves only that WAL arrives. `mark_lsn` is 0, or the primary's earlier position. */
static bool replays(const struct ha_state *state, uint64_t *mark_lsn, struct error *why)
{
    if (!ha_healthy(state, why)) {
        *mark_lsn = 0;
        return false;
    }
    if (*mark_lsn == 0)
        *mark_lsn = ha_primary(state)->lsn;
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        const char *wait = member->server.replay_wait;

        if (member->primary || member->delayed || member->server.replay_lsn.value >= *mark_lsn)
            continue;
        error_set(why, STATUS_FAILED, "%s streams, but has not replayed the WAL%s%s",
                  member->node->name, wait != NULL ? ": its startup process waits on " : "",
                  wait != NULL ? wait : "");
        return false;
    }
    return true;
}

enum status healthy_await(struct engine *engine, int64_t deadline_ns, struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&engine->ha, HA_STALL_MS);

    for (uint64_t mark_lsn = 0;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;
        struct error why = {.message = "no write through the endpoint is acknowledged"};

        TRY(engine->ha.driver->state(&engine->ha, arena, &state, err));
        engine_journal_members(engine, &state, false);
        if (replays(&state, &mark_lsn, &why) && !load_stalled(engine))
            return STATUS_OK;
        if (ha_wait_over(&engine->ha, deadline_ns))
            return error_set(err, STATUS_FAILED, "%s", why.message);
        TRY(cluster_pause(engine->cluster, pace_poll_ms(engine->ha.pace, POLL_MS), err));
    }
}

void steps_give_up(struct engine *engine, const char *reason)
{
    engine->method.given_up = reason;
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        engine->method.steps[i].declined |= engine->method.steps[i].state < STEP_RUNNING;
}

/* A node that the built-in failover has fenced does not boot by itself. */
static void power_on_fenced(struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];
        bool under_fault = false;

        EACH_INJECTION (injection, engine)
            under_fault = under_fault || (injection->node == node && !injection->over);
        if (!under_fault)
            recovery_power_on(engine, node);
    }
}

static enum status recover(struct step_run *run, bool *ret_late, struct error *err)
{
    struct engine *engine = run->engine;
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&engine->ha, HA_STALL_MS);

    units_release(engine, NULL);
    power_on_fenced(engine);
    TRY(boots_await(engine_injector(engine)->boots, NULL, err));
    int64_t deadline_ns = deadline_in_ms(run->step->pause_ms);
    TRY(engine->ha.driver->recover(&engine->ha, deadline_ns, err));
    TRY(healthy_await(engine, deadline_ns, err));
    int64_t stated_ms = engine->limits.stated_recovery_ms;
    if (run->step->length.name == LIMIT_RECOVERY && stated_ms > 0)
        deadline_ns -= (engine->limits.recovery_ms - stated_ms) * NS_PER_MS;
    *ret_late = deadline_passed(deadline_ns);
    if (engine->ha.driver->settle != NULL)
        TRY(engine->ha.driver->settle(&engine->ha, err));
    return consumer_slot_await_copies(engine, run->step->name, err);
}

static enum status await_step(struct step_run *run, struct error *err)
{
    struct engine *engine = run->engine;
    bool late = false;
    enum status status = recover(run, &late, err);
    double seconds = (double) (clock_boot_ns() - run->started_ns) / NS_PER_SECOND;

    if (status == STATUS_ABORTED)
        return status;
    if (late && run->step->length.name == LIMIT_RECOVERY &&
        engine->limits.stated_recovery_ms == 0) {
        journal_warn(engine->journal,
                     "the members took %.1f s to recover in step %s; state promise.recovery to "
                     "make that a failure",
                     seconds, run->step->name);
        late = false;
    }
    JOURNAL(
        engine->journal, step_healthy, .step = run->step->name, .ok = status == STATUS_OK && !late,
        .text = status == STATUS_OK
                    ? arena_printf(engine->arena, "all members stream and replay after %.1f s%s",
                                   seconds, late ? ", later than recovery-limit" : "")
                    : arena_printf(engine->arena, "after %.1f s, %s", seconds, err->message));
    if (status != STATUS_OK)
        steps_give_up(engine, "the cluster has not recovered from an earlier step");
    const char *unhealthy = status != STATUS_OK ? arena_strdup(engine->arena, err->message) : NULL;
    error_clear(err);
    TRY(takeover_try(engine, unhealthy, err));
    step_ended(run);
    return STATUS_OK;
}

enum status healthy_attend(struct engine *engine, struct error *err)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (engine->method.steps[i].step->end->awaits_health &&
            engine->method.steps[i].state == STEP_RUNNING)
            TRY(await_step(&engine->method.steps[i], err));
    return STATUS_OK;
}
