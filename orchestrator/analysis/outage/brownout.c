/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/brownout.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/analysis/outage/workload.h"

enum {
    STEP_MS = 50, /* a window of 10 s is looked at in each step */
    WINDOW_STEPS = SERVICE_WINDOW_MS / STEP_MS,
    STEPS_A_DAY = 24 * 3600 * 1000 / STEP_MS,
    SLOWER = 2 /* times the baseline's p99 */
};
#define STEP_NS (STEP_MS * NS_PER_MS)

struct step {
    uint64_t acked, late; /* in all steps before it */
    bool still;           /* a gap touches it */
};

struct windows {
    int64_t from_ns, until_ns;
    size_t count;
    struct step *steps;            /* and one more, for what lies before the end */
    double least;                  /* acknowledged in a window that is normal */
    const struct periods *excused; /* stalls that are not held against the cluster, or NULL */
};

/* --- the service since ------------------------------------------------------------------------ */

static size_t step_at(const struct windows *windows, int64_t at_ns)
{
    return at_ns < windows->from_ns ? 0 : (size_t) ((at_ns - windows->from_ns) / STEP_NS);
}

/* An answer on a branch that was abandoned is no service. */
static void read_steps(const struct outage *outage, int64_t fault_ns, int64_t limit_ns,
                       struct windows *windows)
{
    size_t end = outage_ack_index(outage, windows->until_ns);

    windows->count = step_at(windows, windows->until_ns);
    windows->steps = arena_array(outage->arena, windows->count + 1, sizeof *windows->steps);
    for (size_t i = outage_ack_index(outage, windows->from_ns); i < end; i++) {
        const struct ack *ack = &outage->acks[i];
        size_t at = step_at(windows, ack->done_ns);
        if (!ack->workload || at >= windows->count || (!ack->serves && ack->done_ns >= fault_ns))
            continue;
        windows->steps[at + 1].acked++;
        windows->steps[at + 1].late +=
            (windows->excused != NULL ? outage_least_latency_ns(outage, ack)
                                      : ack->done_ns - ack->scheduled_ns) > limit_ns;
    }
    for (size_t i = 0; i < windows->count; i++) {
        windows->steps[i + 1].acked += windows->steps[i].acked;
        windows->steps[i + 1].late += windows->steps[i].late;
    }
}

static void mark_gaps(const struct outage *outage, struct windows *windows)
{
    for (size_t i = 0; i < outage->gap_count; i++) {
        const struct gap *gap = &outage->gaps[i];
        if (gap->end_ns - gap->begin_ns < STEP_NS || gap->end_ns < windows->from_ns)
            continue;
        size_t last = step_at(windows, gap->end_ns);
        for (size_t at = step_at(windows, gap->begin_ns); at <= last && at < windows->count; at++)
            windows->steps[at].still = true;
    }
}

static bool is_whole(const struct windows *windows, size_t at)
{
    return at + WINDOW_STEPS <= windows->count;
}

static double least_acked(const struct windows *windows, size_t at)
{
    int64_t from_ns = windows->from_ns + (int64_t) at * STEP_NS, length_ns = WINDOW_STEPS * STEP_NS;

    if (windows->excused == NULL)
        return windows->least;
    int64_t stalled_ns = periods_within_ns(windows->excused, from_ns, from_ns + length_ns);
    return windows->least * (double) (length_ns - stalled_ns) / (double) length_ns;
}

/*
 * The p99 is below the limit when at most one in a hundred is above it. A tenth of the goodput may
 * be missing, and that must not be the end of an outage.
 */
static bool is_normal(const struct windows *windows, size_t at)
{
    if (!is_whole(windows, at) || windows->steps[at].still)
        return false;
    const struct step *begin = &windows->steps[at];
    const struct step *end = begin + WINDOW_STEPS;
    uint64_t acked = end->acked - begin->acked;
    return (double) acked >= least_acked(windows, at) && (end->late - begin->late) * 100 <= acked;
}

struct normal_service brownout_limits(const struct record *record, double rate, int64_t p99_ns)
{
    const struct run_service_promise *promise = record->topology->promise.service;

    if (promise == NULL)
        return (struct normal_service){rate * SERVICE_GOODPUT_PERCENT / 100, SLOWER * p99_ns};
    return (struct normal_service){rate * promise->rate_percent / 100,
                                   promise->p99_ms.known ? promise->p99_ms.value * NS_PER_MS
                                                         : INT64_MAX};
}

static struct windows windows_of(const struct outage *outage, struct period period,
                                 int64_t fault_ns, struct normal_service limits,
                                 const struct periods *excused)
{
    struct windows windows = {.from_ns = period.from_ns,
                              .until_ns = period.until_ns,
                              .excused = excused,
                              .least = limits.rate * SERVICE_WINDOW_MS / 1000};

    read_steps(outage, fault_ns, limits.p99_ns, &windows);
    mark_gaps(outage, &windows);
    return windows;
}

