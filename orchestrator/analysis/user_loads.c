/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/user_loads.h"

#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/list.h"
#include "orchestrator/analysis/series.h"

enum counter { TRANSACTIONS, ERRORS, ABORTS, TIMED, LATENCY_SUM };

/* --- counters over time ----------------------------------------------------------------------- */

/* Before its first report a counter has not begun to count. */
static double counter_of(const struct event_user_load_status *status, enum counter counter)
{
    const struct opt_int counts[] = {[TRANSACTIONS] = status->transactions,
                                     [ERRORS] = status->errors,
                                     [ABORTS] = status->aborts};

    if (counter == TIMED || counter == LATENCY_SUM)
        return counter == TIMED ? status->timed : status->latency_sum_ms;
    return counts[counter].known ? (double) counts[counter].value : 0;
}

/* What a status adds is spread evenly over the time since the previous one. */
static double counter_at(const struct user_load *load, enum counter counter, int64_t at_ns)
{
    size_t index = series_lower_bound(load->points, load->count, sizeof *load->points, at_ns);
    const struct user_load_point *next = &load->points[index];

    if (index == 0)
        return 0;
    const struct user_load_point *previous = next - 1;
    double before = index == 1 ? 0 : counter_of(previous->status, counter);
    return before + (counter_of(next->status, counter) - before) *
                        (double) (at_ns - previous->at_ns) /
                        (double) (next->at_ns - previous->at_ns);
}

struct span {
    int64_t from_ns, to_ns;
};

/* The part of a span for which there are counters; false if there is none. */
static bool clip(const struct user_load *load, struct span *span)
{
    if (load->count < 2)
        return false;
    if (span->from_ns < load->points[0].at_ns)
        span->from_ns = load->points[0].at_ns;
    if (span->to_ns > load->points[load->count - 1].at_ns)
        span->to_ns = load->points[load->count - 1].at_ns;
    return span->from_ns < span->to_ns;
}

static double growth(const struct user_load *load, enum counter counter, struct span span)
{
    return counter_at(load, counter, span.to_ns) - counter_at(load, counter, span.from_ns);
}

static struct opt_real rate_in(const struct user_load *load, enum counter counter, struct span span)
{
    if (!clip(load, &span))
        return (struct opt_real){0};
    return (struct opt_real){
        growth(load, counter, span) * NS_PER_SECOND / (double) (span.to_ns - span.from_ns), true};
}

struct opt_int user_load_brownout_ns(const struct user_load *load, int64_t from_ns)
{
    double normal = 0.9 * load->phases[0].rate.value;
    int64_t window_ns = 10 * NS_PER_SECOND;

    for (int64_t ns = from_ns; normal > 0 && ns + window_ns <= load->points[load->count - 1].at_ns;
         ns += NS_PER_SECOND)
        if (rate_in(load, TRANSACTIONS, (struct span){ns, ns + window_ns}).value >= normal)
            return (struct opt_int){ns - from_ns, true};
    return (struct opt_int){0};
}

static struct time_series *add_series(const struct user_load *load, const char *figure,
                                      const char *unit, struct time_grid *grid)
{
    return time_grid_append(grid, arena_printf(grid->arena, "load.%s.%s", load->name, figure),
                            load->start->node, unit);
}

/* A counter's rate, or for LATENCY_SUM the mean latency; NAN when it is unknown. */
static double value_in(const struct user_load *load, enum counter counter, struct span span)
{
    if (!clip(load, &span))
        return (double) NAN;
    if (counter != LATENCY_SUM)
        return rate_in(load, counter, span).value;
    double timed = growth(load, TIMED, span);
    return timed > 0 ? growth(load, LATENCY_SUM, span) / timed : (double) NAN;
}

static void add_values(const struct user_load *load, enum counter counter, const char *figure,
                       struct time_grid *grid)
{
    struct time_series *series =
        add_series(load, figure, counter == LATENCY_SUM ? "ms" : "1/s", grid);
    int64_t slice_ns = time_slice_ns(grid->step_ns), at_ns = grid->from_ns;

    for (size_t i = 0; i < grid->count; i++) {
        struct span span = {at_ns, at_ns + grid->step_ns};

        series->values[i] = value_in(load, counter, span);
        for (; at_ns < span.to_ns; at_ns += slice_ns)
            time_series_widen(series, i,
                              value_in(load, counter, (struct span){at_ns, at_ns + slice_ns}));
    }
}

void user_load_series(const struct user_loads *loads, struct time_grid *grid)
{
    EACH (load, *loads) {
        if (load->transactions.known)
            add_values(load, TRANSACTIONS, "transactions", grid);
        if (load->errors.known)
            add_values(load, ERRORS, "errors", grid);
        if (load->aborts.known)
            add_values(load, ABORTS, "aborts", grid);
        if (load->latency_ms.known)
            add_values(load, LATENCY_SUM, "latency", grid);
    }
}

