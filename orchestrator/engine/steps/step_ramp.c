/* SPDX-License-Identifier: MIT */
/*
 * A step that repeats its fault at rising levels, until one does not hold.
 *
 *     inject -> the fault settles -> commits are measured for `for` -> undo -> commits recover
 *
 * A level is evaluated only after that recovery, so that a crash or a failover that shows late
 * belongs to it. Its latency is the median of the p99 of each second: one slow moment is no limit.
 */
#include <math.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/histogram.h"
#include "orchestrator/checks/limit.h"
#include "orchestrator/engine/workload/workload_state.h"

enum { POLL_MS = 100, WINDOW_MS = 1000 /* of the workload's rate and p99 */ };
enum { SPARE_MS = 4000 }; /* of the lease, for an observation at the very end of a level */
static constexpr double LEAST_RATE = 0.8; /* of the baseline */

struct ramp_run {
    size_t index;
    const json_t *first; /* the numbers that the first level observed */
    const struct injection *injection;
    struct load_mark from, to;
    int64_t stalled_from_ms, stalled_ms; /* of the workload's own processes */
    int64_t ended_ns;                    /* of the hold; 0 before */
    bool stopped, unreported;            /* commits were, at some time */
    struct histogram p99_us;
    struct error failure; /* of the injection, which its undo may overwrite there */
};

static int64_t p99_limit_us(const struct step_run *run)
{
    return MAX(1000 * run->step->ramp.p99_ms, 2 * workload_of(run->engine)->baseline_p99_us);
}

static double least_rate(const struct step_run *run)
{
    return LEAST_RATE * workload_of(run->engine)->baseline_rate;
}

/* ---- the outcome of a level ---- */

static enum level_outcome ends(struct event_step_level *event, enum level_outcome outcome,
                               const char *cause)
{
    event->cause = cause;
    return outcome;
}

/* NULL if the commits were served well enough. */
static const char *slowdown(const struct step_run *run, const struct event_step_level *event)
{
    struct arena *arena = run->engine->arena;

    if (run->ramp->stopped)
        return "commits stopped";
    if (event->rate.known && event->rate.value < least_rate(run))
        return arena_printf(arena, "commits fell to %.0f/s", event->rate.value);
    if (event->p99_us.value > p99_limit_us(run))
        return arena_printf(arena, "commit p99 of %.0f ms", (double) event->p99_us.value / 1000);
    return NULL;
}

/* By the node's policy, or by cgroup v1, which rejects a limit below what it can reclaim. */
static bool was_refused(const struct step_run *run)
{
    return run->ramp->injection->state == INJECTION_SKIPPED ||
           (run->step->ramp.of->leaves_memory && run->ramp->failure.code == STATUS_FAILED);
}

static enum level_outcome evaluate(const struct step_run *run, const struct fault_level *level,
                                   struct event_step_level *event)
{
    const struct ramp_run *self = run->ramp;
    const char *slow = slowdown(run, event);

    if (self->unreported)
        return ends(event, LEVEL_UNKNOWN, "the workload did not report");
    if (load_left(run->engine, &run->writer))
        return ends(event, LEVEL_GAVE_WAY,
                    level->gave_way == NULL
                        ? "failover"
                        : arena_printf(run->engine->arena, "%s, failover", level->gave_way));
    if (level->gave_way != NULL)
        return ends(event, LEVEL_GAVE_WAY, level->gave_way);
    if (slow != NULL && self->stalled_ms > run->step->hold_ms / 5)
        return ends(event, LEVEL_NOT_REACHED, "stalls of the client");
    if (slow != NULL)
        return ends(event, LEVEL_GAVE_WAY, slow);
    if (level->limited_by != NULL)
        return ends(event, LEVEL_NOT_REACHED, level->limited_by);
    if (self->injection->result == NULL)
        return ends(event, was_refused(run) ? LEVEL_NOT_REACHED : LEVEL_UNKNOWN,
                    self->failure.code != STATUS_OK ? self->failure.message
                                                    : self->injection->error.message);
    if (life_cycle_may_be_active(self->injection->state))
        return ends(event, LEVEL_UNKNOWN, "the level was not undone");
    if (level->numbers == NULL || !event->rate.known || !event->p99_us.known)
        return ends(event, LEVEL_UNKNOWN, "the level was not observed to its end");
    if (!event->recovery_ms.known)
        return ends(event, LEVEL_GAVE_WAY, "commits slowed down after it");
    return LEVEL_HELD;
}

static struct fault_level ask_fault(const struct step_run *run)
{
    struct ramp_run *self = run->ramp;
    const struct fault_observe_reply *seen = self->injection->observed;
    const struct values params = {self->injection->params};
    struct fault_level level = {.value = values_real(params, run->step->ramp.of->param).value,
                                .params = params.json};

    if (seen == NULL || effect_from_name(seen->state) < EFFECT_PARTIAL ||
        values_count(seen->numbers) == 0)
        return level;
    if (self->first == NULL)
        self->first = seen->numbers.json;
    level.active = effect_from_name(seen->state) == EFFECT_ACTIVE;
    level.numbers = seen->numbers.json;
    level.first = self->first;
    run->step->ramp.of->evaluate(&level);
    return level;
}

