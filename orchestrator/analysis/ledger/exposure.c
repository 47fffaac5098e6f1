/* SPDX-License-Identifier: MIT */
/*
 * The faults' start times are sorted before the pass. For each acknowledgment, a binary search
 * finds the next fault, and the commit counts for every fault that starts within a second of it.
 *
 * The workload itself must have committed before the first fault that takes the primary. A fault
 * that is still active then, such as a partition from the standbys, may have stopped the commits,
 * so those before it count too. If no fault takes the primary, those before any fault count.
 */
#include "orchestrator/analysis/ledger/exposure.h"

#include <assert.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/ledger/tokens.h"
#include "orchestrator/analysis/outage/workload.h"
#include "orchestrator/analysis/series.h"

struct counting {
    struct exposure exposure;
    enum ledger_level promised;
    int64_t window_ns;        /* see workload_window_ns() */
    struct series times;      /* at which the faults start, sorted */
    uint64_t *acked;          /* for each of those */
    struct series needs_load; /* the workload must commit before one of these times */
};

static int64_t offset_ms_of(const struct record *record, const char *step)
{
    RECORD_EACH (record, step_start, start)
        if (strcmp(start->step, step) == 0)
            return start->offset_ms;
    return -1;
}

/* Steps that begin together count as one: the first of their faults stops the commits for all. */
static uint64_t best_of_step(const struct record *record, const struct exposure *exposure,
                             const char *step)
{
    int64_t offset_ms = step != NULL ? offset_ms_of(record, step) : -1;
    uint64_t best = 0;

    for (size_t i = 0; i < exposure->count; i++) {
        const char *other = exposure->faults[i]->step;

        if (exposure->acked[i] > best &&
            (step == NULL || strcmp(other, step) == 0 ||
             (offset_ms >= 0 && offset_ms_of(record, other) == offset_ms)))
            best = exposure->acked[i];
    }
    return best;
}

/* A freeze under load does not make up for a kill of an idle primary. */
static uint64_t at_stake(const struct record *record, const struct exposure *exposure)
{
    uint64_t least = UINT64_MAX;

    for (size_t i = 0; i < exposure->count; i++) {
        const char *step = exposure->faults[i]->step;
        uint64_t best = best_of_step(record, exposure, step);
        if (step_expects(record, step).failover == FAILOVER_YES && best < least)
            least = best;
    }
    return least == UINT64_MAX ? best_of_step(record, exposure, NULL) : least;
}

static bool takes_primary(const struct record *record, const struct injected *fault)
{
    struct run_expect expect = step_expects(record, fault->step);

    return fault->switchover || expect.failover == FAILOVER_YES || expect.writes == WRITES_RETURN;
}

static int64_t active_until_ns(const struct injected *fault)
{
    if (!fault->holds)
        return fault->f1_ns;
    return fault->undone_ns != 0 ? fault->undone_ns : INT64_MAX;
}

static struct series times_that_need_load(const struct analysis *analysis, int64_t window_ns)
{
    struct series times = {.arena = analysis->arena};
    int64_t taken_ns = INT64_MAX;

    EACH (fault, analysis->faults)
        if (fault->placed && fault->f0_ns < taken_ns && takes_primary(analysis->record, fault))
            taken_ns = fault->f0_ns;
    EACH (fault, analysis->faults)
        if (fault->placed && fault->f0_ns <= taken_ns &&
            (taken_ns == INT64_MAX || active_until_ns(fault) > taken_ns - window_ns))
            series_add(&times, fault->f0_ns);
    series_sort(&times);
    return times;
}

static bool is_shortly_before(const struct series *times, int64_t at_ns, int64_t window_ns)
{
    size_t next = series_find(times, at_ns);

    return next < times->count && at_ns > times->values[next] - window_ns;
}

static void *begin_pass(struct analysis *analysis)
{
    struct arena *arena = analysis->arena;
    struct counting *counting = arena_alloc(arena, sizeof *counting);
    struct exposure *exposure = &counting->exposure;
    size_t room = analysis->faults.count + 1;

    *counting = (struct counting){.promised = tokens_promised_level(analysis->record),
                                  .window_ns = workload_window_ns(analysis->record),
                                  .times.arena = arena,
                                  .acked = arena_array(arena, room, sizeof(uint64_t))};
    exposure->faults = arena_array(arena, room, sizeof(struct injected *));
    exposure->acked = arena_array(arena, room, sizeof(uint64_t));
    EACH (fault, analysis->faults)
        if (fault->placed) {
            exposure->faults[exposure->count++] = fault;
            exposure->silent_ns = counting->window_ns;
            series_add(&counting->times, fault->f0_ns);
        }
    series_sort(&counting->times);
    counting->needs_load = times_that_need_load(analysis, counting->window_ns);
    return counting;
}

static void add_outcome(void *state, const struct walk *walk)
{
    struct counting *counting = state;
    const struct series *times = &counting->times;
    int64_t done_ns = walk->at->done_ns;

    if (walk->at->class != LEDGER_ACKED || walk->client == NULL ||
        walk->client->role == LEDGER_DIRECT)
        return;
    size_t next = series_find(times, done_ns);
    if (walk->client->role == LEDGER_WORKLOAD && counting->exposure.silent_ns > 0 &&
        is_shortly_before(&counting->needs_load, done_ns, counting->window_ns))
        counting->exposure.silent_ns = 0;
    if (walk->client->level >= counting->promised)
        for (size_t i = next; i < times->count && times->values[i] - done_ns < NS_PER_SECOND; i++)
            counting->acked[i]++;
}

static void end_pass(void *state, const struct walk *walk)
{
    struct counting *counting = state;
    struct exposure *exposure = &counting->exposure;

    for (size_t i = 0; i < exposure->count; i++) {
        size_t sorted = series_find(&counting->times, exposure->faults[i]->f0_ns);

        assert(sorted < counting->times.count);
        exposure->acked[i] = counting->acked[sorted];
    }
    exposure->at_stake = at_stake(walk->record, exposure);
}

const struct collector exposure_collector = {
    .kinds = 1U << LEDGER_OUTCOME,
    .begin = begin_pass,
    .add = add_outcome,
    .end = end_pass,
};

struct exposure exposure_of(struct analysis *analysis)
{
    const struct counting *counting = pass_result(analysis, &exposure_collector);

    return counting->exposure;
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