/* --- from the journal ------------------------------------------------------------------------- */

static void add_point(const struct record *record, const struct event_user_load_status *status,
                      struct user_load *load)
{
    int64_t at_ns = 0, error_ns = 0;

    if (status->at_ns > 0 &&
        record_client_ns(record, status->node, status->at_ns, &at_ns, &error_ns, NULL) ==
            STATUS_OK &&
        (load->count == 0 || at_ns > load->points[load->count - 1].at_ns))
        load->points[load->count++] = (struct user_load_point){at_ns, status};
}

/* On the orchestrator's clock. */
static int64_t phase_time(const struct record *record, enum run_phase phase)
{
    RECORD_EACH (record, phase, event)
        if (event->phase == phase)
            return event->head.t;
    return INT64_MAX;
}

static void take_totals(const struct event_user_load_status *last, struct user_load *load)
{
    load->transactions = last->transactions;
    load->errors = last->errors;
    load->aborts = last->aborts;
    load->restarts = (struct opt_int){last->starts > 0 ? last->starts - 1 : 0, true};
    load->failed_exits = (struct opt_int){last->failed_exits, true};
    load->last_error = last->last_error;
    load->idle = last->transactions.known && last->transactions.value == 0 &&
                 (!load->start->rare || last->failed_exits > 0 || last->last_error != NULL);
    if (last->timed > 0)
        load->latency_ms = (struct opt_real){last->latency_sum_ms / last->timed, true};
}

static void take_statuses(const struct record *record, struct arena *arena, struct user_load *load)
{
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    int64_t method_t = phase_time(record, PHASE_METHOD), worked_t = 0;
    size_t most = 0;

    RECORD_EACH (record, user_load_status, status)
        most += strcmp(status->load, load->name) == 0;
    load->points = arena_array(arena, most, sizeof *load->points);
    RECORD_EACH (record, user_load_status, status) {
        if (strcmp(status->load, load->name) != 0)
            continue;
        if (status->transactions.known && status->transactions.value > load->transactions.value)
            worked_t = status->head.t;
        if (status->head.t < method_t &&
            (status->failed_exits > 0 || counter_of(status, ABORTS) > 0))
            load->early_error = status->last_error;
        add_point(record, status, load);
        take_totals(status, load);
    }
    load->stayed_down = !load->start->rare && worked_t != 0 && recovered != NULL &&
                        worked_t < recovered->head.t && RECORD_LAST(record, calm_end) != NULL &&
                        RECORD_LAST(record, user_loads_back) == NULL;
}

/* From the start of a phase to that of the next one; empty if the run did not reach it. */
static struct span phase_span(const struct record *record, enum run_phase phase)
{
    RECORD_EACH (record, phase, event) {
        const struct event *next = event->head.next_of_kind;
        struct opt_int from = record_time(record, &event->head);

        if (event->phase == phase && from.known)
            return (struct span){from.value,
                                 next == NULL ? INT64_MAX : record_time(record, next).value};
    }
    return (struct span){0};
}

static void find_rates(const struct record *record, struct user_load *load)
{
    static const enum run_phase phases[USER_LOAD_PHASES] = {PHASE_BASELINE, PHASE_METHOD,
                                                            PHASE_RECOVERY};
    struct span all = {INT64_MIN, INT64_MAX};

    if (clip(load, &all))
        load->duration_ms = (struct opt_real){(double) (all.to_ns - all.from_ns) / NS_PER_MS, true};
    if (load->transactions.known)
        load->rate = rate_in(load, TRANSACTIONS, all);
    for (size_t i = 0; i < USER_LOAD_PHASES; i++) {
        load->phases[i].name = run_phase_words[phases[i]];
        if (load->transactions.known)
            load->phases[i].rate = rate_in(load, TRANSACTIONS, phase_span(record, phases[i]));
    }
}

static const char *problem_of(const struct record *record, const struct user_load *load)
{
    RECORD_EACH (record, user_load_end, end)
        if (strcmp(end->load, load->name) == 0)
            return end->problem != NULL || load->restarts.known ? end->problem
                                                                : "its program was never started";
    return "its end was not recorded";
}

struct user_loads user_loads_of(const struct record *record, struct arena *arena)
{
    struct user_loads loads = {0};

    RECORD_EACH (record, user_load_start, start) {
        struct user_load *load = LIST_ADD(arena, loads, .name = start->load, .start = start);
        take_statuses(record, arena, load);
        find_rates(record, load);
        load->problem = problem_of(record, load);
    }
    return loads;
}
