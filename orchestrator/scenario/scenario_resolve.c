/* SPDX-License-Identifier: MIT */
/* A scenario as it runs on one cluster: named durations have values, `only-if` is decided. */
#include <string.h>
#include <sys/param.h>

#include "orchestrator/base/hint.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/scenario_reading.h"

enum { SETTLED_MS = 1000 }; /* room for the last observation of a fault that builds up */

const char *const scenario_limited_checks[LIMITED_CHECKS] = {"recovery", "failover-time"};

/* ---- only-if ---- */

enum { FEW_RECYCLED_BYTES = 64 << 20 }; /* a workload uses these up by itself */

struct present {
    const struct topology *topology;
    bool manager, recycled_wal;
};

static bool lacks_nodes(const struct target *target, const struct topology *topology)
{
    for (size_t i = 0; i < topology->node_count; i++)
        if (target_may_be(target, &topology->nodes[i]))
            return false;
    return true;
}

static bool is_left_out(const struct step *step, struct present present)
{
    const struct topology *topology = present.topology;

    return (choice_is(step->only_if, "manager") && !present.manager) ||
           (choice_is(step->only_if, "recycled-wal") && !present.recycled_wal) ||
           (choice_is(step->only_if, "no-stated-load") && topology->load.stated) ||
           choice_is(step->only_if,
                     topology_has_power(topology) ? "no-power-driver" : "power-driver") ||
           (choice_is(step->only_if, "rebuild-action") &&
            topology_action(topology, REBUILD_ACTION) == NULL) ||
           (target_is_part_of_zone(&step->target) && topology->url == NULL &&
            lacks_nodes(&step->target, topology));
}

/* A step that waits for one that is left out counts from when that one would have begun. */
static void bypass(const struct step *steps, size_t index, struct present present,
                   struct step *step)
{
    for (;;) {
        size_t other = step->timing == STEP_IN_TURN ? index - 1 : step->reference;

        if (step->timing == STEP_AT_START || (step->timing == STEP_IN_TURN && index == 0))
            return;
        if (!is_left_out(&steps[other], present))
            return;
        step->offset_ms += steps[other].offset_ms;
        step->timing = steps[other].timing;
        step->reference = steps[other].reference;
        if (step->timing == STEP_IN_TURN) {
            step->timing = other == 0 ? STEP_AT_START : STEP_AFTER;
            step->reference = other == 0 ? 0 : other - 1;
        }
    }
}

static void leave_out(struct arena *arena, const struct scenario *written, struct present present,
                      struct scenario *scenario)
{
    size_t *places = arena_array(arena, written->step_count + 1, sizeof *places);

    scenario->step_count = 0;
    for (size_t i = 0; i < written->step_count; i++) {
        if (is_left_out(&written->steps[i], present))
            continue;
        places[i] = scenario->step_count++;
        scenario->steps[places[i]] = written->steps[i];
        bypass(written->steps, i, present, &scenario->steps[places[i]]);
    }
    for (size_t i = 0; i < scenario->step_count; i++)
        scenario->steps[i].reference = places[scenario->steps[i].reference];
}

/* ---- rolling ---- */

/* Each standby gets the step, and then a wait. The last wait has the step's own name. */
static void add_rolling(struct arena *arena, const struct step *step, size_t standbys,
                        struct scenario *scenario)
{
    for (size_t i = 1; i <= standbys; i++) {
        struct step part = *step;

        part.name = arena_printf(arena, "%s.%zu", step->name, i);
        part.rolling = false;
        part.turn = (int64_t) i;
        part.nodes = arena_copy(arena, step->nodes, step->node_count, sizeof *step->nodes);
        struct target *standby =
            step->kind == STEP_SWITCHOVER ? &part.nodes[0].target : &part.target;
        standby->nth = (int64_t) i;
        standby->as_of_start = true;
        if (i > 1) {
            part.timing = STEP_IN_TURN;
            part.offset_ms = 0;
            part.or_at = NULL;
        }
        scenario->steps[scenario->step_count++] = part;
        scenario->steps[scenario->step_count++] = (struct step){
            .name = i < standbys ? arena_printf(arena, "%s.healthy", part.name) : step->name,
            .kind = STEP_PAUSE,
            .at = step->at,
            .length = {.name = LIMIT_RECOVERY},
            .end = &end_conditions[END_WHEN_HEALTHY],
            .expect = {.failover = FAILOVER_ANY, .writes = WRITES_ANY}};
    }
}