struct periods brownout_normal(const struct outage *outage, struct period period,
                               struct normal_service limits, bool excused)
{
    const struct windows windows = windows_of(outage, period, period.from_ns, limits,
                                              excused ? &outage->workload_stalls : NULL);
    struct periods normal = {.arena = outage->arena};

    for (size_t i = 0; i < windows.count; i++)
        if (is_normal(&windows, i))
            periods_add(&normal, period.from_ns + (int64_t) i * STEP_NS,
                        period.from_ns + (int64_t) (i + WINDOW_STEPS) * STEP_NS);
    return normal;
}

/* --- the brownout ----------------------------------------------------------------------------- */

struct length {
    size_t steps, stretches;
};

static void add_step(struct length *length, bool goes_on)
{
    length->steps++;
    length->stretches += !goes_on;
}

/* Both ends of a stretch are known to a step, or to the time between two writes. */
static void set_length(struct brownout *brownout, const struct length *length)
{
    int64_t spacing_ns = (int64_t) (NS_PER_SECOND / brownout->rate);
    int64_t edge_ns = spacing_ns > STEP_NS ? spacing_ns : STEP_NS;
    size_t stretches = length->stretches == 0 ? 1 : length->stretches;

    brownout->ns = (int64_t) length->steps * STEP_NS;
    brownout->error_ns = (int64_t) stretches * 2 * edge_ns;
}

/*
 * `begin`: step of the first fault; `last`: of the last one; `undone`: of the last undo. A step
 * counts for certain when the load went on for a whole window after it.
 */
static void measure_steps(const struct windows *windows, size_t begin, size_t last, size_t undone,
                          struct brownout *brownout)
{
    struct length all = {0}, certain = {0}, closed = {0};
    size_t normal = 0, normal_end = 0; /* the last window that is normal */
    bool brown = false;

    for (size_t at = 0; at < windows->count; at++) {
        if (is_normal(windows, at)) {
            normal = at;
            normal_end = at + WINDOW_STEPS;
            closed = all;
        }
        bool goes_on = brown;
        brown = at >= begin && at >= normal_end && !windows->steps[at].still;
        if (brown)
            add_step(&all, goes_on);
        if (is_whole(windows, at))
            certain = all;
    }
    brownout->ended =
        normal >= last && normal_end > undone && normal_end + WINDOW_STEPS > windows->count;
    set_length(brownout, brownout->ended ? &closed : &certain);
}

/* Each step takes memory. A running worker writes a beat in each, so more mean a wrong timestamp.
 */
static bool has_impossible_length(const struct record *record, const struct outage *outage)
{
    return outage->count > 0 &&
           (outage->workload_until_ns - outage->acks[0].done_ns) / STEP_NS >
               (int64_t) record->ledger_counts.kinds[LEDGER_BEAT] + STEPS_A_DAY;
}

const char *brownout_obstacle(const struct record *record, const struct outage *outage,
                              const struct injections *faults)
{
    if (outage->unreadable != NULL)
        return outage->unreadable;
    if (outage->longest.open)
        return "writes did not resume";
    if (has_impossible_length(record, outage))
        return "the timestamps of the ledgers span more time than the load ran";
    for (size_t i = 0; i < faults->count; i++)
        if (!faults->items[i].placed)
            return "the time of a fault on the client's clock is unknown";
    return NULL;
}

/* What a normal window is compared with, and the times of the faults. */
struct terms {
    const struct record *record;
    int64_t from_ns, first_ns, last_ns, undone_ns;
    double rate;
    int64_t p99_ns;
    const struct periods *excused;
};

static struct terms terms_of(const struct injections *faults, const struct service *baseline)
{
    struct terms terms = {.from_ns = baseline->from_ns,
                          .first_ns = injections_first(faults)->f0_ns,
                          .rate = baseline->rate.value,
                          .p99_ns = (int64_t) baseline->p99_ns.value};

    EACH (fault, *faults) {
        int64_t end_ns = fault->holds && fault->undone_ns == 0 ? INT64_MAX : fault->undone_ns;
        terms.last_ns = fault->f0_ns > terms.last_ns ? fault->f0_ns : terms.last_ns;
        terms.undone_ns = fault->holds && end_ns > terms.undone_ns ? end_ns : terms.undone_ns;
    }
    return terms;
}

static struct brownout measure_by(const struct outage *outage, const struct terms *terms)
{
    struct brownout brownout = {.rate = terms->rate, .p99_ns = terms->p99_ns};
    const struct windows windows = windows_of(
        outage, (struct period){terms->from_ns, outage->workload_until_ns}, terms->first_ns,
        brownout_limits(terms->record, terms->rate, terms->p99_ns), terms->excused);

    measure_steps(&windows, step_at(&windows, terms->first_ns), step_at(&windows, terms->last_ns),
                  step_at(&windows, terms->undone_ns), &brownout);
    brownout.range =
        interval_of_time(brownout.ns - brownout.error_ns, brownout.ns + brownout.error_ns);
    return brownout;
}