static void end_level(struct step_run *run, struct opt_int recovery_ms)
{
    struct ramp_run *self = run->ramp;
    struct arena *arena = run->engine->arena;
    const struct step_ramp *ramp = &run->step->ramp;
    const struct fault_level level = ask_fault(run);
    OWNED_JSON json_t *next = scenario_level(run->step, ++self->index);
    double seconds = (double) (self->to.at_ns - self->from.at_ns) / NS_PER_SECOND;
    struct event_step_level event = {
        .step = run->step->name,
        .level = ramp->of->leaves_memory ? round((ramp->memory_bytes - level.value) / 0x1p20)
                                         : level.value,
        .rate = {(double) (self->to.acked - self->from.acked) / fmax(seconds, 1), seconds >= 1},
        .p99_us = {(int64_t) histogram_percentile(&self->p99_us, 50), self->p99_us.count > 0},
        .fault_p99_us = values_int((struct values){level.numbers}, "p99_us"),
        .recovery_ms = recovery_ms};

    event.outcome = evaluate(run, &level, &event);
    event.text = arena_printf(arena, "%s at %s: %s%s", ramp->of->label,
                              limit_level_text(arena, event.level, ramp->of->unit),
                              event.outcome == LEVEL_NOT_REACHED ? "limited by " : "",
                              event.cause != NULL ? event.cause : "held");
    if (event.outcome == LEVEL_HELD && next == NULL)
        event.cause = strcmp(ramp->to, "100% of free_connections") == 0
                          ? "max_connections"
                          : arena_printf(arena, "`to: %s`", ramp->to);
    JOURNAL_FROM(run->engine->journal, step_level, &event);
    if (event.cause != NULL)
        step_ended(run);
    else
        run->engine->access->survey(run);
}

/* ---- while a level lasts ---- */

static int64_t level_end_ns(const struct step_run *run)
{
    const struct injection *injection = run->ramp->injection;

    return injection->since_ns + (injection->hold_ms - SPARE_MS) * NS_PER_MS;
}

void ramp_note_failure(struct step_run *run, const struct error *error)
{
    run->ramp->failure = *error;
}

bool ramp_has_measured(const struct step_run *run)
{
    return deadline_passed(level_end_ns(run));
}

static void measure(const struct step_run *run, const struct probe_view *view)
{
    struct ramp_run *self = run->ramp;
    int64_t stalled_ms = workload_of(run->engine)->nodes[0].stalled_ms;

    self->stalled_ms = stalled_ms - self->stalled_from_ms;
    if (!deadline_passed(level_end_ns(run) - run->step->hold_ms * NS_PER_MS))
        return;
    self->to = load_mark(run->engine);
    if (self->from.at_ns == 0)
        self->from = self->to;
    if (view->p99_us >= 0)
        histogram_record(&self->p99_us, (uint64_t) view->p99_us);
}

static void poll_level(void *argument)
{
    struct step_run *run = argument;
    struct engine *engine = run->engine;
    struct ramp_run *self = run->ramp;
    const struct injection *injection = self->injection;
    const struct probe_view view = load_view(engine, NULL);

    self->stopped |= load_stalled(engine);
    self->unreported |= view.rate < 0;
    if (injection->state == INJECTION_ACTIVE || injection->state == INJECTION_OBSERVING)
        measure(run, &view);
    else if (self->ended_ns == 0 && (injection->over || injection->since_ns != 0))
        self->ended_ns = clock_boot_ns();
    int64_t since_ms = (clock_boot_ns() - self->ended_ns) / NS_PER_MS - WINDOW_MS;
    bool served =
        view.rate >= least_rate(run) && view.p99_us >= 0 && view.p99_us <= p99_limit_us(run);
    if (injection->over && since_ms >= 0 && (served || since_ms > engine->scenario->recovery_ms))
        end_level(run, (struct opt_int){since_ms, served});
    else
        run->timer =
            loop_at(cluster_loop(engine->cluster), deadline_in_ms(POLL_MS), poll_level, run);
}

void ramp_inject(struct step_run *run, const struct target_nodes *nodes, const json_t *first,
                 const struct ha_state *state)
{
    struct engine *engine = run->engine;

    (void) first; /* scenario_level() gives the parameters of each level */
    if (run->ramp == NULL)
        run->ramp = arena_alloc(engine->arena, sizeof *run->ramp);
    struct ramp_run *self = run->ramp;
    json_t *params = scenario_level(run->step, self->index);
    const struct topology_node *node = nodes != NULL ? nodes->nodes[0] : self->injection->node;
    run->open = run->asking = 1;
    *self = (struct ramp_run){.index = self->index,
                              .first = self->first,
                              .stalled_from_ms = workload_of(engine)->nodes[0].stalled_ms};
    self->injection = injection_start(
        run, node, params,
        fault_settle_ms(run->step->fault, params) + run->step->hold_ms + SPARE_MS, state);
    poll_level(run);
}
