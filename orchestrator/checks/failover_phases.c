/* SPDX-License-Identifier: MIT */
/* Where the time of a failover went, and the window that the HA driver predicted for it. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/checks/failover.h"

/* A phase ends with its event. */
static const struct {
    const char *event, *name;
    int64_t late_ms; /* how long after the return of writes its event may be seen */
} phases[] = {{"ha.detect", "detect", 1000},   {"ha.fence", "fence", 1000},
              {"ha.expire", "expire", 1000},   {"ha.elect", "elect", 1000},
              {"ha.promote", "promote", 5000}, {"ha.sync", "sync", 1000},
              {"ha.route", "route", 5000}};
enum { DETECT = 0, EXPIRE = 2, PHASES = sizeof phases / sizeof phases[0] };

/*
 * The first such event in [after, until], else the last one in [from, after); 0 without one. A
 * reset by the watchdog is not a step that the failover waits for.
 */
static int64_t find_event(const struct record *record, const char *name, int64_t from_ns,
                          int64_t after_ns, int64_t until_ns)
{
    size_t index = 0;
    int64_t at_ns, found_ns = 0;

    for (const json_t *event; (event = record_next(record, name, &index)) != NULL;) {
        if (!evidence_instant(record, event, &at_ns) || at_ns < from_ns || at_ns > until_ns ||
            strcmp(json_text(event, "path", ""), "watchdog") == 0)
            continue;
        found_ns = at_ns;
        if (at_ns >= after_ns)
            break;
    }
    return found_ns;
}

/* Events are seen late, never early: a phase had ended by the time that a later one was seen to. */
json_t *failover_phases_json(const struct failover *f, const struct incident *failover)
{
    json_t *object = json_object();
    int64_t from_ns = failover->fault->f0_ns, back_ns = from_ns + failover->time_ns;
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
    last_ns = from_ns;
    for (size_t i = 0; i < PHASES; i++) {
        if (ends_ns[i] == 0)
            continue;
        json_object_set_new(object, phases[i].name, ms_json(ends_ns[i] - last_ns));
        last_ns = ends_ns[i];
    }
    if (json_object_size(object) > 0)
        json_object_set_new(object, "reconnect", ms_json(back_ns - last_ns));
    return object;
}

/* --- prediction ------------------------------------------------------------------------------- */

static const json_t *find_prediction(const struct record *record, const char *step)
{
    size_t index = 0;

    for (const json_t *event; (event = record_next(record, "ha.prediction", &index)) != NULL;)
        if (strcmp(json_text(event, "step", ""), step) == 0 &&
            json_is_integer(json_object_get(event, "min_ms")) &&
            json_is_integer(json_object_get(event, "max_ms")))
            return event;
    return NULL;
}

/* From the start of the fault until writes were back; -1 if they were not, or never stopped. */
static int64_t return_ns(const struct failover *f, const struct incident *incident)
{
    if (incident->time_ns >= 0)
        return incident->time_ns;
    if (!incident->gap.ended || failover_length_ns(incident) <= f->blind_ns)
        return -1;
    return incident->gap.end_ns - incident->fault->f0_ns;
}

json_t *failover_predicted_json(const struct failover *f, const struct incident *incident)
{
    const json_t *event = find_prediction(f->record, incident->fault->step);
    const json_t *list = json_object_get(event, "phases");
    json_int_t min_ms = json_number(event, "min_ms", 0), max_ms = json_number(event, "max_ms", 0);
    int64_t ns = return_ns(f, incident);
    json_t *inside = json_null();

    if (event == NULL)
        return NULL;
    if (ns >= 0)
        inside = json_boolean(ns >= min_ms * NS_PER_MS && ns <= max_ms * NS_PER_MS);
    else if (incident->gap.open &&
             incident->gap.end_ns - incident->fault->f0_ns > max_ms * NS_PER_MS)
        inside = json_false();
    return json_pack("{s:I, s:I, s:s, s:o, s:o, s:o}", "min_ms", min_ms, "max_ms", max_ms,
                     "failure", json_text(event, "failure", "unknown"), "measured_ms",
                     ns >= 0 ? ms_json(ns) : json_null(), "inside", inside, "phases",
                     json_is_array(list) ? json_deep_copy(list) : json_array());
}