/* At worst the cluster would have been slow in each stall, and fast in those of the baseline. */
static void widen_by_stalls(const struct outage *outage, struct terms terms,
                            const struct service *baseline, double asked, struct brownout *brownout)
{
    brownout->stalled_ns =
        periods_within_ns(&outage->workload_stalls, terms.from_ns, outage->workload_until_ns);
    if (brownout->stalled_ns == 0)
        return;
    terms.excused = NULL;
    terms.p99_ns = MIN(terms.p99_ns, baseline->least_p99_ns);
    terms.rate = baseline->stalled_ns > 0 ? asked : terms.rate;
    struct brownout worst = measure_by(outage, &terms);
    worst.range.high += (double) (brownout->stalled_ns - baseline->stalled_ns);
    brownout->ended = brownout->ended && worst.ended;
    brownout->range.high = interval_max(brownout->range, worst.range).high;
    brownout->error_ns = (int64_t) interval_error(brownout->range, (double) brownout->ns);
}

struct brownout brownout_measure(const struct record *record, const struct outage *outage,
                                 const struct injections *faults)
{
    const char *unknown = workload_rate(record) <= 0 ? "the workload has no fixed rate"
                                                     : brownout_obstacle(record, outage, faults);
    struct service baseline = {0};

    if (unknown == NULL)
        unknown = service_baseline(outage, injections_first(faults)->f0_ns, workload_rate(record),
                                   &baseline);
    if (unknown != NULL)
        return (struct brownout){.unknown = unknown};
    struct terms terms = terms_of(faults, &baseline);
    terms.record = record;
    terms.excused = &outage->workload_stalls;
    if (!values_has(record->scenario->checks, "failover-time.brownout-max")) /* keeps its meaning */
        terms.p99_ns = service_usual_p99_ns(outage, &baseline);
    struct brownout brownout = measure_by(outage, &terms);
    widen_by_stalls(outage, terms, &baseline, workload_rate(record), &brownout);
    int64_t last_ns = MAX(terms.last_ns, terms.undone_ns);
    if (outage->longest.end_ns > last_ns)
        last_ns = outage->longest.end_ns;
    if (outage->workload_until_ns > last_ns)
        brownout.load_ns = outage->workload_until_ns - last_ns;
    return brownout;
}

/* --- telling and judging ---------------------------------------------------------------------- */

static int64_t least_ns(const struct brownout *brownout)
{
    return (int64_t) brownout->range.low;
}

const char *brownout_text(const struct brownout *brownout, struct arena *arena)
{
    const char *least = "";

    if (brownout->unknown != NULL)
        return arena_printf(arena, "not measured: %s", brownout->unknown);
    if (brownout->ended)
        return arena_printf(arena, "%.3f s \u00b1 %.3f s", in_ms(brownout->ns) / 1000,
                            in_ms(brownout->error_ns) / 1000);
    if (least_ns(brownout) > 0)
        least = arena_printf(arena, "at least %.3f s; ", in_ms(least_ns(brownout)) / 1000);
    return arena_printf(arena, "%s%s", least,
                        brownout->load_ns < SERVICE_WINDOW_MS * NS_PER_MS
                            ? "the run ended too soon to confirm normal service"
                            : "the service was not normal again when the run ended");
}

json_t *brownout_json(const struct brownout *brownout, struct arena *arena)
{
    bool known = brownout->unknown == NULL;
    bool least = known && !brownout->ended && least_ns(brownout) > 0;

    return json_pack("{s:b, s:o, s:o, s:o, s:o, s:o, s:s}", "ended", brownout->ended, "ms",
                     brownout->ended ? ms_json(brownout->ns) : json_null(), "at_least_ms",
                     least ? ms_json(least_ns(brownout)) : json_null(), "resolution_ms",
                     known ? ms_json(brownout->error_ns) : json_null(), "baseline_rate",
                     known ? json_real(brownout->rate) : json_null(), "baseline_p99_ms",
                     known ? ms_json(brownout->p99_ns) : json_null(), "text",
                     brownout_text(brownout, arena));
}

void brownout_judge(const struct brownout *brownout, int64_t max_ns, struct reasons *wrong,
                    struct reasons *doubtful)
{
    const char *text = brownout_text(brownout, wrong->arena);
    const char *busy = reasons_busy_host(wrong->arena, brownout->stalled_ns);
    enum limit_outcome outcome = interval_at_most(brownout->range, (double) max_ns);

    if (outcome == LIMIT_EXCEEDED)
        reasons_add(wrong, "the brownout exceeds its limit (%s)", text);
    else if (!brownout->ended)
        reasons_add(doubtful, "brownout: %s%s", text, busy);
    else if (outcome == LIMIT_UNDECIDED)
        reasons_add(doubtful, "the brownout (%s) is too close to its limit to decide%s",
                    reasons_between(wrong->arena, brownout->range), busy);
}
