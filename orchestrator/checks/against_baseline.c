/* SPDX-License-Identifier: MIT */
#include "orchestrator/checks/against_baseline.h"

#include "lib/base/clock.h"

enum {
    SHORTEST_MS = 1000, /* of a time that is measured */
    SETTLED_MS = 10000  /* of the end of the load, at most */
};

struct comparing {
    const struct baseline_measure *measure;
    const struct record *record;
    struct arena *arena;
    const struct outage *outage;
    const struct injections *faults;
    struct service baseline;
    double after_bound, during_bound; /* percent; during 0: none */
    struct estimate after, during;    /* percent of the baseline; during: of the worst fault */
    const char *after_text;           /* the value itself; NULL: not measured */
    const char *during_fault;         /* NULL: no fault held so long */
    json_t *during_json;
    struct reasons bad, doubtful;
    struct reasons kept; /* promises */
};

/* --- measuring -------------------------------------------------------------------------------- */

static bool is_measured(const struct comparing *all, const struct service *service)
{
    return service->to_ns - service->from_ns - service->stalled_ns >= SHORTEST_MS * NS_PER_MS &&
           service->count >= all->measure->least_writes;
}

/* Percent; what is next to nothing does not make it endless. */
static double part_of(double now, double before)
{
    return 100 * now / (before > 1 ? before : 1);
}

static struct estimate percent_of(const struct comparing *all, const struct service *service)
{
    struct estimate now = all->measure->of(service), before = all->measure->of(&all->baseline);

    return (struct estimate){.value = part_of(now.value, before.value),
                             .low = part_of(now.low, before.high),
                             .high = part_of(now.high, before.low)};
}

static const char *value_text(const struct comparing *all, const struct service *service)
{
    const struct baseline_measure *measure = all->measure;

    return arena_printf(all->arena, "%s%.*f %s", measure->name, measure->digits,
                        measure->of(service).value / measure->scale, measure->unit);
}

static bool is_worse(const struct comparing *all, double left, double right)
{
    return all->measure->more_is_worse ? left > right : left < right;
}

/* --- bounds ----------------------------------------------------------------------------------- */

static double error_of(const struct estimate *percent)
{
    return interval_error((struct interval){percent->low, percent->high}, percent->value);
}

static void hold_against(struct comparing *all, const struct service *service, double bound,
                         const char *when)
{
    struct estimate percent = percent_of(all, service);
    struct interval range = {percent.low, percent.high};
    enum limit_outcome outcome = all->measure->more_is_worse ? interval_at_most(range, bound)
                                                             : interval_at_least(range, bound);

    if (outcome == LIMIT_EXCEEDED)
        reasons_add(&all->bad, "%.0f %% ± %.0f %% of the baseline %s, limit %.0f %%", percent.value,
                    error_of(&percent), when, bound);
    else if (outcome == LIMIT_UNDECIDED)
        reasons_add(&all->doubtful,
                    "between %.0f %% and %.0f %% of the baseline %s, limit %.0f %%%s", range.low,
                    range.high, when, bound,
                    reasons_busy_host(all->arena, service->stalled_ns + all->baseline.stalled_ns));
}

/* --- the end ---------------------------------------------------------------------------------- */

/* The time of the last event of a kind if it lies between the two times, else `otherwise_ns`. */
static int64_t event_between(const struct record *record, enum event_kind kind, int64_t from_ns,
                             int64_t to_ns, int64_t otherwise_ns)
{
    if (record->last[kind] == NULL)
        return otherwise_ns;
    struct opt_int at = record_time(record, record->last[kind]);
    return at.known && at.value > from_ns && at.value < to_ns ? at.value : otherwise_ns;
}

/* It ends before Ordeal's own final queries, which would be the slowest 1% of a short time. */
static void judge_end(struct comparing *all)
{
    int64_t until_ns = all->outage->workload_until_ns;
    int64_t to_ns = event_between(all->record, EVENT_calm_end, INT64_MIN, until_ns, until_ns);
    int64_t earliest_ns = to_ns - SETTLED_MS * NS_PER_MS;
    int64_t from_ns = event_between(all->record, EVENT_recovered, earliest_ns, to_ns, earliest_ns);

    for (size_t i = 0; i < all->faults->count; i++) {
        const struct injected *fault = &all->faults->items[i];
        int64_t over_ns = fault->undone_ns != 0 ? fault->undone_ns : fault->f1_ns;
        if (fault->placed && over_ns > from_ns)
            from_ns = over_ns;
    }
    struct service service = service_measure(all->outage, from_ns, to_ns);
    if (!is_measured(all, &service)) {
        reasons_add(&all->doubtful, "too few writes to measure: %zu in the last %.1f s of the load",
                    service.count, in_ms(to_ns - from_ns) / 1000);
        return;
    }
    all->after = percent_of(all, &service);
    all->after_text = value_text(all, &service);
    hold_against(all, &service, all->after_bound, "at the end");
}

/* --- while faults hold ------------------------------------------------------------------------ */

