/* SPDX-License-Identifier: MIT */
/* The time to normal service, and the warnings that stand in for a missing `promise.service`. */
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/service_return.h"
#include "orchestrator/result/result_parts.h"

#define SCHEMA_FILE "orchestrator/result/service.def"
#include "lib/schema/schema_tables.def"

enum { CLEAR_MS = 2000 }; /* a low rate for less time says nothing */

static void warn_of_workload(struct result *result, const struct service_return *found)
{
    const struct service *end = &found->end;
    double least = brownout_limits(result->analysis->record, found->usual_rate, 0).rate;

    if (found->rate.seen || end->to_ns - end->from_ns < CLEAR_MS * NS_PER_MS ||
        end->rate.value >= least)
        return;
    if (end->rate.high < least)
        texts_add(
            result->arena, &result->warnings,
            "the commit rate did not return: %s; state promise.service to make that a failure",
            found->rate_text);
    else if (end->stalled_ns > 0)
        texts_add(result->arena, &result->warnings,
                  "it is unknown whether the commit rate returned%s",
                  reasons_busy_host(result->arena, end->stalled_ns));
}

static const char *text_of(struct arena *arena, const struct service_figures *service)
{
    double watched_s = (double) service->watched_ms / 1000;

    if (service->normal_ms.known)
        return arena_printf(arena, "normal %.1f s after the end of the fault and any outage",
                            (double) service->normal_ms.value / 1000);
    if (service->rate_ms.known)
        return arena_printf(
            arena,
            "the commit rate returned after %.1f s; the p99 was not confirmed normal in %.0f s",
            (double) service->rate_ms.value / 1000, watched_s);
    return arena_printf(arena, "not confirmed normal in the %.0f s until the run ended", watched_s);
}

static const struct service_figures *figures_of(struct arena *arena,
                                                const struct service_return *found,
                                                const struct event_load_return *load)
{
    struct service_figures *service = arena_alloc(arena, sizeof *service);

    *service = (struct service_figures){.normal_ms = {MAX(found->all.ns / NS_PER_MS, load->ms),
                                                      found->all.seen && load->shortfall == NULL},
                                        .rate_ms = {MAX(found->rate.ns / NS_PER_MS, load->ms),
                                                    found->rate.seen && load->shortfall == NULL},
                                        .watched_ms = (found->last.until_ns - found->last.from_ns) /
                                                      NS_PER_MS};
    service->text = text_of(arena, service);
    return service->watched_ms >= SERVICE_WINDOW_MS ? service : NULL;
}

void result_find_service(struct result *result)
{
    const struct record *record = result->analysis->record;
    const struct event_load_return none = {0}, *load = RECORD_LAST(record, load_return);

    if (!result->figures.availability.measured || result->faults.count == 0 ||
        RECORD_LAST(record, calm_end) == NULL)
        return;
    const struct service_return *found = service_return_of(result->analysis);
    if (found->unknown != NULL)
        return;
    result->service = figures_of(result->arena, found, load != NULL ? load : &none);
    if (record->topology->promise.service != NULL)
        return;
    if (!values_has(record->scenario->checks, "throughput"))
        warn_of_workload(result, found);
    if (load != NULL && load->shortfall != NULL && load->ms >= CLEAR_MS)
        texts_add(result->arena, &result->warnings,
                  "the stated load did not return: it reached only %s at the end", load->shortfall);
}
