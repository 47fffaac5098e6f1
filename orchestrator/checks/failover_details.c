/* SPDX-License-Identifier: MIT */
/* What the check `failover-time` has measured: figures for reports, details for result.json. */
#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/response.h"
#include "orchestrator/checks/failover.h"

/* --- figures ---------------------------------------------------------------------------------- */

static struct outage_span span_of(const struct failover *f, const struct gap *gap,
                                  const struct outage_phases *phases)
{
    return (struct outage_span){gap->begin_ns,      gap->end_ns, gap->open,
                                gap->resolution_ns, phases,      failover_until_undo(f, gap)};
}

/* In order of time; those of new connections may contain those of established sessions. */
static void set_outages(const struct failover *f, struct availability *figures)
{
    struct outage_span *spans =
        arena_array(f->arena, f->incidents.count + f->connections.count + 1, sizeof *spans);
    size_t count = 0;

    EACH (item, f->incidents)
        if (failover_is_outage(f, item)) {
            spans[count++] = span_of(f, &item->gap, item->phases);
            figures->count++;
            figures->total_ns += failover_length_ns(item);
        }
    EACH (item, f->connections)
        if (item->own && failover_requires(f, item))
            spans[count++] = span_of(f, &item->gap, NULL);
    series_sort_items(spans, count, sizeof *spans);
    figures->outages.count = count;
    figures->outages.items = spans;
}

/* The longest gap of new connections, if it is an outage that is only reported. */
static struct opt_int reported_connections_ns(const struct failover *f)
{
    const struct connection_gap *item = &f->connections.longest;
    int64_t length_ns = item->gap.end_ns - item->gap.begin_ns;

    if (!item->own || failover_requires(f, item) || length_ns <= failover_length_ns(f->longest))
        return (struct opt_int){0};
    return (struct opt_int){length_ns, true};
}

void failover_set_figures(struct failover *f)
{
    struct availability *figures = &f->result->figures->availability;
    const struct gap *headline = failover_headline(f);

    *figures = (struct availability){
        .measured = true,
        .interrupted = f->interrupted,
        .open = headline->open,
        .until_undo = f->interrupted && failover_until_undo(f, headline),
        .outage_ns = headline->end_ns - headline->begin_ns,
        .resolution_ns = headline->resolution_ns,
        .of_new_connections = f->longest_connections != NULL,
        .established_ns = failover_length_ns(f->longest),
        .time_spent = f->longest->phases,
        .only_new_connections =
            f->longest_connections != NULL && failover_length_ns(f->longest) < NS_PER_SECOND,
        .new_connections_ns = reported_connections_ns(f),
        .endpoint_cause =
            failover_endpoint_cause(f, f->failover != NULL ? f->failover : f->longest)};
    EACH (drop, f->outage->drops)
        figures->dropped += (int64_t) drop->count;
    set_outages(f, figures);
    figures->response = f->faults->count > 0 || f->history->by_server
                            ? response_text(f->record, &f->incidents, f->arena)
                            : NULL;
    const struct incident *reported = failover_reported(f);
    if (reported->fault != NULL)
        failover_set_prediction(f, reported, figures);
    if (failover_timed(f)) {
        figures->failover_ns = (struct opt_int){reported->time_ns, true};
        figures->failover_error_ns = failover_error_ns(reported);
        if (!f->history->by_server)
            failover_set_phases(f, figures);
    }
}

/* --- details ---------------------------------------------------------------------------------- */

/* [low, high] in ms. */
static json_t *interval_json(struct interval ns)
{
    return json_pack("[o, o]", ms_json((int64_t) ns.low), ms_json((int64_t) ns.high));
}

static json_t *phases_json(const struct availability *figures)
{
    json_t *object = json_object();

    EACH (phase, figures->phases)
        json_object_set_new(object, phase->name, ms_json(phase->ns));
    return object;
}

static json_t *predicted_json(const struct availability *figures)
{
    const struct event_ha_prediction *prediction = figures->prediction;
    struct opt_int measured = figures->predicted_measure_ns;
    bool compared = figures->prediction_met || figures->prediction_missed;
    json_t *phases = json_array();

    EACH (phase, prediction->phases)
        json_array_append_new(phases, json_pack("{s:s, s:I, s:I}", "name", phase->name, "min_ms",
                                                (json_int_t) phase->min_ms, "max_ms",
                                                (json_int_t) phase->max_ms));
    return json_pack("{s:I, s:I, s:s, s:o, s:o, s:o}", "min_ms", (json_int_t) prediction->min_ms,
                     "max_ms", (json_int_t) prediction->max_ms, "failure", prediction->failure,
                     "measured_ms", measured.known ? ms_json(measured.value) : json_null(),
                     "inside", compared ? json_boolean(figures->prediction_met) : json_null(),
                     "phases", phases);
}

static json_t *clients_json(const struct failover *f, const struct incident *incident)
{
    struct outage_clients clients =
        outage_clients(f->outage, incident->failover ? incident->gap.to : 0, incident->onset_ns);

    return json_pack("{s:o, s:o, s:o, s:I, s:I}", "p50_ms", ms_json(clients.p50_ns), "p95_ms",
                     ms_json(clients.p95_ns), "max_ms", ms_json(clients.max_ns), "count",
                     (json_int_t) clients.count, "never_back", (json_int_t) clients.never_back);
}

