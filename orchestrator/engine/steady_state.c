/* SPDX-License-Identifier: MIT */
/*
 * Steady state: what the scenario calls healthy, asked before the method and after the recovery.
 *
 * The method does not start on an unhealthy cluster. The run would only find the failure that was
 * there already, and a second failure may lose data that either alone would not.
 */
#include <math.h>

#include "lib/base/owned.h"
#include "orchestrator/engine/conditions.h"

enum { POLL_MS = 200 };

static void journal_probes(struct engine *engine, enum steady_when when,
                           const struct probe_view *view)
{
    for (size_t i = 0; i < engine->scenario->steady_count; i++) {
        const struct probe_use *use = &engine->scenario->steady[i];
        double value;
        bool ok = probe_holds(use, view, &value);

        JOURNAL(engine->journal, steady_state,
                .when = when == STEADY_BEFORE ? STEADY_IS_BEFORE : STEADY_IS_AFTER,
                .probe = use->probe->name, .value = {value, !isnan(value)},
                .bound.at_least = {use->least, use->has_least},
                .bound.at_most = {use->most, use->has_most}, .unit = use->probe->unit, .ok = ok);
    }
}

/* After the recovery the members have been waited for already, and are judged apart. */
static enum status want_steady(const struct engine *engine, enum steady_when when,
                               const struct ha_state *state, const struct probe_view *view,
                               struct error *err)
{
    if (when == STEADY_BEFORE && ha_awaits_answer(state)) {
        const struct ha_member *late = state->members;

        while (!ha_late(late))
            late++;
        error_set(err, STATUS_FAILED, "%s does not answer in time under Ordeal's load",
                  late->node->name);
        error_hint(err, "It answered before the load began. Try a lower workload.rate.");
        return STATUS_FAILED;
    }
    if (when == STEADY_BEFORE && !ha_healthy(state, err))
        return STATUS_FAILED;
    for (size_t i = 0; i < engine->scenario->steady_count; i++) {
        const struct probe_use *use = &engine->scenario->steady[i];
        double value;

        if (!probe_holds(use, view, &value))
            return probe_complain(use, value, err);
    }
    return STATUS_OK;
}

enum status steady_state(struct engine *engine, enum steady_when when, int64_t deadline_ns,
                         struct error *err)
{
    bool announced = false;

    if (when == STEADY_AFTER && engine->scenario->steady_count == 0)
        return STATUS_OK;
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state = {0};
        enum status status = ha_await(&engine->ha, arena, &state, err);
        struct probe_view view = load_view(engine, &state);

        if (status == STATUS_OK)
            status = want_steady(engine, when, &state, &view, err);
        if (status == STATUS_FAILED && !deadline_passed(deadline_ns)) {
            struct error interrupted = {0};

            if (!announced)
                journal_note(engine->journal, "waiting for a steady state: %s", err->message);
            announced = true;
            if (cluster_pause(engine->cluster, POLL_MS, &interrupted) == STATUS_OK)
                continue;
            *err = interrupted;
            status = interrupted.code;
        }
        journal_probes(engine, when, &view);
        return status;
    }
}
