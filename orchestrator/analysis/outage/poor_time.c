/* SPDX-License-Identifier: MIT */
/* The workload's acknowledgements are counted in steps, and a second is examined at each step. */
#include "orchestrator/analysis/outage/poor_time.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { STEP_MS = 50, SECOND = 1000 / STEP_MS, WINDOW = SERVICE_WINDOW_MS / STEP_MS };
enum { EDGE = 2 };           /* steps */
enum { BRIEF = SECOND + 5 }; /* a slow second, and the work that it has queued */

static constexpr int64_t STEP_NS = STEP_MS * NS_PER_MS;

struct counts {
    double acked, late, stalled_s;
};

struct steps {
    int64_t from_ns;
    size_t count;
    struct counts *before; /* for each step and for the end: the sums of all earlier steps */
    struct service_limits limits;
};

/* An answer on a branch that was abandoned is no service. `stalls` are excused, unless NULL. */
static void read_steps(const struct outage *outage, const struct periods *stalls,
                       struct arena *arena, struct steps *steps)
{
    const struct injected *first = injections_first(outage->faults);
    size_t end = outage_ack_index(outage, steps->from_ns + (int64_t) steps->count * STEP_NS);

    steps->before = arena_array(arena, steps->count + 1, sizeof *steps->before);
    for (size_t i = outage_ack_index(outage, steps->from_ns); i < end; i++) {
        const struct ack *ack = &outage->acks[i];
        struct counts *step = &steps->before[(ack->done_ns - steps->from_ns) / STEP_NS + 1];

        if (!ack->workload || (!ack->serves && first != NULL && ack->done_ns >= first->f0_ns))
            continue;
        step->acked++;
        step->late += (stalls != NULL ? outage_least_latency_ns(outage, ack)
                                      : ack->done_ns - ack->scheduled_ns) > steps->limits.p99_ns;
    }
    for (size_t i = 0; i < steps->count; i++) {
        int64_t at_ns = steps->from_ns + (int64_t) i * STEP_NS;
        int64_t stalled_ns = stalls != NULL ? periods_within_ns(stalls, at_ns, at_ns + STEP_NS) : 0;

        steps->before[i + 1].acked += steps->before[i].acked;
        steps->before[i + 1].late += steps->before[i].late;
        steps->before[i + 1].stalled_s =
            steps->before[i].stalled_s + (double) stalled_ns / NS_PER_SECOND;
    }
}

/* What was done between two marks is spread evenly. */
static void spread_marks(const struct service_mark *marks, size_t count, struct arena *arena,
                         struct steps *steps)
{
    size_t next = 0;

    steps->before = arena_array(arena, steps->count + 1, sizeof *steps->before);
    for (size_t i = 0; i <= steps->count && count > 0; i++) {
        int64_t at_ns = steps->from_ns + (int64_t) i * STEP_NS;

        while (next < count && marks[next].at_ns <= at_ns)
            next++;
        const struct service_mark *a = &marks[next > 0 ? next - 1 : 0],
                                  *b = &marks[MIN(next, count - 1)];
        double part = a == b ? 0 : (double) (at_ns - a->at_ns) / (double) (b->at_ns - a->at_ns);
        steps->before[i] = (struct counts){.acked = a->acked + part * (b->acked - a->acked),
                                           .late = a->late + part * (b->late - a->late)};
    }
}

/* Of the steps from `from` until `to`, without those from `skip` until `resume`. */
static bool meet_limits(const struct steps *steps, size_t from, size_t skip, size_t resume,
                        size_t to)
{
    const struct counts *a = &steps->before[from], *b = &steps->before[skip];
    const struct counts *c = &steps->before[resume], *d = &steps->before[to];
    double acked = b->acked - a->acked + d->acked - c->acked;
    double late = b->late - a->late + d->late - c->late;
    double seconds = (double) (skip - from + to - resume) / SECOND -
                     (b->stalled_s - a->stalled_s + d->stalled_s - c->stalled_s);

    /* One write more or less falls into any period. Without a write, there is no p99. */
    return acked + 1 >= steps->limits.rate * seconds &&
           (steps->limits.p99_ns == 0 || (100 * late <= acked && (acked > 0 || seconds < 0.99)));
}

/* The steps that must meet the limits together. */
static size_t span_of(struct service_limits limits)
{
    return limits.in_bursts ? WINDOW : SECOND;
}

/* A second's edges must have the rate too, or it would reach far into a slow period beside it. */
static bool is_normal_span(const struct steps *steps, size_t at)
{
    struct steps by_rate = *steps;
    size_t end = at + span_of(steps->limits);

    by_rate.limits.p99_ns = 0;
    return meet_limits(steps, at, at, at, end) &&
           (steps->limits.in_bursts || (meet_limits(&by_rate, at, at, at, at + EDGE) &&
                                        meet_limits(&by_rate, end - EDGE, end, end, end)));
}

