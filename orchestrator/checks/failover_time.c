/* SPDX-License-Identifier: MIT */
/*
 * How long writes stood still, and how long a failover took, with the error of both.
 *
 * All instants are on the client node's clock. A verdict against a bound takes the error into
 * account: a value whose error reaches across the bound decides nothing.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/checks/failover.h"

/* --- what is asked ---------------------------------------------------------------------------- */

/* "30s", or ms; 0 when the topology promises nothing. */
static int64_t promised_ms(const struct record *record)
{
    const json_t *topology = json_object_get(record->start->head.source.json, "topology");
    const json_t *promise = json_object_get(topology, "promise");
    const char *text = json_text(promise, "failover", NULL);
    int64_t ms = 0;

    if (text != NULL)
        return units_duration(text, &ms, NULL) == STATUS_OK ? ms : 0;
    return json_number(promise, "failover_ms", json_number(promise, "failover", 0));
}

/*
 * Runs recorded without the event `limits` are older than the parameter `new-connections`, and
 * could not say that a fault uses up the connection slots on purpose.
 */
static bool exhausted_on_purpose(const struct failover *f, const struct gap *gap)
{
    const struct injected *fault = incidents_fault_of(f->record, &f->faults, gap);

    return record_last(f->record, "limits") == NULL && fault != NULL &&
           (strcmp(fault->fault, "postgres.connections") == 0 ||
            strcmp(fault->fault, "postgres.connect-storm") == 0);
}

bool failover_requires(const struct failover *f, const struct connection_gap *item)
{
    return f->connections_required && !exhausted_on_purpose(f, &item->gap);
}

/* --- measuring -------------------------------------------------------------------------------- */

int64_t failover_length_ns(const struct incident *incident)
{
    return incident->gap.end_ns - incident->gap.begin_ns;
}

int64_t failover_error_ns(const struct incident *incident)
{
    int64_t clock_ns = incident->fault == NULL ? 0 : incident->fault->error_ns;

    return incident->gap.resolution_ns + clock_ns;
}

/* A fault that is held until the failover covers all of it, and so cannot excuse any of it. */
static bool ended_its_fault(const struct failover *f, const struct incident *incident)
{
    return incident->failover && incident->fault != NULL &&
           (step_named(f->record, incident->fault->step) != NULL &&
            step_named(f->record, incident->fault->step)->until_failover);
}

int64_t failover_judged_ns(const struct failover *f, const struct incident *incident)
{
    int64_t length_ns = failover_length_ns(incident);

    if (stalls_touch(&f->stalls, &incident->gap) && !ended_its_fault(f, incident))
        return stalls_outside_ns(&f->stalls, &incident->gap);
    return incident->time_ns > length_ns ? incident->time_ns : length_ns;
}

static void measure_connections(struct failover *f, int64_t floor_ns)
{
    const struct injected *first = injections_first(&f->faults);
    int64_t longest_ns = failover_length_ns(f->longest);

    f->connections = new_connections_find(f->record, &f->incidents.outage,
                                          first == NULL ? INT64_MIN : first->f0_ns, floor_ns);
    if (!f->connections.probed)
        check_unjudged(f->result, "new connections: no probe opened any");
    for (size_t i = 0; i < f->connections.count; i++) {
        const struct connection_gap *item = &f->connections.items[i];
        if (item->gap.end_ns - item->gap.begin_ns <= longest_ns || !failover_requires(f, item))
            continue;
        longest_ns = item->gap.end_ns - item->gap.begin_ns;
        f->longest_connections = item;
    }
}

