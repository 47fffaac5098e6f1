/* SPDX-License-Identifier: MIT */
/*
 * Is the stated load reached? That is judged before the method, after a wait for a backlog, and
 * before each step that meets a healthy cluster. The last 8 s count; if they fall short, the last
 * 30 s may make up for it, since writes come in bursts and stall at the end of a checkpoint. A load
 * that has its full rates from the start needs only 3 s.
 */
#include <math.h>
#include <sys/param.h>

#include "orchestrator/analysis/samples/conditions.h"
#include "orchestrator/engine/parts/stated_load.h"
#include "orchestrator/engine/parts/user_loads.h"

enum { POLL_MS = 100, CALL_MS = 10000, PATIENCE_MS = 30000 };
enum { SHORT_S = 8, LONG_S = 30, AFTER_STEP_S = 5 /* is enough after an earlier step */ };

enum { FULL_RATE_S = 3 };

static const double reached_share = 0.85, full_share = 0.97;

struct measurement {
    double seconds, wal_rate;
    const char *problem; /* NULL: the load was reached */
    bool full;           /* the WAL and each program have hardly less than their rates */
};

void stated_load_sample(struct engine *engine)
{
    struct stated_load *self = stated_load_of(engine);
    size_t count = engine->scenario->stated_loads, index = 0;
    struct stated_sample *sample =
        arena_alloc(engine->arena, sizeof *sample + count * sizeof *sample->programs);

    sample->older = self->samples;
    sample->at_ns = clock_boot_ns();
    sample->totals = self->backlog.totals;
    EACH_USER_LOAD (load, engine)
        if (index < count)
            sample->programs[index++] = (struct load_mark){load->at_ns, load->transactions};
    self->samples = sample;
}

/* ---- the programs ---- */

/*
 * pgbench starts transactions at random, so their count may be three standard deviations low, and
 * one for its full rate.
 */
static const char *program_shortfall(struct engine *engine, const struct user_load_run *load,
                                     struct load_mark from, struct measurement *measured)
{
    double count = (double) (load->transactions - from.acked), seconds = measured->seconds;

    if (from.at_ns != 0) /* it reports once a second, unless it has stopped */
        seconds = fmax(seconds - 1, (double) (load->at_ns - from.at_ns) / NS_PER_SECOND);
    double expected = user_load_rate(load) * seconds;
    measured->full &= count >= fmin(full_share * expected, expected - sqrt(expected));
    if (count < fmin(reached_share * expected, expected - 3 * sqrt(expected)))
        return arena_printf(engine->arena, "%s reached %.1f/s of %.10g/s", load->name,
                            count / seconds, user_load_rate(load));
    if (count <= 0 && engine->topology->load.wal_rate == 0)
        return arena_printf(engine->arena, "%s reported no transaction; state load.wal-rate",
                            load->name);
    return NULL;
}

static const char *programs_shortfall(struct engine *engine, const struct stated_sample *from,
                                      struct measurement *measured)
{
    size_t count = engine->scenario->stated_loads, index = 0, rare = 0;
    const char *text = NULL;

    for (const struct user_load_run *load = user_loads_first(engine);
         load != NULL && index < count && text == NULL; load = load->next, index++) {
        if (user_load_is_rare(load))
            rare++;
        else
            text = program_shortfall(engine, load, from->programs[index], measured);
    }
    if (rare > 0 && rare == count && engine->topology->load.wal_rate == 0)
        return "its programs are too rare to judge in one run; state load.wal-rate, or a rate of "
               "at least 2/s";
    return text;
}

static void warn_of_rare_programs(struct engine *engine)
{
    size_t index = 0;

    EACH_USER_LOAD (load, engine)
        if (index++ < engine->scenario->stated_loads && user_load_is_rare(load))
            journal_warn(engine->journal,
                         "load %s is too rare to judge in one run; that needs a rate of at least "
                         "%d/s",
                         load->name, USER_LOAD_RATE_MIN);
}

/* ---- measuring ---- */

