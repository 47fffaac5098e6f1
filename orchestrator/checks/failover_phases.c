/* SPDX-License-Identifier: MIT */
/* Where the time of a failover went, and the window that the HA driver predicted for it. */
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
enum { DETECT = 0, EXPIRE = 2, PROMOTE = 4, SYNC, ROUTE };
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

static int64_t standby_wait_ns(const struct outage_phases *spent, int64_t from_ns, int64_t to_ns)
{
    int64_t ns = 0;

    EACH (span, spent->spans)
        if (span->phase == OUTAGE_STANDBY)
            ns += MAX(MIN(span->to_ns, to_ns) - MAX(span->from_ns, from_ns), 0);
    return ns;
}

/* What the samples show as a wait for a synchronous standby is neither `route` nor `reconnect`. */
static void extend_sync(const struct outage_phases *spent, int64_t back_ns, int64_t ends_ns[PHASES])
{
    int64_t from_ns = MAX(ends_ns[PROMOTE], ends_ns[SYNC]);
    int64_t ns = spent != NULL && from_ns != 0 ? standby_wait_ns(spent, from_ns, back_ns) : 0;

    if (ns == 0)
        return;
    ends_ns[SYNC] = from_ns + ns;
    if (ends_ns[ROUTE] != 0)
        ends_ns[ROUTE] += standby_wait_ns(spent, ends_ns[ROUTE], back_ns);
}

/* Events are seen late, never early: a phase had ended by the time that a later one was seen to. */
void failover_set_phases(const struct failover *f, struct availability *figures)
{
    struct phase_figure *items = arena_array(f->arena, PHASES + 1, sizeof *items);
    size_t count = 0;
    int64_t from_ns = f->failover->onset_ns, back_ns = from_ns + f->failover->time_ns;
    int64_t ends_ns[PHASES], last_ns = from_ns, next_ns = back_ns;

    for (size_t i = 0; i < PHASES; i++) {
        ends_ns[i] = find_event(f->record, phases[i].event, from_ns, last_ns,
                                back_ns + phases[i].late_ms * NS_PER_MS);
        last_ns = ends_ns[i] == 0 ? last_ns : ends_ns[i];
    }
    if (ends_ns[EXPIRE] != 0) /* a leader lock runs out whether or not clients notice anything */
        ends_ns[DETECT] = 0;
    for (size_t i = PHASES; i-- > 0;)
        if (ends_ns[i] != 0)
            next_ns = ends_ns[i] = ends_ns[i] < next_ns ? ends_ns[i] : next_ns;
    extend_sync(f->failover->phases, back_ns, ends_ns);
    last_ns = from_ns;
    for (size_t i = 0; i < PHASES; i++) {
        if (ends_ns[i] == 0)
            continue;
        items[count++] = (struct phase_figure){phases[i].name, ends_ns[i] - last_ns};
        last_ns = ends_ns[i];
    }
    if (count > 0)
        items[count++] = (struct phase_figure){"reconnect", back_ns - last_ns};
    figures->phases.count = count;
    figures->phases.items = items;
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