static void measure(struct failover *f)
{
    struct incidents *incidents = &f->incidents;
    int64_t floor_ns = f->blind_ns < f->continue_max_ns ? f->blind_ns : f->continue_max_ns;

    if (f->max_ns != 0 && f->max_ns < floor_ns)
        floor_ns = f->max_ns;
    incidents_find(incidents, f->record, &f->faults, &f->history, floor_ns, f->arena);
    workload_read(&f->workload, &incidents->outage);
    f->longest = incidents->longest;
    if (f->longest == NULL)
        return;
    measure_connections(f, floor_ns);
    f->below_resolution =
        !f->longest->gap.open && failover_length_ns(f->longest) <= 3 * incidents->outage.spacing_ns;
    for (size_t i = 0; i < incidents->count; i++) {
        const struct incident *item = &incidents->items[i];
        if (item->failover && (f->failover == NULL || item->time_ns > f->failover->time_ns))
            f->failover = item;
    }
}

bool failover_timed(const struct failover *f)
{
    return f->failover != NULL && f->failover->time_ns >= 0;
}

/* --- judging ---------------------------------------------------------------------------------- */

/* The load must go on after every fault, or nobody saw what that one did. */
static bool workload_stopped(const struct failover *f)
{
    for (size_t i = 0; i < f->faults.count; i++)
        if (f->faults.items[i].placed &&
            f->incidents.outage.work_until_ns < f->faults.items[i].f0_ns)
            return true;
    return false;
}

static void judge_all(struct failover *f)
{
    if (f->longest == NULL) {
        failover_judge_no_writes(f);
        return;
    }
    if (f->faults.count > 0 && injections_first(&f->faults) == NULL) {
        reasons_add(&f->doubtful, "no fault could be placed on the client's clock");
        return;
    }
    if (failover_unplaced_faults(f) > 0)
        reasons_add(&f->doubtful, "%zu of %zu faults could not be placed on the client's clock",
                    failover_unplaced_faults(f), f->faults.count);
    failover_judge_expected(f);
    if (workload_stopped(f)) {
        reasons_add(&f->doubtful, "no work was scheduled after the fault");
        return;
    }
    failover_judge_evidence(f);
    if (f->doubtful.count > 0) /* what was not seen cannot be held against the cluster */
        return;
    failover_judge_limits(f);
}

/* --- the sentence ----------------------------------------------------------------------------- */

static const char *failover_text(const struct failover *f)
{
    const struct incident *failover = f->failover;
    size_t count = 0;

    for (size_t i = 0; i < f->incidents.count; i++)
        count += f->incidents.items[i].time_ns >= 0;
    if (!failover_timed(f))
        return "";
    return arena_printf(f->arena, ", %sfailover %.3f s \u00b1 %.3f s (timeline %u to %u)",
                        count > 1 ? arena_printf(f->arena, "slowest of %zu ", count) : "",
                        in_ms(failover->time_ns) / 1000, in_ms(failover_error_ns(failover)) / 1000,
                        failover->gap.from, failover->gap.to);
}

static const char *restart_text(const struct failover *f)
{
    for (size_t i = 0; i < f->incidents.count; i++) {
        const struct incident *item = &f->incidents.items[i];
        if (item->restart)
            return arena_printf(f->arena, ", %s restarted in place (timeline %u to %u)",
                                item->primary, item->gap.from, item->gap.to);
    }
    return "";
}

static const char *sentence(const struct failover *f)
{
    char bound[32];
    const char *text;

    if (f->longest == NULL)
        return "nothing to measure";
    double gap_ms = in_ms(failover_length_ns(f->longest));
    if (f->below_resolution)
        text =
            arena_printf(f->arena,
                         "no outage: the longest gap, %.1f ms, is below the resolution (3 x %.1f "
                         "ms)",
                         gap_ms, in_ms(f->incidents.outage.spacing_ns));
    else
        text = arena_printf(f->arena, "write outage %s%.3f s \u00b1 %.3f s",
                            f->longest->gap.open ? "at least " : "", gap_ms / 1000,
                            in_ms(f->longest->gap.resolution_ns) / 1000);
    if (f->longest_connections != NULL) {
        const struct gap *gap = &f->longest_connections->gap;
        text = arena_printf(f->arena,
                            "write outage %s%.3f s \u00b1 %.3f s for new connections, %.3f s for "
                            "established sessions",
                            gap->open ? "at least " : "", in_ms(gap->end_ns - gap->begin_ns) / 1000,
                            in_ms(gap->resolution_ns) / 1000, gap_ms / 1000);
    }
    text = arena_printf(f->arena, "%s%s%s", text, failover_text(f), restart_text(f));
    if (f->max_ns > 0)
        text = arena_printf(f->arena, "%s, bound %s", text,
                            units_duration_text(f->max_ns / NS_PER_MS, bound, sizeof bound));
    if (f->brownout_max_ns > 0 && f->brownout.ended)
        text = arena_printf(
            f->arena, "%s, brownout %s, bound %s", text, brownout_text(&f->brownout, f->arena),
            units_duration_text(f->brownout_max_ns / NS_PER_MS, bound, sizeof bound));
    return text;
}