static const char *wal_shortfall(const struct engine *engine, struct measurement measured)
{
    const struct stated_load *self = stated_load_of(engine);

    if (self->guard != NULL && engine->method.started_ns == 0)
        return self->guard;
    if (measured.seconds <= 0)
        return "the primary did not report its WAL position";
    if (measured.wal_rate < reached_share * (double) engine->topology->load.wal_rate)
        return "the WAL rate is more than 15% too low";
    if (self->generator != NULL && engine->topology->load.wal_rate == 0 &&
        measured.wal_rate < IDLE_WAL_MIB_PER_SECOND * 0x1p20)
        return "the primary is nearly idle, since the standbys or the archiver do not follow";
    return NULL;
}

static struct measurement measure_last(struct engine *engine, double seconds, int64_t since_ns)
{
    const struct stated_sample *now = stated_load_of(engine)->samples, *from = now;

    while (from->older != NULL && from->older->at_ns >= since_ns &&
           now->totals.seconds - from->totals.seconds < seconds)
        from = from->older;
    struct measurement measured = {.seconds = now->totals.seconds - from->totals.seconds};
    if (measured.seconds > 0)
        measured.wal_rate = (now->totals.written - from->totals.written) / measured.seconds;
    double stated = (double) engine->topology->load.wal_rate;
    measured.full = stated > 0 && measured.wal_rate >= full_share * stated;
    measured.problem = wal_shortfall(engine, measured);
    if (measured.problem == NULL)
        measured.problem = programs_shortfall(engine, from, &measured);
    return measured;
}

static struct measurement measure(struct engine *engine, int64_t since_ns)
{
    const struct measurement recent = measure_last(engine, SHORT_S, since_ns);
    const struct measurement longer = measure_last(engine, LONG_S, since_ns);

    return recent.problem != NULL && longer.problem == NULL ? longer : recent;
}

static bool is_decided(struct measurement measured, double seconds)
{
    return measured.problem == NULL && measured.seconds >= (measured.full ? FULL_RATE_S : seconds);
}

static enum load_source source_of(const struct engine *engine)
{
    if (stated_load_of(engine)->generator != NULL)
        return LOAD_GENERATED;
    if (engine->topology->load.running)
        return LOAD_ALREADY_RUNNING;
    return engine->topology->load.stated ? LOAD_OF_PROGRAMS : load_source_is_absent;
}

static void journal_rate(struct engine *engine, double rate, const char *problem)
{
    double stated = (double) engine->topology->load.wal_rate;
    int64_t table_bytes = stated_load_of(engine)->table_bytes;
    const char *source =
        stated > 0 ? arena_printf(engine->arena, "%.1f MiB/s are stated", stated / 0x1p20)
        : engine->topology->load.stated ? "from the stated programs"
        : stated_load_of(engine)->generator != NULL
            ? "no load is stated, so as fast as the standbys and the archiver follow"
            : "no load is stated";

    stated_load_of(engine)->missed |= problem != NULL;
    JOURNAL(engine->journal, load_rate, .wal_bytes_per_second = rate, .problem = problem,
            .load_source = source_of(engine), .table_bytes = {table_bytes, table_bytes > 0},
            .text = arena_printf(engine->arena, "%.1f MiB/s of WAL (%s)", rate / 0x1p20, source));
}

void stated_load_evaluate(struct engine *engine)
{
    const struct measurement measured = measure(engine, 0);

    journal_rate(engine, measured.wal_rate, measured.problem);
}

/* After a wait for a backlog, the guard is expected to stop the load just before the fault. */
void stated_load_require(struct engine *engine)
{
    const struct stated_load *self = stated_load_of(engine);

    if (!stated_load_is_measured(engine) || self->missed)
        return;
    if (self->guard == NULL && self->generator != NULL &&
        self->generator->state == INJECTION_UNDONE)
        journal_rate(engine, measure_last(engine, SHORT_S, 0).wal_rate,
                     "its generator had ended before a step began");
    else if (self->guard != NULL &&
             !scenario_waits_for(engine->scenario, BACKLOG_REDO | BACKLOG_REPLAY))
        journal_rate(engine, measure_last(engine, SHORT_S, 0).wal_rate,
                     "the guard had stopped it before a step began");
}

/* Without a stated rate, only the generator itself can tell that it does not work. */
static enum status check_generator(struct engine *engine, const char **problem, struct error *err)
{
    struct injection *generator = stated_load_of(engine)->generator;

