/* SPDX-License-Identifier: MIT */
/*
 * Keeps the load running for long enough that the evaluation can see whether the service has
 * returned. This decides no verdict. It has only the workload's reports of each second, so it is
 * a little stricter than the evaluation, which has every commit.
 */
#include <math.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/engine/parts/stated_load.h"
#include "orchestrator/engine/workload/workload_state.h"

enum { WINDOW_MS = SERVICE_WINDOW_MS + 500, BACKLOG_MS = 2500, POLL_MS = 200 };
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

/*
 * 0: any. Without a promise the p99 decides nothing, so it is awaited only while the clients work
 * off what the outage has queued.
 */
static int64_t p99_limit_us(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);

    if (engine->topology->service.stated != NULL)
        return 1000 * engine->topology->service.p99_ms;
    return deadline_passed(self->service.since_ns + BACKLOG_MS * NS_PER_MS)
               ? 0
               : 2 * self->baseline_p99_us;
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

void service_watch(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    const struct load_sample now = self->samples[self->sample_count - 1];
    double seconds = (double) (now.at_ns - self->service.window.at_ns) / NS_PER_SECOND;
    int64_t p99_us = p99_limit_us(engine);
    bool disturbed = is_disturbed(engine, self->service.since_ns);
    bool interrupted = disturbed || load_stalled(engine) ||
                       (p99_us > 0 && load_view(engine, NULL).p99_us > p99_us);

    follow_baseline(engine, now);
    if (disturbed) {
        self->service.since_ns = now.at_ns;
        self->service.timeline = self->writer.timeline;
    }
    if (!interrupted && 1000 * seconds < WINDOW_MS)
        return;
    self->service.normal = !interrupted && (double) (now.acked - self->service.window.acked) >=
                                               seconds * least_rate(engine);
    self->service.window = now;
}

static bool has_returned(const struct engine *engine)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct workload_run *self = workload_of(engine);

    return self->service.normal && load_rate(engine) >= least_rate(engine) &&
           stated_load_return(arena, engine, self->service.since_ns, promised_share(engine))
                   .shortfall == NULL;
}

enum status service_await(struct engine *engine, struct error *err)
{
    const struct workload_run *self = workload_of(engine);
    const struct service_promise *promise = &engine->topology->service;
    int64_t within_ms = promise->stated != NULL ? promise->within_ms : SERVICE_WITHIN_MS;
    int64_t deadline_ns = deadline_in_ms(within_ms + WINDOW_MS);

    if (self->service.since_ns == 0)
        return STATUS_OK;
    while ((promise->stated != NULL || engine->options->certifying) && !has_returned(engine) &&
           !deadline_passed(deadline_ns) && !engine_aborted(engine)) {
        progress_activity(engine->progress, "waiting for normal service");
        TRY(cluster_pause(engine->cluster, POLL_MS, err));
    }
    const struct event_load_return load =
        stated_load_return(engine->arena, engine, self->service.since_ns, promised_share(engine));
    if (engine->topology->load.stated && stated_load_is_measured(engine))
        JOURNAL_FROM(engine->journal, load_return, &load);
    return STATUS_OK;
}
