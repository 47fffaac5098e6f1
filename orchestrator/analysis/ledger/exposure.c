/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/ledger/exposure.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/outage/workload.h"
#include "orchestrator/analysis/walk.h"

static void count_ack(struct exposure *exposure, int64_t done_ns)
{
    for (size_t i = 0; i < exposure->count; i++) {
        int64_t before_ns = exposure->faults[i]->f0_ns - done_ns;
        if (before_ns >= 0 && before_ns < NS_PER_SECOND)
            exposure->acked[i]++;
    }
}

static uint64_t best_of_step(const struct exposure *exposure, const char *step)
{
    uint64_t best = 0;

    for (size_t i = 0; i < exposure->count; i++)
        if ((step == NULL || strcmp(exposure->faults[i]->step, step) == 0) &&
            exposure->acked[i] > best)
            best = exposure->acked[i];
    return best;
}

/* A freeze under load does not make up for a kill of an idle primary. */
static uint64_t at_stake(const struct record *record, const struct exposure *exposure)
{
    uint64_t least = UINT64_MAX;

    for (size_t i = 0; i < exposure->count; i++) {
        const char *step = exposure->faults[i]->step;
        const char *failover = evidence_expectation(record, step, "failover");
        uint64_t best = best_of_step(exposure, step);
        if (failover != NULL && strcmp(failover, "yes") == 0 && best < least)
            least = best;
    }
    return least == UINT64_MAX ? best_of_step(exposure, NULL) : least;
}

struct exposure exposure_measure(const struct record *record, const struct injections *faults,
                                 enum ledger_level promised, struct arena *arena)
{
    struct exposure exposure = {
        .faults = arena_array(arena, faults->count + 1, sizeof(struct injected *)),
        .acked = arena_array(arena, faults->count + 1, sizeof(uint64_t)),
    };
    const struct injected *first = injections_first(faults);
    struct walk walk;

    for (size_t i = 0; i < faults->count; i++)
        if (faults->items[i].placed)
            exposure.faults[exposure.count++] = &faults->items[i];
    if (exposure.count == 0)
        return exposure;
    const int64_t window_ns = workload_window_ns(record);
    exposure.silent_ns = window_ns;
    walk_begin(&walk, record, arena);
    while (walk_next(&walk)) {
        if (walk.at->kind != LEDGER_OUTCOME || walk.at->class != LEDGER_ACKED ||
            walk.client == NULL || walk.client->role == LEDGER_DIRECT)
            continue;
        if (walk.client->role == LEDGER_WORKLOAD && walk.at->done_ns <= first->f0_ns &&
            walk.at->done_ns > first->f0_ns - window_ns)
            exposure.silent_ns = 0;
        if (walk.client->level >= promised)
            count_ack(&exposure, walk.at->done_ns);
    }
    exposure.at_stake = at_stake(record, &exposure);
    return exposure;
}

static const json_t *recorded(const struct record *record, const char *uid)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(record, "exposure", &index)) != NULL;)
        if (strcmp(json_text(event, "uid", ""), uid) == 0)
            return event;
    return NULL;
}

json_t *exposure_json(const struct record *record, const struct exposure *exposure)
{
    json_t *list = json_array();

    for (size_t i = 0; i < exposure->count; i++) {
        const struct injected *fault = exposure->faults[i];
        const json_t *standbys = json_object_get(recorded(record, fault->uid), "standbys");
        json_array_append_new(
            list,
            json_pack("{s:s, s:s, s:s, s:I, s:o}", "uid", fault->uid, "fault", fault->fault, "node",
                      fault->node, "acked_last_second", (json_int_t) exposure->acked[i], "standbys",
                      standbys == NULL ? json_array() : json_deep_copy(standbys)));
    }
    return list;
}