    if (generator == NULL || generator->state != INJECTION_ACTIVE || *problem != NULL)
        return STATUS_OK;
    injection_observe(generator, CALL_MS);
    TRY(injection_await(generator, INJECTION_OBSERVING, INT64_MAX, err));
    if (generator->observed == NULL)
        *problem = "its generator could not be observed";
    else if (effect_from_name(generator->observed->state) != EFFECT_ACTIVE)
        *problem = generator->observed->text;
    return STATUS_OK;
}

enum status stated_load_await(struct engine *engine, struct error *err)
{
    const struct stated_load *self = stated_load_of(engine);
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);

    if (!stated_load_is_measured(engine))
        return STATUS_OK;
    progress_activity(engine->progress, "measuring the load");
    while (self->guard == NULL && !deadline_passed(deadline_ns) &&
           !is_decided(measure(engine, 0), SHORT_S))
        TRY(cluster_pause(engine->cluster, POLL_MS, err));
    struct measurement measured = measure(engine, 0);
    TRY(check_generator(engine, &measured.problem, err));
    journal_rate(engine, measured.wal_rate, measured.problem);
    warn_of_rare_programs(engine);
    if (measured.problem != NULL) {
        stated_load_stop(engine);
        steps_give_up(engine, "the load was not reached");
    }
    return STATUS_OK;
}

/* ---- before a step ---- */

/* When the last step that acted on the cluster ended; 0 without one, INT64_MAX while one acts. */
static int64_t last_action_ns(const struct engine *engine)
{
    int64_t last_ns = 0;

    EACH_INJECTION (injection, engine)
        if (!injection->over)
            return INT64_MAX;
    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step_run *run = &engine->method.steps[i];

        if (run->step->kind != STEP_PAUSE && run->effective_ns != 0)
            last_ns = MAX(last_ns, run->state == STEP_ENDED ? run->ended_ns : INT64_MAX);
    }
    return last_ns;
}

/* On a busy host a member answers late, which must not spare the load its judgment. */
static bool seems_healthy(const struct engine *engine, const struct ha_state *state)
{
    struct error why = {0};

    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].late)
            return !load_stalled(engine);
    return ha_healthy(state, &why);
}

/* Any other step has a moment that the scenario or the operator has chosen. */
static bool may_be_delayed(const struct step_run *run)
{
    return run->step->timing == STEP_IN_TURN && run->fixed_ns == 0 &&
           (run->index == 0 || (run[-1].step->kind == STEP_PAUSE && run[-1].wait == NULL));
}

static void judge_step(const struct step_run *run, struct measurement measured)
{
    struct engine *engine = run->engine;
    const char *advice =
        !may_be_delayed(run) && measured.seconds < SHORT_S ? "; put a pause before that step"
        : engine->topology->load.running ? "; a running load must reconnect after a fault"
                                         : "";

    stated_load_of(engine)->judged = run;
    if (measured.seconds < 1)
        journal_warn(engine->journal,
                     "the load could not be judged before step %s, which came too soon after a "
                     "fault or an outage; put a longer pause before it",
                     run->step->name);
    else
        journal_rate(engine, measured.wal_rate,
                     measured.problem == NULL
                         ? NULL
                         : arena_printf(engine->arena, "before step %s, %s%s", run->step->name,
                                        measured.problem, advice));
}

bool stated_load_delays(const struct step_run *run, const struct ha_state *state)
{
    struct engine *engine = run->engine;
    struct stated_load *self = stated_load_of(engine);
    int64_t acted_ns = last_action_ns(engine);

    if (!stated_load_is_measured(engine) || source_of(engine) == load_source_is_absent ||
        self->missed || self->guard != NULL || self->judged == run || acted_ns == INT64_MAX ||
        (self->awaited != run && !seems_healthy(engine, state)))
        return false;
    self->awaited = run;
    int64_t since_ns =
        acted_ns == 0 ? 0 : MAX(acted_ns, self->disturbed_ns) + LOAD_RAMP_MS * NS_PER_MS;
    const struct measurement measured = measure(engine, since_ns);
    if (!is_decided(measured, AFTER_STEP_S) && may_be_delayed(run) &&
        !deadline_passed(run->started_ns + PATIENCE_MS * NS_PER_MS))
        return true;
    judge_step(run, measured);
    return false;
}
