/* SPDX-License-Identifier: MIT */
/*
 * Keeps the load running for long enough that the evaluation can see whether the service is normal,
 * before the first fault and after the last. This decides no verdict. It has only the workload's
 * reports, so its limits are a little stricter than those of the evaluation, which has every
 * commit.
 */
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/analysis/outage/service_return.h"
#include "orchestrator/engine/parts/stated_load.h"
#include "orchestrator/engine/workload/workload_state.h"

enum { WINDOW_MS = SERVICE_WINDOW_MS + 400, POLL_MS = 200 };
enum { MARK_MS = 150 };     /* between two marks, at least */
enum { FOLLOWS_MS = 2500 }; /* an outage that shows so soon after a fault belongs to it */

static double promised_share(const struct engine *engine)
{
    const struct service_promise *promise = &engine->topology->service;

    return (promise->stated != NULL ? promise->rate_percent : SERVICE_RATE_PERCENT) / 100;
}

static double least_rate(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    double asked = values_real((struct values){self->workload}, "rate").value;
    double usual = fmax(self->baseline_rate, self->service.usual_rate);
    double share = promised_share(engine);

    return (share + (1 - share) / 4) * (asked > 0 ? fmin(asked, usual) : usual);
}

static bool rate_is_low(const struct engine *engine)
{
    return load_stalled(engine) || load_rate(engine) + 1 < least_rate(engine);
}

/* 0 if none is promised. No check then judges the p99, so nothing waits for it. */
static int64_t p99_limit_ns(const struct engine *engine)
{
    return engine->topology->service.p99_ms * NS_PER_MS;
}

/* A p99 over the limit does not say how many writes were late, so all of them count. */
static bool is_late(const struct engine *engine)
{
    return p99_limit_ns(engine) > 0 && 1000 * load_view(engine, NULL).p99_us > p99_limit_ns(engine);
}

/* A step may have begun and ended since the last status. */
static bool is_disturbed(const struct engine *engine, int64_t since_ns)
{
    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++) {
        const struct step_run *run = &engine->method.steps[i];

        if (run->step->kind != STEP_PAUSE && run->effective_ns != 0 &&
            (run->state != STEP_ENDED || run->ended_ns > since_ns))
            return true;
    }
    return since_ns != 0 &&
           (workload_of(engine)->writer.timeline > workload_of(engine)->service.timeline ||
            (load_stalled(engine) && !deadline_passed(since_ns + FOLLOWS_MS * NS_PER_MS)));
}

/* The evaluation's baseline omits the first second, and lasts until the first fault. */
static void follow_baseline(const struct engine *engine, struct load_sample now)
{
    struct workload_run *self = workload_of(engine);
    const struct load_sample from = self->service.baseline;

    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++)
        if (engine->method.steps[i].step->kind != STEP_PAUSE &&
            engine->method.steps[i].started_ns != 0)
            return;
    if (from.acked == 0)
        self->service.warm_ns = now.at_ns + SERVICE_WARM_UP_MS * NS_PER_MS;
    if (now.at_ns < self->service.warm_ns)
        self->service.baseline = now;
    else if (now.at_ns - from.at_ns >= NS_PER_SECOND)
        self->service.usual_rate =
            (double) (now.acked - from.acked) * NS_PER_SECOND / (double) (now.at_ns - from.at_ns);
}

static void add_mark(const struct engine *engine, struct load_sample now)
{
    struct service_mark *marks = workload_of(engine)->service.marks;
    size_t *count = &workload_of(engine)->service.mark_count;
    const struct service_mark last = *count > 0 ? marks[*count - 1] : (struct service_mark){0};

    if (now.at_ns - last.at_ns < MARK_MS * NS_PER_MS)
        return;
    if (*count == SERVICE_MARKS)
        memmove(marks, marks + 1, --*count * sizeof *marks);
    marks[(*count)++] =
        (struct service_mark){now.at_ns, (double) now.acked,
                              last.late + (is_late(engine) ? (double) now.acked - last.acked : 0)};
}

void service_watch(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    const struct load_sample now = self->samples[self->sample_count - 1];

    follow_baseline(engine, now);
    add_mark(engine, now);
    if (is_disturbed(engine, self->service.since_ns)) {
        self->service.since_ns = self->service.watched_ns = now.at_ns;
        self->service.timeline = self->writer.timeline;
    }
    if (engine->phase < PHASE_BASELINE || self->service.watched_ns == 0)
        self->service.watched_ns = now.at_ns;
}

/* With `so_far`, a service that has never been poor need not last for a whole window. */
static bool is_normal(const struct engine *engine, bool so_far)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct workload_run *self = workload_of(engine);
    const struct service_mark *marks = self->service.marks;
    size_t count = self->service.mark_count;

    if (count == 0 || rate_is_low(engine) || is_late(engine))
        return false;
    const struct period watched = {MAX(self->service.watched_ns, marks[0].at_ns),
                                   marks[count - 1].at_ns};
    const struct service_limits limits = {.rate = least_rate(engine),
                                          .p99_ns = p99_limit_ns(engine)};
    int64_t needed_ns = so_far ? MIN(WINDOW_MS * NS_PER_MS, watched.until_ns - watched.from_ns)
                               : WINDOW_MS * NS_PER_MS;
    return poor_time_of_marks(marks, count, watched, limits).normal_ns >= needed_ns &&
           (self->service.since_ns == 0 ||
            stated_load_return(arena, engine, self->service.since_ns, promised_share(engine))
                    .shortfall == NULL);
}

static enum status await_normal(struct engine *engine, int64_t more_ms, bool so_far,
                                const char *activity, struct error *err)
{
    const struct service_promise *promise = &engine->topology->service;
    int64_t deadline_ns = deadline_in_ms(
        (promise->stated != NULL ? promise->within_ms : SERVICE_WITHIN_MS) + more_ms);

    while (!is_normal(engine, so_far) && !deadline_passed(deadline_ns) && !engine_aborted(engine)) {
        progress_activity(engine->progress, activity);
        TRY(cluster_pause(engine->cluster, POLL_MS, err));
    }
    return STATUS_OK;
}

/* After a fault, a whole window must be normal anyway, so this only finds out what is to blame. */
enum status service_try_promise(struct engine *engine, struct error *err)
{
    bool has_fault = false;

    for (size_t i = 0; i < engine->scenario->step_count; i++)
        has_fault |= engine->scenario->steps[i].kind != STEP_PAUSE;
    if (engine->topology->service.stated == NULL || engine->options->watching)
        return STATUS_OK;
    return await_normal(engine, WINDOW_MS, has_fault, "trying the promised service", err);
}

/*
 * The second window decides a service that was normal once, and is poor again. Without a promise
 * no check judges it, so a certification waits only to measure a service that has been poor.
 */
enum status service_await(struct engine *engine, struct error *err)
{
    const struct workload_run *self = workload_of(engine);
    bool promised = engine->topology->service.stated != NULL;

    if (self->service.since_ns == 0)
        return STATUS_OK;
    if (promised || engine->options->certifying)
        TRY(await_normal(engine, INT64_C(2) * WINDOW_MS, !promised, "waiting for normal service",
                         err));
    const struct event_load_return load =
        stated_load_return(engine->arena, engine, self->service.since_ns, promised_share(engine));
    if (engine->topology->load.stated && stated_load_is_measured(engine))
        JOURNAL_FROM(engine->journal, load_return, &load);
    return STATUS_OK;
}