static void add_poor(const struct steps *steps, size_t from, size_t to, struct periods *poor)
{
    if (to - from > BRIEF ||
        !meet_limits(steps, from - MIN(from, WINDOW), from, to, MIN(to + WINDOW, steps->count)))
        periods_add(poor, steps->from_ns + (int64_t) from * STEP_NS,
                    steps->from_ns + (int64_t) to * STEP_NS);
}

static struct periods find_poor(struct arena *arena, struct steps steps)
{
    struct periods poor = {.arena = arena};
    size_t normal_until = 0, span = span_of(steps.limits);

    for (size_t at = 0; at + span <= steps.count; at++) {
        if (!is_normal_span(&steps, at))
            continue;
        if (at > normal_until)
            add_poor(&steps, normal_until, at, &poor);
        normal_until = at + span;
    }
    if (normal_until < steps.count)
        add_poor(&steps, normal_until, steps.count, &poor);
    return poor;
}

/* The edge of the next fault's outage is no relapse. */
static void add_period(const struct periods *poor, struct period counted, struct poor_time *time)
{
    int64_t normal_ns = counted.from_ns;

    EACH (part, *poor) {
        if (part->until_ns <= counted.from_ns || part->from_ns >= counted.until_ns - EDGE * STEP_NS)
            continue;
        bool had_stayed = part->from_ns - normal_ns >= WINDOW * STEP_NS;
        int64_t until_ns = MIN(part->until_ns, counted.until_ns);

        time->ns += until_ns - (had_stayed ? part->from_ns : normal_ns);
        time->error_ns += had_stayed || normal_ns == counted.from_ns ? EDGE * STEP_NS : 0;
        normal_ns = until_ns;
    }
}

static struct poor_time sum_up(const struct periods *poor, const struct periods *counted,
                               struct period watched)
{
    struct periods all = {.arena = poor->arena};
    struct poor_time time = {0};

    EACH (period, *counted)
        add_period(poor, *period, &time);
    time.error_ns = MAX(time.error_ns, EDGE * STEP_NS);
    periods_add(&all, watched.from_ns, watched.until_ns);
    const struct periods normal = periods_without(&all, poor);
    EACH (part, normal)
        time.was_normal |= part->until_ns - part->from_ns >= WINDOW * STEP_NS;
    bool ends_normal =
        normal.count > 0 && normal.items[normal.count - 1].until_ns == watched.until_ns;
    time.normal_ns = ends_normal ? watched.until_ns - normal.items[normal.count - 1].from_ns : 0;
    if (ends_normal && time.was_normal)
        time.state = SERVICE_BACK;
    else if (ends_normal ? normal.count > 1
                         : watched.until_ns - watched.from_ns > 2 * BRIEF * STEP_NS)
        time.state = SERVICE_NOT_BACK;
    return time;
}

/* The span before is read too, since a normal one may begin there. */
static struct steps steps_of(int64_t from_ns, int64_t until_ns, struct service_limits limits)
{
    size_t count = (size_t) (MAX(until_ns - from_ns, 0) / STEP_NS) + span_of(limits);

    return (struct steps){
        .from_ns = until_ns - (int64_t) count * STEP_NS, .count = count, .limits = limits};
}

struct poor_time poor_time_of(const struct outage *outage, const struct periods *counted,
                              struct period watched, struct service_limits limits)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t from_ns =
        counted->count > 0 ? MIN(counted->items[0].from_ns, watched.from_ns) : watched.from_ns;
    struct steps steps = steps_of(from_ns, watched.until_ns, limits);

    read_steps(outage, NULL, arena, &steps);
    const struct periods poor = find_poor(arena, steps);
    struct poor_time time = sum_up(&poor, counted, watched), least = time;

    if (poor.count > 0 && outage->workload_stalls.count > 0) {
        read_steps(outage, &outage->workload_stalls, arena, &steps);
        const struct periods certain = find_poor(arena, steps);
        least = sum_up(&certain, counted, watched);
    }
    time.least_ns = MIN(least.ns, time.ns);
    if (time.state == SERVICE_NOT_BACK &&
        (least.state != SERVICE_NOT_BACK || least.was_normal != time.was_normal))
        time.state = SERVICE_NOT_JUDGED;
    return time;
}

struct poor_time poor_time_of_marks(const struct service_mark *marks, size_t count,
                                    struct period counted, struct service_limits limits)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct periods all = {.arena = arena};

    if (count == 0 || counted.until_ns <= counted.from_ns)
        return (struct poor_time){0};
    struct steps steps =
        steps_of(counted.from_ns, MAX(counted.until_ns, marks[count - 1].at_ns), limits);
    spread_marks(marks, count, arena, &steps);
    const struct periods poor = find_poor(arena, steps);
    periods_add(&all, counted.from_ns, counted.until_ns);
    return sum_up(&poor, &all, counted);
}