/* Each interruption by itself: its fault, its outage, its failover. */
static json_t *incident_json(const struct failover *f, const struct incident *incident)
{
    json_t *item =
        json_pack("{s:o, s:b, s:o, s:o}", "outage_ms", ms_json(failover_length_ns(incident)),
                  "open", incident->gap.open, "resolution_ms", ms_json(incident->gap.resolution_ns),
                  "judged_ms", ms_json(failover_judged_ns(f, incident)));

    json_object_set_new(item, "judged_interval_ms", interval_json(failover_judged(f, incident)));
    json_object_set_new(item, "stalled_ms", ms_json(incident->gap.stalled_ns));
    if (incident->fault != NULL) {
        json_object_set_new(item, "uid", json_string(incident->fault->uid));
        json_object_set_new(item, "step", json_string(incident->fault->step));
        json_object_set_new(item, "clock_error_ms", ms_json(incident->fault->error_ns));
    }
    if (incident->old_primary != NULL && incident->primary != NULL) {
        json_object_set_new(item, "old_primary", json_string(incident->old_primary));
        json_object_set_new(item, "primary", json_string(incident->primary));
        json_object_set_new(item, "restart", json_boolean(incident->restart));
    }
    if (incident->gap.to > incident->gap.from) {
        json_object_set_new(item, "old_timeline", json_integer(incident->gap.from));
        json_object_set_new(item, "timeline", json_integer(incident->gap.to));
    }
    if (incident->phases != NULL)
        json_object_set_new(item, "time_spent", outage_phases_json(incident->phases));
    if (incident->time_ns >= 0)
        json_object_set_new(item, "time_ms", ms_json(incident->time_ns));
    return item;
}

static json_t *incidents_json(const struct failover *f)
{
    enum { SHOWN = 100 };
    json_t *list = json_array();

    for (size_t i = 0; i < f->incidents.count && i < SHOWN; i++)
        json_array_append_new(list, incident_json(f, &f->incidents.items[i]));
    return list;
}

static json_t *connections_json(const struct failover *f)
{
    const struct connection_gap *longest = &f->connections.longest;

    if (!f->connections.probed)
        return json_null();
    return json_pack("{s:o, s:o, s:b, s:b, s:b}", "outage_ms",
                     ms_json(longest->gap.end_ns - longest->gap.begin_ns), "resolution_ms",
                     ms_json(longest->gap.resolution_ns), "open", longest->gap.open, "required",
                     failover_requires(f, longest), "headline", f->longest_connections != NULL);
}

static void describe_outage(struct failover *f)
{
    struct check_result *result = f->result;
    const struct outage *outage = f->outage;
    const struct gap *gap = &f->longest->gap;
    const struct gap *headline = failover_headline(f);
    const char *cause = result->figures->availability.endpoint_cause;

    result->value = ms_json(headline->end_ns - headline->begin_ns);
    result->resolution = ms_json(headline->resolution_ns);
    result->qualifier = result->figures->availability.until_undo ? "until Ordeal's undo" : NULL;
    check_detail(result, "established_outage_ms", ms_json(failover_length_ns(f->longest)));
    check_detail(result, "new_connections", connections_json(f));
    if (cause != NULL)
        check_detail(result, "endpoint_cause", json_string(cause));
    check_detail(result, "outage_ms", json_incref(result->value));
    check_detail(result, "outage_interval_ms", interval_json(outage_interval(outage, headline)));
    check_detail(result, "outage_union_ms", ms_json(outage->union_ns));
    check_detail(result, "outage_open", json_boolean(headline->open));
    check_detail(result, "below_resolution",
                 json_boolean(f->below_resolution && f->longest_connections == NULL));
    check_detail(result, "resolution_ms", json_incref(result->resolution));
    check_detail(result, "probe_spacing_ms",
                 json_pack("{s:o, s:o, s:o, s:o, s:o}", "median", ms_json(outage->spacing_ns),
                           "edges", ms_json(gap->edge_ns), "begin_edge",
                           ms_json(gap->begin_edge_ns), "end_edge", ms_json(gap->end_edge_ns),
                           "longest", ms_json(gap->longest_ns)));
    check_detail(result, "missed_starts", json_integer((json_int_t) outage->missed));
    check_detail(result, "happened", json_boolean(f->failover != NULL));
    check_detail(result, "incidents", incidents_json(f));
}

void failover_describe(struct failover *f)
{
    struct check_result *result = f->result;
    const struct availability *figures = &result->figures->availability;
    const struct incident *incident = failover_reported(f);

    describe_outage(f);
    if (injections_first(f->faults) != NULL)
        check_detail(result, "brownout", failover_brownout_json(f));
    if (incident->fault == NULL)
        return;
    check_detail(result, "clock_error_ms", ms_json(incident->fault->error_ns));
    check_detail(result, "fault_interval_ms",
                 ms_json(incident->fault->f1_ns - incident->fault->f0_ns));
    check_detail(result, "clients", clients_json(f, incident));
    if (figures->prediction != NULL)
        check_detail(result, "predicted", predicted_json(figures));
    if (failover_timed(f)) {
        check_detail(result, "time_ms", ms_json(f->failover->time_ns));
        check_detail(result, "time_error_ms", ms_json(failover_error_ns(f->failover)));
        check_detail(result, "time_interval_ms", interval_json(f->failover->time));
        check_detail(result, "phases", phases_json(figures));
    }
}