static void unroll(struct arena *arena, const struct topology *topology, struct scenario *scenario)
{
    const struct step *steps = scenario->steps;
    size_t count = scenario->step_count, members = 0;
    size_t *places = arena_array(arena, count + 1, sizeof *places);

    for (size_t i = 0; i < topology->node_count; i++)
        members += (topology->nodes[i].roles & ROLE_DATABASE) != 0;
    if (members < 2)
        return;
    scenario->steps = arena_array(arena, 2 * members * count + 1, sizeof *steps);
    scenario->step_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (steps[i].rolling)
            add_rolling(arena, &steps[i], members - 1, scenario);
        else
            scenario->steps[scenario->step_count++] = steps[i];
        places[i + 1] = scenario->step_count;
    }
    for (struct step *step = scenario->steps; step < scenario->steps + scenario->step_count; step++)
        step->reference =
            step->timing == STEP_AFTER ? places[step->reference + 1] - 1 : places[step->reference];
}

/* ---- durations ---- */

int64_t scenario_hold_ms(const struct step *step, const struct limits *limits)
{
    int64_t hold_ms = limit_ms(limits, step->length, step->hold_ms);

    if (step->length.name == LIMIT_BUILD_UP)
        return step->settle_ms + MAX(hold_ms, SETTLED_MS);
    if (step->end->limit != NULL && hold_ms < step->settle_ms + SETTLED_MS)
        return step->settle_ms + SETTLED_MS;
    return hold_ms;
}

/* A fault that ends by itself after `takes`, as a base backup does, must outlast the wait. */
static void fit_checkpoints(struct arena *arena, int64_t peak_ms, struct step *step)
{
    struct opt_int takes = values_int((struct values){step->params}, "takes");

    if (step->wait.probe != NULL && step->wait.probe->backlog == BACKLOG_REDO)
        step->expected_ms = MIN(peak_ms, step->pause_ms);
    if (step->length.name != LIMIT_CHECKPOINT || !takes.known || takes.value >= step->hold_ms)
        return;
    step->params = scenario_own(arena, json_deep_copy(step->params));
    json_object_set_new(step->params, "takes", json_integer(step->hold_ms));
}

static void resolve_checks(struct arena *arena, const struct limits *limits,
                           struct scenario *scenario)
{
    struct limits judged = *limits;

    if (limits->stated_recovery_ms > 0) /* a run waits for longer, to say how late it was */
        judged.recovery_ms = limits->stated_recovery_ms;
    scenario->checks = scenario_own(arena, json_deep_copy(scenario->checks));
    for (size_t i = 0; i < LIMITED_CHECKS; i++) {
        json_t *params = json_object_get(scenario->checks, scenario_limited_checks[i]);

        if (params != NULL && scenario->check_max[i].name != LIMIT_NONE)
            json_object_set_new(params, "max",
                                json_integer(limit_ms(&judged, scenario->check_max[i], 0)));
    }
}

static void resolve_action(struct arena *arena, const struct topology *topology,
                           const struct ha_driver *driver, struct step *step)
{
    if (step->kind == STEP_SWITCHOVER && driver->process == NULL &&
        topology_action(topology, "switchover") != NULL)
        step->action = "switchover";
    if (step->action != NULL && topology_action(topology, step->action) == NULL)
        step->lack =
            arena_printf(arena, "it needs a command, as in --action '%s=COMMAND'", step->action);
}

/* ---- relative sizes ---- */

enum status scenario_resolve_sizes(struct arena *arena, const struct limits *limits,
                                   const struct capacity *capacity, struct step *step,
                                   struct error *err)
{
    const struct values shares = {step->shares};

    step->params = scenario_own(arena, json_deep_copy(step->params));
    EACH_KEY (name, shares) {
        const struct param *param = param_find(step->fault->params, name);
        double value = 0;

        TRY(share_resolve(param, values_text(shares, name), capacity, &value, err));
        json_object_set_new(step->params, name, share_json(param, value));
    }
    if (step->ramp.of != NULL)
        TRY(scenario_resolve_ramp(step, capacity, err));
    return scenario_validate_fault(step, limits, err);
}

