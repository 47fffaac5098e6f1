/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/measures.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/record/record.h"

const struct measure *measures_find(const struct measures *measures, const char *name)
{
    for (size_t i = 0; i < measures->count; i++)
        if (strcmp(measures->items[i].name, name) == 0)
            return &measures->items[i];
    return NULL;
}

static void add(struct arena *arena, struct measures *measures, struct measure measure)
{
    if (!(measure.value > 0))
        return;
    if (measures->count == measures->room) {
        size_t room = measures->room == 0 ? 16 : measures->room * 2;

        measures->items = arena_grow(arena, measures->items, measures->room, room, sizeof measure);
        measures->room = room;
    }
    measures->items[measures->count++] = measure;
}

/* ---- what faults say of themselves ---- */

#define MIB (1.0 / (1 << 20))

/* Members of the effect's numbers; `within`: of an object in them. */
static const struct source {
    const char *fault, *within, *member;
    const char *name, *unit;
    double scale;
    bool more_is_better;
} sources[] = {
    {"postgres.connect-storm", NULL, "connections_per_second", "connections", "1/s", 1, true},
    {"postgres.connect-storm", NULL, "p50_us", "p50", "ms", 1e-3, false},
    {"postgres.connect-storm", NULL, "p99_us", "p99", "ms", 1e-3, false},
    {"postgres.connect-storm", NULL, "server_us_per_connection", "server-cpu", "ms", 1e-3, false},
    {"postgres.connections", "mib_per_connection", "available", "memory-host", "MiB", 1, false},
    {"postgres.connections", "mib_per_connection", "group", "memory-group", "MiB", 1, false},
    {"postgres.connections", "mib_per_connection", "own", "memory-own", "MiB", 1, false},
    {"postgres.multixact", NULL, "multixacts_per_second", "multixacts", "1/s", 1, true},
    {"postgres.subtransactions", NULL, "begun_per_second", "subtransactions", "1/s", 1, true},
    {"postgres.vacuum", NULL, "seconds_each", "time", "s", 1, false},
    {"postgres.vacuum", NULL, "wal_bytes_each", "wal", "MiB", MIB, false},
    {"postgres.vacuum", NULL, "session_bytes", "memory", "MiB", MIB, false},
    {"postgres.update", NULL, "per_second", "changes", "1/s", 1, true},
    {"postgres.update", NULL, "p50_us", "p50", "ms", 1e-3, false},
    {"postgres.update", NULL, "p99_us", "p99", "ms", 1e-3, false},
    {"postgres.query-memory", NULL, "session_bytes", "memory", "MiB", MIB, false},
    {"postgres.query-memory", NULL, "answers_per_second", "answers", "1/s", 1, true},
    {"postgres.checkpoint", NULL, "changes_per_second", "changes", "1/s", 1, true},
};

/* A step on several client nodes has a figure of each; all but the first say whose it is. */
static const char *name_of(struct arena *arena, const struct measures *measures,
                           const struct injected *fault, const struct source *source)
{
    const char *name = arena_printf(arena, "%s.%s", fault->step, source->name);

    if (measures_find(measures, name) == NULL)
        return name;
    return arena_printf(arena, "%s.%s@%s", fault->step, source->name, fault->node);
}

static void add_fault(struct arena *arena, const struct injected *fault, struct measures *measures)
{
    const json_t *numbers = (json_t *) (uintptr_t) fault->effect->numbers.json;

    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++) {
        const struct source *source = &sources[i];
        const json_t *from =
            source->within == NULL ? numbers : json_object_get(numbers, source->within);

        if (strcmp(source->fault, fault->fault) == 0)
            add(arena, measures,
                (struct measure){.name = name_of(arena, measures, fault, source),
                                 .unit = source->unit,
                                 .more_is_better = source->more_is_better,
                                 .value = json_number_value(json_object_get(from, source->member)) *
                                          source->scale});
    }
}

/* ---- the workload ---- */

/* With few writes no percentile is one. */
static void add_service(struct arena *arena, const char *prefix, const struct service *service,
                        struct measures *measures)
{
    const struct measure items[] = {
        {"commits", "1/s", true, service->rate.value},
        {"commit-p50", "ms", false, in_ms(service->p50_ns)},
        {"commit-p99", "ms", false, service->p99_ns.value / (double) NS_PER_MS}};

    for (size_t i = 0; service->count >= SERVICE_LEAST && i < sizeof items / sizeof items[0]; i++) {
        struct measure measure = items[i];
        measure.name = arena_printf(arena, "%s%s", prefix, measure.name);
        add(arena, measures, measure);
    }
}

/* Of the event whose member has that value; false: there is none, or nobody can tell when. */
static bool instant_of(const struct record *record, const char *event, const char *member,
                       const char *value, int64_t *ret_ns)
{
    size_t index = 0;

    for (const json_t *found; (found = record_next(record, event, &index)) != NULL;)
        if (strcmp(json_text(found, member, ""), value) == 0)
            return evidence_instant(record, found, ret_ns);
    return false;
}

/* In a pause the cluster is as the steps around it have made it. */
static void add_pauses(struct arena *arena, const struct record *record,
                       const struct outage *outage, struct measures *measures)
{
    const json_t *method =
        json_object_get(json_object_get(record->start->head.source.json, "scenario"), "method");

    for (size_t i = 0; i < json_array_size(method); i++) {
        const json_t *step = json_array_get(method, i);
        const char *name = json_text(step, "name", "");
        int64_t from_ns, until_ns;
        if (json_object_get(step, "pause") == NULL ||
            !instant_of(record, "step.start", "step", name, &from_ns) ||
            !instant_of(record, "step.end", "step", name, &until_ns))
            continue;
        struct service service = service_measure(outage, from_ns, until_ns);
        add_service(arena, arena_printf(arena, "%s.", name), &service, measures);
    }
}

static void add_workload(struct arena *arena, const struct record *record,
                         struct measures *measures)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    const struct outage *outage = outage_of(analysis_new(record, scratch));
    struct service service;
    int64_t until_ns;

    if (instant_of(record, "phase", "phase", "method", &until_ns) &&
        service_baseline(outage, until_ns, 0, &service) == NULL)
        add_service(arena, "", &service, measures);
    add_pauses(arena, record, outage, measures);
}

enum status measures_read(struct arena *arena, const struct part *part,
                          struct measures *ret_measures, struct error *err)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    struct measures measures = {0};
    struct record *record;
    enum status status = record_load(scratch, part->folder, &record, err);

    if (status != STATUS_OK)
        return status;
    struct injections faults = injections_find(record, scratch);
    add_workload(arena, record, &measures);
    if (part->failover.known)
        add(arena, &measures, (struct measure){"failover", "ms", false, part->failover.ms});
    for (size_t i = 0; i < faults.count; i++)
        add_fault(arena, &faults.items[i], &measures);
    record_close(record);
    *ret_measures = measures;
    return STATUS_OK;
}