static void judge_fault(struct comparing *all, const struct injected *fault)
{
    int64_t to_ns = fault->held_ns; /* an undo that cleans up for long would thin it out */

    if (!fault->placed || !fault->holds)
        return;
    if (to_ns == 0) {
        if (all->during_bound > 0)
            reasons_add(&all->doubtful, "the end of step %s was not recorded", fault->step);
        return;
    }
    struct service service = service_measure(all->outage, fault->f1_ns, to_ns);
    if (!is_measured(all, &service)) {
        if (all->during_bound > 0)
            reasons_add(&all->doubtful, "too few writes to measure: %zu in the %.1f s of step %s",
                        service.count, in_ms(to_ns - fault->f1_ns) / 1000, fault->step);
        return;
    }
    struct estimate percent = percent_of(all, &service);
    const char *text = value_text(all, &service);
    json_array_append_new(all->during_json,
                          json_pack("{s:s, s:s, s:s, s:f, s:f, s:s}", "step", fault->step, "fault",
                                    fault->fault, "node", fault->node, "percent", percent.value,
                                    "error_percent", error_of(&percent), "text", text));
    if (all->during_bound > 0)
        hold_against(all, &service, all->during_bound,
                     arena_printf(all->arena, "in step %s", fault->step));
    if (all->during_fault != NULL && !is_worse(all, percent.value, all->during.value))
        return;
    all->during = percent;
    all->during_fault = arena_printf(all->arena, "%s in step %s", text, fault->step);
}

static void judge_faults(struct comparing *all)
{
    for (size_t i = 0; i < all->faults->count; i++) {
        if (!all->faults->items[i].placed)
            reasons_add(&all->doubtful, "step %s has no known time on the client's clock",
                        all->faults->items[i].step);
        judge_fault(all, &all->faults->items[i]);
    }
    if (all->during_bound > 0 && all->faults->count > 0 && all->during_fault == NULL &&
        all->doubtful.count == 0)
        reasons_add(&all->doubtful, "`during` is set, but the run has only one-shot faults");
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Until the first fault; in a run without one, until its baseline was over. */
static const char *measure_baseline(struct comparing *all)
{
    const struct injected *first = injections_first(all->faults);
    const struct event_baseline *baseline = RECORD_LAST(all->record, baseline);
    int64_t to_ns;

    if (all->record->faults_unknown)
        return "the journal does not show which faults were injected";
    if (all->outage->unreadable != NULL)
        return all->outage->unreadable;
    if (all->outage->branches_unknown)
        return "the timeline history of the final primary was not recorded";
    if (first != NULL)
        to_ns = first->f0_ns;
    else if (baseline != NULL)
        to_ns = baseline->to;
    else
        return "the run has no baseline";
    /* as it was, also when that was less than was asked for */
    return service_baseline(all->outage, to_ns, 0, &all->baseline);
}

static void conclude(const struct comparing *all, struct check_result *result)
{
    const char *during =
        all->during_fault == NULL
            ? ""
            : arena_printf(all->arena, "; %s, %.0f %%", all->during_fault, all->during.value);

    if (all->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&all->bad));
    else if (all->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&all->doubtful));
    else if (all->kept.count > 0)
        check_conclude(result, VERDICT_PASS, "%s", reasons_text(&all->kept));
    else
        check_conclude(result, VERDICT_PASS, "%s at the end, %s in the baseline%s", all->after_text,
                       value_text(all, &all->baseline), during);
}

static void put_numbers(const struct comparing *all, struct check_result *result)
{
    result->unit = "% of the baseline";
    result->bound = json_real(all->after_bound);
    if (all->after_text != NULL) {
        result->value = json_real(all->after.value);
        result->resolution = json_real(error_of(&all->after));
        check_detail(result, "after", json_string(all->after_text));
        check_detail(result, "baseline", json_string(value_text(all, &all->baseline)));
    }
    check_detail(result, "during", json_incref(all->during_json));
}

/* Returns whether anything is promised for this run. */
static bool judge_promise(struct comparing *all, struct analysis *analysis,
                          struct check_result *result)
{
    struct promise_findings findings = {&all->bad, &all->doubtful, {.arena = all->arena}, result};
    size_t before = all->bad.count + all->doubtful.count;

    all->measure->promised(analysis, &findings);
    all->kept = findings.kept;
    result->always_counts = all->bad.count + all->doubtful.count + all->kept.count > before;
    return result->always_counts;
}

static void judge_baseline(struct comparing *all, struct check_result *result)
{
    const char *unknown = measure_baseline(all);

    RECORD_EACH (all->record, load_reduced, reduced)
        if (reduced->yielded)
            unknown = "Ordeal reduced its load to leave room in the pool";
    if (unknown != NULL) {
        reasons_add(&all->doubtful, "%s", unknown);
    } else {
        judge_end(all);
        judge_faults(all);
    }
    put_numbers(all, result);
}

void against_baseline(const struct baseline_measure *measure, struct analysis *analysis,
                      struct values params, struct check_result *result)
{
    struct arena *arena = analysis->arena;
    struct opt_real during = values_real(params, "during");
    struct comparing all = {.measure = measure,
                            .record = analysis->record,
                            .arena = arena,
                            .outage = outage_of(analysis),
                            .faults = &analysis->faults,
                            .after_bound = values_real(params, "after").value,
                            .during_bound = during.known ? during.value : 0,
                            .during_json = json_array(),
                            .bad.arena = arena,
                            .doubtful.arena = arena};

    result->evidence = "ledger/";
    if (values_has(analysis->record->scenario->checks, measure->check)) {
        judge_baseline(&all, result);
        judge_promise(&all, analysis, result);
    } else if (!judge_promise(&all, analysis, result)) {
        judge_baseline(&all, result);
    }
    conclude(&all, result);
    json_decref(all.during_json);
}
