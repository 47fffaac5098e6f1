/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/measures.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/list.h"
#include "orchestrator/analysis/outage/service.h"

const struct measure *measures_find(const struct measures *measures, const char *name)
{
    for (size_t i = 0; i < measures->count; i++)
        if (strcmp(measures->items[i].name, name) == 0)
            return &measures->items[i];
    return NULL;
}

static void add(struct arena *arena, struct measures *measures, struct measure measure)
{
    if (!(measure.value > 0) && measure.step == 0)
        return;
    *LIST_ADD(arena, *measures) = measure;
}

/* ---- the metrics of faults ---- */

/* A step on several client nodes has a figure for each; all but the first name their node. */
static const char *name_of(struct arena *arena, const struct measures *measures,
                           const struct injected *fault, const char *metric)
{
    const char *name = arena_printf(arena, "%s.%s", fault->step, metric);

    if (measures_find(measures, name) == NULL)
        return name;
    return arena_printf(arena, "%s@%s", name, fault->node);
}

static void add_fault(struct arena *arena, const struct injected *injected,
                      struct measures *measures)
{
    const struct fault *fault = fault_find(injected->fault);

    if (fault == NULL || fault->metrics == NULL)
        return;
    for (const struct fault_metric *metric = fault->metrics->totals; metric->key != NULL; metric++)
        if (metric->compared_as != NULL)
            add(arena, measures,
                (struct measure){.name = name_of(arena, measures, injected, metric->compared_as),
                                 .unit = metric->unit,
                                 .more_is_better = metric->higher_is_better,
                                 .value = result_metric(metric, injected->effect->numbers).value});
}

/* ---- the workload ---- */

/* With few writes no percentile is one. */
static void add_service(struct arena *arena, const char *prefix, const struct service *service,
                        struct measures *measures)
{
    const struct measure items[] = {
        {"commits", "1/s", true, service->rate.value, 0},
        {"commit-p50", "ms", false, in_ms(service->p50_ns), 0},
        {"commit-p99", "ms", false, service->p99_ns.value / (double) NS_PER_MS, 0}};

    for (size_t i = 0; service->count >= SERVICE_LEAST && i < countof(items); i++) {
        struct measure measure = items[i];
        measure.name = arena_printf(arena, "%s%s", prefix, measure.name);
        add(arena, measures, measure);
    }
}

/* In a pause the cluster is as the steps around it have made it. */
static void add_pause(struct arena *arena, const struct record *record, const struct outage *outage,
                      const char *step, struct measures *measures)
{
    struct opt_int from = {0}, until = {0};

    RECORD_EACH (record, step_start, start)
        if (strcmp(start->step, step) == 0)
            from = record_time(record, &start->head);
    RECORD_EACH (record, step_end, end)
        if (strcmp(end->step, step) == 0)
            until = record_time(record, &end->head);
    if (!from.known || !until.known)
        return;
    struct service service = service_measure(outage, from.value, until.value);
    add_service(arena, arena_printf(arena, "%s.", step), &service, measures);
}

static void add_workload(struct arena *arena, struct analysis *analysis, struct measures *measures)
{
    const struct record *record = analysis->record;
    const struct outage *outage = outage_of(analysis);
    struct service service;

    RECORD_EACH (record, phase, phase) {
        struct opt_int at = record_time(record, &phase->head);

        if (phase->phase == PHASE_METHOD && at.known &&
            service_baseline(outage, at.value, 0, &service) == NULL)
            add_service(arena, "", &service, measures);
    }
    EACH (step, record->scenario->method)
        if (step->pause.known)
            add_pause(arena, record, outage, step->name, measures);
}

/* ---- outages ---- */

/* A rebuild counts from the erase, and any other return from the end of the faults. */
static struct opt_real redundancy_ms(const struct result *result)
{
    if (result->figures.redundancy == NULL)
        return check_number(result_check(result, "recovery")->result.value);
    return (struct opt_real){.known = true, .value = (double) result->figures.redundancy->ms};
}

/* A member that is promoted again has not failed over. A connection string shows no members. */
static bool is_failover(const struct result *result, const struct gap *gap)
{
    return gap->ended && gap->to > gap->from &&
           (gap->to_node != gap->from_node || result->run->topology.connection != NULL);
}

static void add_outages(struct arena *arena, const struct result *result, struct measures *measures)
{
    enum { STEP_MS = 1000 };
    const struct availability *writes = &result->figures.availability;
    const struct outage *outage = outage_of(result->analysis);
    const struct opt_real back_ms = redundancy_ms(result);
    double failovers = 0;

    if (!writes->measured)
        return;
    for (size_t i = 0; i < outage->gap_count; i++)
        failovers += is_failover(result, &outage->gaps[i]);
    if (writes->failover_ns.known)
        add(arena, measures,
            (struct measure){"failover", "ms", false, in_ms(writes->failover_ns.value), 0});
    add(arena, measures,
        (struct measure){"without-writes", "ms", false, in_ms(writes->total_ns), STEP_MS});
    add(arena, measures, (struct measure){"failovers", "", false, failovers, 1});
    if (back_ms.known)
        add(arena, measures, (struct measure){"redundancy", "ms", false, back_ms.value, STEP_MS});
}

struct measures measures_of(struct arena *arena, const struct result *result)
{
    struct measures measures = {0};

    add_workload(arena, result->analysis, &measures);
    add_outages(arena, result, &measures);
    EACH (fault, result->faults)
        if (!step_is_ramp(result->analysis->record, fault->step))
            add_fault(arena, fault, &measures);
    const struct server_limit *limit = result->figures.limit;
    if (limit != NULL && limit->gave_way.known)
        add(arena, &measures,
            (struct measure){"limit", arena_strdup(arena, limit->unit), true, limit->held.value,
                             0});
    return measures;
}
