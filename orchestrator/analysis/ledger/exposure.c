/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/ledger/exposure.h"

#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/workload.h"
#include "orchestrator/analysis/series.h"
#include "orchestrator/analysis/walk.h"

/* `acked` has a count for each of the sorted times. */
static void count_ack(const struct series *times, uint64_t *acked, int64_t done_ns)
{
    for (size_t i = series_find(times, done_ns);
         i < times->count && times->values[i] - done_ns < NS_PER_SECOND; i++)
        acked[i]++;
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
        uint64_t best = best_of_step(exposure, step);
        if (step_expects(record, step).failover == FAILOVER_YES && best < least)
            least = best;
    }
    return least == UINT64_MAX ? best_of_step(exposure, NULL) : least;
}

static void count_acks(struct exposure *exposure, const struct record *record,
                       enum ledger_level promised, struct arena *arena)
{
    const int64_t window_ns = workload_window_ns(record);
    struct series times = {.arena = arena};
    uint64_t *acked = arena_array(arena, exposure->count, sizeof *acked);
    struct walk walk;

    for (size_t i = 0; i < exposure->count; i++)
        series_add(&times, exposure->faults[i]->f0_ns);
    series_sort(&times);
    exposure->silent_ns = window_ns;
    walk_begin(&walk, record, arena);
    while (walk_next(&walk)) {
        if (walk.at->kind != LEDGER_OUTCOME || walk.at->class != LEDGER_ACKED ||
            walk.client == NULL || walk.client->role == LEDGER_DIRECT)
            continue;
        size_t next = series_find(&times, walk.at->done_ns);
        if (walk.client->role == LEDGER_WORKLOAD && next < times.count &&
            walk.at->done_ns > times.values[next] - window_ns)
            exposure->silent_ns = 0;
        if (walk.client->level >= promised)
            count_ack(&times, acked, walk.at->done_ns);
    }
    for (size_t i = 0; i < exposure->count; i++)
        exposure->acked[i] = acked[series_find(&times, exposure->faults[i]->f0_ns)];
}

struct exposure exposure_measure(const struct record *record, const struct injections *faults,
                                 enum ledger_level promised, struct arena *arena)
{
    struct exposure exposure = {
        .faults = arena_array(arena, faults->count + 1, sizeof(struct injected *)),
        .acked = arena_array(arena, faults->count + 1, sizeof(uint64_t)),
    };

    EACH (fault, *faults)
        if (fault->placed)
            exposure.faults[exposure.count++] = fault;
    if (exposure.count == 0)
        return exposure;
    count_acks(&exposure, record, promised, arena);
    exposure.at_stake = at_stake(record, &exposure);
    return exposure;
}

static json_t *standbys_json(const struct record *record, const char *uid)
{
    json_t *list = json_array();

    RECORD_EACH (record, exposure, event) {
        if (strcmp(event->uid, uid) != 0)
            continue;
        EACH (standby, event->standbys)
            json_array_append_new(list, json_pack("{s:s, s:o}", "node", standby->node, "gap_bytes",
                                                  standby->gap_bytes.known
                                                      ? json_integer(standby->gap_bytes.value)
                                                      : json_null()));
        break;
    }
    return list;
}

json_t *exposure_json(const struct record *record, const struct exposure *exposure)
{
    json_t *list = json_array();

    for (size_t i = 0; i < exposure->count; i++) {
        const struct injected *fault = exposure->faults[i];
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:I, s:o}", "uid", fault->uid,
                                              "fault", fault->fault, "node", fault->node,
                                              "acked_last_second", (json_int_t) exposure->acked[i],
                                              "standbys", standbys_json(record, fault->uid)));
    }
    return list;
}
