/* SPDX-License-Identifier: MIT */
/* Stop conditions on the workload's own figures. */
#include <math.h>

#include "lib/base/units.h"
#include "orchestrator/engine/conditions.h"

enum { POLL_MS = 200 };

struct stop_probes {
    loop_handle timer;
    int64_t false_since_ns[]; /* for each condition; 0: it holds */
};

void stop_run(struct engine *engine, const char *probe, double value, const struct error *reason)
{
    if (engine_aborted(engine))
        return;
    JOURNAL(engine->journal, stop_condition, .probe = probe, .text = reason->message,
            .value = {value, !isnan(value)});
    engine_abort(engine, reason);
}

static void stop_for(struct engine *engine, const struct probe_use *use, double value)
{
    struct error reason = {0};
    char words[32];

    error_set(&reason, STATUS_ABORTED, "stop condition: %s was not met for %s", use->probe->name,
              units_duration_text(use->false_for_ms, words, sizeof words));
    stop_run(engine, use->probe->name, value, &reason);
}

/* With no fault left to undo, an abort would not shorten a redo. A number is never extended. */
static bool is_due(const struct engine *engine, const struct probe_use *use, int64_t due_ns)
{
    bool fixed = use->false_for.name == LIMIT_NONE;

    for (size_t i = 0; i < engine->scenario->step_count; i++)
        fixed |= engine->method.steps[i].state == STEP_RUNNING &&
                 !engine->method.steps[i].step->end->awaits_health;
    return fixed ? deadline_passed(due_ns) : ha_wait_over(&engine->ha, due_ns);
}

static void poll_probes(void *argument)
{
    struct engine *engine = argument;
    struct probe_view view = load_view(engine, NULL);
    int64_t now_ns = clock_boot_ns();

    for (size_t i = 0; i < engine->scenario->stop_count; i++) {
        const struct probe_use *use = &engine->scenario->stops[i];
        int64_t *false_since_ns = &engine->stops->false_since_ns[i];
        double value;

        if (probe_holds(use, &view, &value))
            *false_since_ns = 0;
        else if (*false_since_ns == 0)
            *false_since_ns = now_ns;
        else if (is_due(engine, use, *false_since_ns + use->false_for_ms * NS_PER_MS))
            stop_for(engine, use, value);
    }
}

void stop_probes_begin(struct engine *engine)
{
    engine->stops = arena_alloc(engine->arena, sizeof *engine->stops +
                                                   engine->scenario->stop_count * sizeof(int64_t));
    engine->stops->timer = loop_every(cluster_loop(engine->cluster), POLL_MS, poll_probes, engine);
}

void stop_probes_end(struct engine *engine)
{
    if (engine->stops != NULL)
        loop_remove(cluster_loop(engine->cluster), engine->stops->timer);
}