/* A scenario that runs only where possible must not exhaust the host with idle sessions. */
static const char *memory_lack(struct arena *arena, const struct capacity *capacity,
                               const struct step *step)
{
    enum { SESSION_MIB = 2 };
    double clients = values_real((struct values){step->params}, "clients").value;
    double room = capacity->of[SHARE_MEMORY].value - capacity->of[SHARE_SHARED_BUFFERS].value;

    if (!values_has((struct values){step->shares}, "clients") ||
        !capacity->of[SHARE_MEMORY].known || clients * SESSION_MIB * 0x1p20 <= room)
        return NULL;
    return arena_printf(arena,
                        "max_connections does not fit the primary's memory: %.0f sessions need "
                        "about %.0f MiB, and %.0f MiB are left beside shared_buffers",
                        clients, clients * SESSION_MIB, room / 0x1p20);
}

/* ---- all of it ---- */

struct scenario *scenario_resolve(struct arena *arena, const struct scenario *written,
                                  const struct topology *topology,
                                  const struct ha_settings *settings)
{
    return scenario_resolve_for(arena, written, topology, settings, NULL);
}

struct scenario *scenario_resolve_for(struct arena *arena, const struct scenario *written,
                                      const struct topology *topology,
                                      const struct ha_settings *settings,
                                      const struct capacity *capacity)
{
    const struct limits limits = limits_for(topology, settings, capacity);
    struct scenario *scenario = arena_copy(arena, written, 1, sizeof *written);

    scenario->steps =
        arena_copy(arena, written->steps, written->step_count, sizeof *written->steps);
    scenario->stops =
        arena_copy(arena, written->stops, written->stop_count, sizeof *written->stops);
    const struct present present = {
        .manager = ha_of(topology, written->manager_must)->process != NULL,
        .topology = topology,
        .recycled_wal =
            capacity != NULL && capacity->of[SHARE_RECYCLED_WAL].value > FEW_RECYCLED_BYTES};
    leave_out(arena, written, present, scenario);
    unroll(arena, topology, scenario);
    for (size_t i = 0; i < scenario->step_count; i++) {
        struct step *step = &scenario->steps[i];
        struct error why = {0};

        resolve_action(arena, topology, ha_of(topology, written->manager_must), step);
        if (step->kind == STEP_PAUSE)
            step->pause_ms = limit_ms(&limits, step->length, step->pause_ms);
        else
            step->hold_ms = scenario_hold_ms(step, &limits);
        step->outage_ms = limit_ms(&limits, step->outage, step->outage_ms);
        step->flap.active_ms = limit_ms(&limits, step->flap.active, step->flap.active_ms);
        step->flap.pause_ms = limit_ms(&limits, step->flap.pause, step->flap.pause_ms);
        if (target_is_part_of_zone(&step->target) && !topology_spans_zones(topology))
            step->lack = "the topology does not put the database nodes into several zones";
        fit_checkpoints(arena, limits_redo_peak_ms(topology, capacity), step);
        if (capacity != NULL && (step->shares != NULL || step->ramp.of != NULL) &&
            scenario_resolve_sizes(arena, &limits, capacity, step, &why) != STATUS_OK)
            step->lack = error_with_hint(arena, &why);
        if (capacity != NULL && scenario->where_possible && step->lack == NULL) {
            step->lack = memory_lack(arena, capacity, step);
            step->lacks_memory = step->lack != NULL;
        }
    }
    for (size_t i = 0; i < scenario->stop_count; i++) {
        struct probe_use *use = &scenario->stops[i];

        use->false_for_ms = limit_ms(&limits, use->false_for, use->false_for_ms);
    }
    scenario->recovery_ms = limit_ms(&limits, scenario->recovery, scenario->recovery_ms);
    resolve_checks(arena, &limits, scenario);
    risk_resolve(arena, topology, scenario);
    if (topology->url != NULL)
        scenario_fit_url(arena, topology, scenario);
    return scenario;
}

bool scenario_may_fail_over(const struct scenario *scenario)
{
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (step->expect.failover == FAILOVER_YES ||
            (step->expect.failover == FAILOVER_ANY && target_has_role(&step->target, "primary")))
            return true;
    }
    return false;
}
