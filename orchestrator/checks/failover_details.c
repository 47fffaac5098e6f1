/* SPDX-License-Identifier: MIT */
/* The details of the check `failover-time`, as result.json has them. */
#include "lib/data/json.h"
#include "orchestrator/checks/failover.h"

static json_t *clients_json(const struct failover *f, const struct incident *incident)
{
    struct outage_clients clients = outage_clients(
        &f->incidents.outage, incident->failover ? incident->gap.to : 0, incident->fault->f0_ns);

    return json_pack("{s:o, s:o, s:o, s:I, s:I}", "p50_ms", evidence_json_ms(clients.p50_ns),
                     "p95_ms", evidence_json_ms(clients.p95_ns), "max_ms",
                     evidence_json_ms(clients.max_ns), "count", (json_int_t) clients.count,
                     "never_back", (json_int_t) clients.never_back);
}

/* Each interruption by itself: its fault, its outage, its failover. */
static json_t *incident_json(const struct failover *f, const struct incident *incident)
{
    json_t *item = json_pack(
        "{s:o, s:b, s:o, s:o}", "outage_ms", evidence_json_ms(failover_length_ns(incident)), "open",
        incident->gap.open, "resolution_ms", evidence_json_ms(incident->gap.resolution_ns),
        "judged_ms", evidence_json_ms(failover_judged_ns(f, incident)));

    if (incident->fault != NULL) {
        json_object_set_new(item, "uid", json_string(incident->fault->uid));
        json_object_set_new(item, "step", json_string(incident->fault->step));
        json_object_set_new(item, "clock_error_ms", evidence_json_ms(incident->fault->error_ns));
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
    if (incident->time_ns >= 0)
        json_object_set_new(item, "time_ms", evidence_json_ms(incident->time_ns));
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
                     evidence_json_ms(longest->gap.end_ns - longest->gap.begin_ns), "resolution_ms",
                     evidence_json_ms(longest->gap.resolution_ns), "open", longest->gap.open,
                     "required", failover_requires(f, longest), "headline",
                     f->longest_connections != NULL);
}

static void describe_outage(struct failover *f)
{
    struct check_result *result = f->result;
    const struct outage *outage = &f->incidents.outage;
    const struct gap *gap = &f->longest->gap;
    const struct gap *headline =
        f->longest_connections == NULL ? gap : &f->longest_connections->gap;
    const char *cause = failover_endpoint_cause(f, f->failover != NULL ? f->failover : f->longest);

    result->value = evidence_json_ms(headline->end_ns - headline->begin_ns);
    result->resolution = evidence_json_ms(headline->resolution_ns);
    evidence_detail(result, "established_outage_ms",
                    evidence_json_ms(failover_length_ns(f->longest)));
    evidence_detail(result, "new_connections", connections_json(f));
    if (cause != NULL)
        evidence_detail(result, "endpoint_cause", json_string(cause));
    evidence_detail(result, "outage_ms", json_incref(result->value));
    evidence_detail(result, "outage_union_ms", evidence_json_ms(outage->union_ns));
    evidence_detail(result, "outage_open", json_boolean(headline->open));
    evidence_detail(result, "below_resolution",
                    json_boolean(f->below_resolution && f->longest_connections == NULL));
    evidence_detail(result, "resolution_ms", json_incref(result->resolution));
    evidence_detail(result, "probe_spacing_ms",
                    json_pack("{s:o, s:o, s:o, s:o, s:o}", "median",
                              evidence_json_ms(outage->spacing_ns), "edges",
                              evidence_json_ms(gap->edge_ns), "begin_edge",
                              evidence_json_ms(gap->begin_edge_ns), "end_edge",
                              evidence_json_ms(gap->end_edge_ns), "longest",
                              evidence_json_ms(gap->longest_ns)));
    evidence_detail(result, "missed_starts", json_integer((json_int_t) outage->missed));
    evidence_detail(result, "happened", json_boolean(f->failover != NULL));
    evidence_detail(result, "incidents", incidents_json(f));
}

void failover_describe(struct failover *f)
{
    struct check_result *result = f->result;

    if (f->longest == NULL)
        return;
    describe_outage(f);
    if (evidence_first_fault(&f->faults) != NULL) {
        f->brownout = brownout_measure(f->record, &f->incidents.outage, &f->faults);
        evidence_detail(result, "brownout", brownout_json(&f->brownout, f->arena));
    }
    const struct incident *incident = failover_timed(f) ? f->failover : f->longest;
    if (incident->fault == NULL)
        return;
    evidence_detail(result, "clock_error_ms", evidence_json_ms(incident->fault->error_ns));
    evidence_detail(result, "fault_interval_ms",
                    evidence_json_ms(incident->fault->f1_ns - incident->fault->f0_ns));
    evidence_detail(result, "clients", clients_json(f, incident));
    json_t *predicted = failover_predicted_json(f, incident);
    if (predicted != NULL)
        evidence_detail(result, "predicted", predicted);
    if (failover_timed(f)) {
        evidence_detail(result, "time_ms", evidence_json_ms(f->failover->time_ns));
        evidence_detail(result, "time_error_ms", evidence_json_ms(failover_error_ns(f->failover)));
        evidence_detail(result, "phases", failover_phases_json(f, f->failover));
    }
}
