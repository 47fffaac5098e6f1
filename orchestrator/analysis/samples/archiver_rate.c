/* SPDX-License-Identifier: MIT */
/*
 * A measurement begins at a sample with a backlog, and ends when those segments are archived or a
 * fault begins. An archiver that uploads in parallel reports a whole batch at once, so its count
 * over time is a staircase, and the first and the last step may be incomplete. The rate is
 * therefore the slope of the line that rests on the staircase near its middle.
 */
#include "orchestrator/analysis/samples/archiver_rate.h"

#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/samples/samples.h"

enum { PARALLEL_MAX = 16 }; /* WAL-G's default, and more than pgBackRest is usually given */
enum { POINTS_MAX = 256 };

static const double uncertainty = 0.1; /* by which the time for a segment varies */
static const double middle = 0.4;      /* of two batches, the first one is the complete one */

struct reading {
    int64_t ns, archived, waiting;
    struct opt_int archived_ns; /* when the last segment was */
    struct opt_int lsn, wal_bytes;
};

struct measurement {
    struct reading calm; /* the last reading without a backlog */
    struct reading last;
    int64_t backlog; /* at the first point */
    size_t count;    /* 0: no measurement is under way */
    struct point {
        double second;
        int64_t archived;
    } points[POINTS_MAX];
    int64_t uncounted; /* segments that left the backlog, and that pg_stat_archiver lacks */
    double unknown_s;  /* by which the time of a point may be too late */
};

static double seconds_of(int64_t ns)
{
    return (double) ns / NS_PER_SECOND;
}

/* When the last fault that began before `ns` has stopped to matter; INT64_MAX: it has not. */
static int64_t undisturbed_from(const struct analysis *analysis, int64_t ns)
{
    const struct event_recovered *recovered = RECORD_LAST(analysis->record, recovered);
    int64_t recovered_ns =
        recovered != NULL ? record_time(analysis->record, &recovered->head).value : 0;
    int64_t from_ns = INT64_MIN;

    EACH (fault, analysis->faults) {
        int64_t end_ns = fault->holds ? fault->undone_ns : recovered_ns;

        if (fault->f0_ns <= ns && strcmp(fault->fault, "postgres.wal") != 0)
            from_ns = MAX(from_ns, end_ns != 0 ? end_ns : INT64_MAX);
    }
    return from_ns;
}

static double slope_between(const struct point *from, const struct point *to)
{
    return (double) (to->archived - from->archived) / (to->second - from->second);
}

static double resting_slope(const struct point *points, size_t count)
{
    double at = points[0].second + middle * (points[count - 1].second - points[0].second);
    double least = INFINITY;

    for (const struct point *left = points; left->second <= at; left++) {
        double steepest = 0;

        for (const struct point *right = points + count - 1; right->second > at; right--)
            steepest = fmax(steepest, slope_between(left, right));
        least = fmin(least, steepest);
    }
    return least;
}

/* A segment that was switched early is mostly zeros, and is stored faster than a full one. */
static bool were_full(const struct measurement *now)
{
    return !now->calm.wal_bytes.known || !now->last.wal_bytes.known ||
           2 * (now->last.wal_bytes.value - now->calm.wal_bytes.value) >=
               now->last.lsn.value - now->calm.lsn.value;
}

static void conclude(struct measurement *now, const char *node, struct archiver_rate *best)
{
    const struct point *points = now->points;
    size_t count = now->count;

    now->count = 0;
    if (count < 2 || !were_full(now))
        return;
    int64_t segments = points[count - 1].archived - points[0].archived;
    double seconds = points[count - 1].second - points[0].second;
    if (segments < MAX(2, best->segments))
        return;
    double rate = fmax(resting_slope(points, count), (double) (segments - 1) / seconds);
    bool in_batches = count > 3 && points[2].archived - points[0].archived < now->backlog &&
                      points[1].second - points[0].second < seconds / 2;
    *best = (struct archiver_rate){
        .node = node,
        .segments = segments,
        .seconds = seconds,
        .per_second = rate,
        .most_per_second = now->uncounted == 0 && (now->backlog > PARALLEL_MAX || in_batches)
                               ? rate * (1 + uncertainty + now->unknown_s / seconds)
                               : (double) INFINITY};
}

static void add_point(struct measurement *now, const struct reading *reading)
{
    const struct point *before = &now->points[now->count - 1];
    double second = seconds_of(reading->archived_ns.value);

    if (reading->archived == before->archived)
        return;
    if (!reading->archived_ns.known || second <= before->second) {
        second = seconds_of(reading->ns);
        now->unknown_s = seconds_of(reading->ns - now->last.ns);
    }
    if (second > before->second)
        now->points[now->count++] = (struct point){second, reading->archived};
}

static void take(const struct analysis *analysis, struct measurement *now,
                 const struct reading *reading, const char *node, struct archiver_rate *best)
{
    int64_t from_ns = undisturbed_from(analysis, reading->ns);
    bool counts = from_ns < reading->ns && reading->archived >= now->last.archived;

    if (!counts || from_ns > now->last.ns)
        conclude(now, node, best);
    if (counts && now->count == 0 && now->last.waiting >= ARCHIVER_BACKLOG_MIN) {
        now->points[now->count++] =
            (struct point){seconds_of(MAX(from_ns, now->last.ns)), now->last.archived};
        now->backlog = now->last.waiting;
        now->unknown_s = 0;
    }
    if (now->count > 0)
        add_point(now, reading);
    now->last = *reading;
    if (now->count == POINTS_MAX || reading->archived - now->points[0].archived >= now->backlog)
        conclude(now, node, best);
    if (reading->waiting <= 1)
        now->calm = *reading;
}

/* WAL-G can mark segments as done by itself. One segment may be due to the moment of sampling. */
static void add_uncounted(struct measurement *now, struct reading *reading)
{
    int64_t counted = reading->archived + now->uncounted - now->last.archived;
    int64_t more = now->last.waiting - reading->waiting - counted;

    if (counted >= 0 && more > 1)
        now->uncounted += more;
    reading->archived += now->uncounted;
}

static bool read_sample(const struct sample_cursor *at, struct reading *ret_reading)
{
    const struct sample_views *views = &at->postgres->views;
    const struct sample_archiver *archiver = views->archiver;

    if (views->server.recovery || archiver == NULL || !archiver->archived_count.known)
        return false;
    *ret_reading = (struct reading){
        .ns = at->ns,
        .archived = archiver->archived_count.value,
        .waiting = archiver->waiting.value,
        .archived_ns = {at->ns - archiver->archived_ms_ago.value * NS_PER_MS,
                        archiver->archived_ms_ago.known},
        .lsn = {(int64_t) (views->server.lsn.value & INT64_MAX), views->server.lsn.known},
        .wal_bytes = views->wal != NULL ? views->wal->wal_bytes : (struct opt_int){0}};
    return true;
}

struct archiver_rate archiver_rate_find(struct analysis *analysis)
{
    struct archiver_rate best = {0};
    struct period load;

    if (!period_of_load(analysis->record, &load))
        return best;
    for (const char *const *node = database_nodes(analysis->record, analysis->arena); *node != NULL;
         node++) {
        struct sample_cursor at =
            samples_of_views(analysis, "archiver", *node, INT64_MIN, load.until_ns);
        struct measurement now = {0};
        struct reading reading;

        while (samples_next(&at)) {
            if (!read_sample(&at, &reading))
                continue;
            add_uncounted(&now, &reading);
            take(analysis, &now, &reading, *node, &best);
        }
        conclude(&now, *node, &best);
        if (best.node == *node)
            best.waiting = now.last.waiting;
    }
    return best;
}
