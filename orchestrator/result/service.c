/* SPDX-License-Identifier: MIT */
/* When the service was back, and the warnings that stand in for a missing `promise.service`. */
#include <sys/param.h>

#include "orchestrator/analysis/outage/service_return.h"
#include "orchestrator/result/result_parts.h"

#define SCHEMA_FILE "orchestrator/result/service.def"
#include "lib/base/clock.h"
#include "lib/schema/schema_tables.def"

enum { CLEAR_MS = 2000 }; /* a low rate for less time says nothing */

#define NOT_JUDGED "not judged"

struct answer {
    struct opt_int ms;
    const char *cell, *text; /* for a table, and for a sentence */
};

static struct answer not_judged(struct arena *arena, const char *why)
{
    return (struct answer){.cell = NOT_JUDGED,
                           .text = arena_printf(arena, NOT_JUDGED " (%s)", why)};
}

static struct answer answer_of(struct arena *arena, const struct service_return *found,
                               struct poor_time time, const char *last_value, bool met_at_end)
{
    const char *seconds = arena_printf(arena, "%.1f s", in_ms(time.ns) / 1000);

    if (time.state == SERVICE_BACK)
        return (struct answer){KNOWN(time.ns / NS_PER_MS), seconds,
                               arena_printf(arena, "back after %s", seconds)};
    if (time.state == SERVICE_NOT_JUDGED)
        return not_judged(arena, time.ns - time.least_ns > NS_PER_SECOND
                                     ? "the client host was busy"
                                     : "the run ended too soon");
    return (struct answer){
        .cell = arena_printf(arena, "no: %s", met_at_end ? "unsteady" : last_value),
        .text = arena_printf(arena, "not back after %.0f s (%s at the end%s)",
                             in_ms(found->last.until_ns - found->last.from_ns) / 1000, last_value,
                             met_at_end ? SERVICE_UNSTEADY : "")};
}

/* The stated load must have its rate too. */
static struct answer rate_of(struct arena *arena, const struct service_return *found,
                             const struct event_load_return *load)
{
    struct poor_time time = found->rate;
    const char *value =
        arena_printf(arena, "%.0f%%", 100 * found->end.rate.value / found->usual_rate);

    if (time.state != SERVICE_BACK)
        return answer_of(arena, found, time, value, found->end.rate.value >= found->limits.rate);
    if (load->shortfall != NULL)
        time.state = SERVICE_NOT_BACK;
    time.ns = MAX(time.ns, load->ms * NS_PER_MS);
    struct answer answer = answer_of(arena, found, time, load->shortfall, false);
    if (load->shortfall != NULL)
        answer.cell = "no: the load";
    return answer;
}

static const struct service_figures *figures_of(struct arena *arena,
                                                const struct service_return *found,
                                                const struct event_load_return *load)
{
    struct service_figures *service = arena_alloc(arena, sizeof *service);
    const char *unknown =
        found->unknown != NULL || load->stopped == NULL
            ? found->unknown
            : arena_printf(arena, "the stated load did not run to the end: %s", load->stopped);

    *service = (struct service_figures){.watched_ms = (found->last.until_ns - found->last.from_ns) /
                                                      NS_PER_MS,
                                        .rate = NOT_JUDGED,
                                        .p99 = NOT_JUDGED};
    if (unknown != NULL) {
        service->text = not_judged(arena, unknown).text;
        return service;
    }
    const struct answer rate = rate_of(arena, found, load);
    bool few = found->end.count < SERVICE_LEAST;
    double p99_ms = found->end.p99_ns.value / NS_PER_MS;
    const struct answer p99 = answer_of(
        arena, found, found->p99, few ? "few writes" : arena_printf(arena, "%.0f ms", p99_ms),
        !few && found->end.p99_ns.value <= (double) found->limits.p99_ns);
    service->last_rate_percent =
        (struct opt_real){100 * found->end.rate.value / found->usual_rate, true};
    service->last_p99_ms = (struct opt_real){p99_ms, !few};
    service->rate_ms = rate.ms;
    service->p99_ms = p99.ms;
    service->normal_ms = (struct opt_int){MAX(rate.ms.value, found->both.ns / NS_PER_MS),
                                          rate.ms.known && p99.ms.known};
    service->rate = rate.cell;
    service->p99 = p99.cell;
    service->text = arena_printf(arena, "commit rate %s; p99 %s", rate.text, p99.text);
    return service;
}

static void warn(struct result *result, const struct service_return *found,
                 const struct event_load_return *load)
{
    if (found->rate.state == SERVICE_NOT_BACK && found->end.rate.high < found->limits.rate &&
        !values_has(result->analysis->record->scenario->checks, "throughput"))
        texts_add(
            result->arena, &result->warnings,
            "the commit rate did not return: %s; state promise.service to make that a failure",
            found->rate_text);
    if (load->shortfall != NULL && load->ms >= CLEAR_MS)
        texts_add(result->arena, &result->warnings,
                  "the stated load did not return: it reached only %s at the end", load->shortfall);
}

void result_find_service(struct result *result)
{
    const struct record *record = result->analysis->record;
    const struct event_load_return none = {0}, *load = RECORD_LAST(record, load_return);

    if (!result->figures.availability.measured || result->faults.count == 0 ||
        RECORD_LAST(record, calm_end) == NULL)
        return;
    const struct service_return *found = service_return_of(result->analysis);
    result->service = figures_of(result->arena, found, load != NULL ? load : &none);
    result->service_is_judged =
        found->rate.state != SERVICE_NOT_JUDGED || found->p99.state != SERVICE_NOT_JUDGED;
    if (found->unknown == NULL && record->topology->promise.service == NULL)
        warn(result, found, load != NULL ? load : &none);
}