static void conclude(struct failover *f)
{
    for (size_t i = 0; i < f->unproven.count && i < REASONS_KEPT; i++)
        reasons_add(&f->doubtful, "%s", f->unproven.texts[i]);
    if (f->wrong.count > 0)
        check_conclude(f->result, VERDICT_FAIL, "%s; %s", reasons_text(&f->wrong), sentence(f));
    else if (f->doubtful.count > 0)
        check_conclude(f->result, VERDICT_INCONCLUSIVE, "%s; %s", reasons_text(&f->doubtful),
                       sentence(f));
    else
        check_conclude(f->result, VERDICT_PASS, "%s", sentence(f));
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct failover *f = arena_alloc(arena, sizeof *f);

    (void) err;
    f->record = record;
    f->arena = arena;
    f->result = ret_result;
    f->wrong.arena = arena;
    f->doubtful.arena = arena;
    f->unproven.arena = arena;
    f->max_ns = json_number(params, "max", promised_ms(record)) * NS_PER_MS;
    f->continue_max_ns = json_number(params, "continue-max", 1000) * NS_PER_MS;
    f->blind_ns = json_number(params, "blind-after", 300) * NS_PER_MS;
    f->brownout_max_ns = json_number(params, "brownout-max", 0) * NS_PER_MS;
    f->connections_required = strcmp(json_text(params, "new-connections", ""), "reported") != 0;
    f->faults = injections_find(record, arena);
    f->history = history_find(record);
    f->stalls = stalls_find(record, &f->faults, arena);
    measure(f);
    ret_result->unit = "ms";
    ret_result->evidence = "ledger/";
    if (f->max_ns > 0)
        ret_result->bound = json_integer(f->max_ns / NS_PER_MS);
    else
        check_unjudged(ret_result, "the length of the outage: no bound was promised");
    failover_describe(f);
    judge_all(f);
    conclude(f);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "max",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_C(86400000),
     .help = "longest write outage and failover; the topology's promise when absent"},
    {.name = "continue-max",
     .type = PARAM_DURATION,
     .fallback = "1s",
     .minimum = 1,
     .maximum = INT64_C(3600000),
     .help = "longest gap where a step expects writes to continue"},
    {.name = "new-connections",
     .type = PARAM_CHOICE,
     .choices = "required|reported",
     .fallback = "required",
     .help = "whether a time without new connections is an outage, or is only reported"},
    {.name = "brownout-max",
     .type = PARAM_DURATION,
     .minimum = 1,
     .maximum = INT64_C(86400000),
     .help = "longest brownout: writes are answered, but fewer or later than before the fault"},
    {.name = "blind-after",
     .type = PARAM_DURATION,
     .fallback = "300ms",
     .minimum = 1,
     .maximum = 60000,
     .help = "longest silence of the probes that still counts as looking (a beat is 50 ms)"},
    {.name = NULL},
};

const struct check check_failover_time = {
    .name = "failover-time",
    .summary = "writes are back within the bound, and a failover happens when it should",
    .negative_control = "tests/calibration/test_calibration_writes.c: failover never comes",
    .params = params,
    .judges_expectations = true,
    .judge = judge,
};
