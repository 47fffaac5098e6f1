/* SPDX-License-Identifier: MIT */
/*
 * A failover in the terms of the window that the HA driver predicts. The times are those of the
 * outage's division (phases.c). The manager's events only split the time in which it was awaited;
 * without samples, they are all that is known.
 */
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/phases.h"
#include "orchestrator/checks/failover.h"

/*
 * A phase ends with its event. Where the driver polls for a step that must precede the writes, a
 * member that does not answer delays the event by the timeout of a request.
 */
static const struct {
    enum event_kind event;
    const char *name;
    int64_t late_ms; /* how long after the return of writes its event may be seen */
} phases[] = {{EVENT_ha_detect, "detect", 1000},   {EVENT_ha_fence, "fence", 1000},
              {EVENT_ha_expire, "expire", 5000},   {EVENT_ha_elect, "elect", 5000},
              {EVENT_ha_promote, "promote", 5000}, {EVENT_ha_sync, "sync", 1000},
              {EVENT_ha_route, "route", 5000}};
enum : size_t { DETECT = 0, EXPIRE = 2, ELECT, PROMOTE, SYNC, ROUTE, RECONNECT };
enum { PHASES = countof(phases) };

/*
 * The first such event in [after, until], else the last one in [from, after); 0 without one. A
 * reset by the watchdog is not a step that the failover waits for.
 */
static int64_t find_event(const struct record *record, enum event_kind kind, int64_t from_ns,
                          int64_t after_ns, int64_t until_ns)
{
    int64_t found_ns = 0;

    for (const struct event *event = record->first[kind]; event != NULL;
         event = event->next_of_kind) {
        const struct event_ha_fence *fence = EVENT_AS(event, ha_fence);
        struct opt_int at = record_time(record, event);
        if (!at.known || at.value < from_ns || at.value > until_ns ||
            (fence != NULL && strcmp(fence->path, "watchdog") == 0))
            continue;
        found_ns = at.value;
        if (at.value >= after_ns)
            break;
    }
    return found_ns;
}

/* Events are seen late, never early: a phase had ended by the time that a later one was seen to. */
static void find_ends(const struct failover *f, int64_t back_ns, int64_t ends_ns[PHASES])
{
    int64_t from_ns = f->failover->onset_ns, last_ns = from_ns, next_ns = back_ns;

    for (size_t i = 0; i < PHASES; i++) {
        ends_ns[i] = find_event(f->record, phases[i].event, from_ns, last_ns,
                                back_ns + phases[i].late_ms * NS_PER_MS);
        last_ns = ends_ns[i] == 0 ? last_ns : ends_ns[i];
    }
    if (ends_ns[EXPIRE] != 0) /* a leader lock runs out whether or not clients notice anything */
        ends_ns[DETECT] = 0;
    for (size_t i = PHASES; i-- > 0;)
        if (ends_ns[i] != 0)
            next_ns = ends_ns[i] = MIN(ends_ns[i], next_ns);
}

/* Gives a period to the phases up to `last` by their events, and what remains to `rest`. */
static void share(struct period period, const int64_t ends_ns[PHASES], size_t last, size_t rest,
                  int64_t ns[PHASES + 1])
{
    for (size_t i = 0; i <= last; i++) {
        int64_t until_ns = MIN(ends_ns[i], period.until_ns);

        ns[i] += MAX(until_ns - period.from_ns, 0);
        period.from_ns = MAX(period.from_ns, until_ns);
    }
    ns[rest] += MAX(period.until_ns - period.from_ns, 0);
}

/* The time before the outage is the manager's: the former primary still answered. */
static void take_division(const struct outage_phases *division, struct period whole,
                          const int64_t ends_ns[PHASES], int64_t ns[PHASES + 1])
{
    static const size_t names[OUTAGE_PHASES] = {
        [OUTAGE_UNATTRIBUTED] = RECONNECT, [OUTAGE_MANAGER] = ELECT,      [OUTAGE_DCS] = ELECT,
        [OUTAGE_CUT_OFF] = ELECT,          [OUTAGE_RESTART] = PROMOTE,    [OUTAGE_REDO] = PROMOTE,
        [OUTAGE_FILE_SYNC] = PROMOTE,      [OUTAGE_CHECKPOINT] = PROMOTE, [OUTAGE_STANDBY] = SYNC,
        [OUTAGE_PROMOTION] = PROMOTE,      [OUTAGE_ROUTING] = ROUTE};
    int64_t from_ns = MAX(whole.from_ns, MIN(division->spans.items[0].from_ns, whole.until_ns));
    bool promoted = false;

    share((struct period){whole.from_ns, from_ns}, ends_ns, ELECT, ELECT, ns);
    EACH (span, division->spans) {
        const struct period part = {from_ns, MAX(from_ns, MIN(span->to_ns, whole.until_ns))};
        size_t name = names[span->phase];

        if (name == ELECT || (name == RECONNECT && !promoted))
            share(part, ends_ns, ELECT, name, ns);
        else
            ns[name] += part.until_ns - part.from_ns;
        promoted |= name != ELECT && name != RECONNECT && part.until_ns > ends_ns[ELECT];
        from_ns = part.until_ns;
    }
    ns[RECONNECT] += whole.until_ns - from_ns;
}

void failover_set_phases(const struct failover *f, struct availability *figures)
{
    const struct outage_phases *division = f->failover->phases;
    const struct period whole = {f->failover->onset_ns,
                                 f->failover->onset_ns + f->failover->time_ns};
    int64_t ends_ns[PHASES], ns[PHASES + 1] = {0};

    find_ends(f, whole.until_ns, ends_ns);
    if (division != NULL && division->sampled)
        take_division(division, whole, ends_ns, ns);
    else
        share(whole, ends_ns, ROUTE, RECONNECT, ns);
    for (size_t i = 0; i < PHASES; i++)
        if (ends_ns[i] != 0 || ns[i] > 0)
            LIST_ADD(f->arena, figures->phases, phases[i].name, ns[i]);
    if (figures->phases.count > 0)
        LIST_ADD(f->arena, figures->phases, "reconnect", ns[RECONNECT]);
}

/* --- prediction ------------------------------------------------------------------------------- */

static const struct event_ha_prediction *find_prediction(const struct record *record,
                                                         const char *step)
{
    RECORD_EACH (record, ha_prediction, prediction)
        if (strcmp(prediction->step, step) == 0)
            return prediction;
    return NULL;
}

/* From the onset of the fault until writes were back; -1 if they were not, or never stopped. */
static int64_t return_ns(const struct failover *f, const struct incident *incident)
{
    if (incident->time_ns >= 0)
        return incident->time_ns;
    if (!incident->gap.ended || failover_unexplained_ns(incident) <= f->blind_ns)
        return -1;
    return incident->gap.end_ns - incident->onset_ns;
}

void failover_set_prediction(const struct failover *f, const struct incident *incident,
                             struct availability *figures)
{
    const struct event_ha_prediction *prediction =
        find_prediction(f->record, incident->fault->step);
    int64_t ns = return_ns(f, incident);

    figures->prediction = prediction;
    if (prediction == NULL)
        return;
    int64_t min_ns = prediction->min_ms * NS_PER_MS, max_ns = prediction->max_ms * NS_PER_MS;
    if (ns < 0) {
        figures->prediction_missed =
            incident->gap.open && incident->gap.end_ns - incident->onset_ns > max_ns;
        return;
    }
    figures->predicted_measure_ns = (struct opt_int){ns, true};
    figures->prediction_met = ns >= min_ns && ns <= max_ns;
    figures->prediction_missed = !figures->prediction_met;
}
