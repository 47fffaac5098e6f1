/* SPDX-License-Identifier: MIT */
/*
 * The stated load after the faults. It must regain a share of its earlier rate. That is the rate
 * before the method, or the stated one if it is lower, of the primary's WAL and of each program's
 * transactions.
 */
#include <math.h>
#include <sys/param.h>

#include "orchestrator/analysis/outage/poor_time.h"
#include "orchestrator/engine/parts/stated_load.h"
#include "orchestrator/engine/parts/user_loads.h"

static constexpr int64_t WINDOW_NS = SERVICE_WINDOW_MS * NS_PER_MS;
static constexpr size_t NO_PROGRAM = SIZE_MAX;

struct window {
    const struct stated_sample *from, *to;
};

/* It is shorter if the samples do not reach back far enough. */
static struct window window_until(const struct stated_sample *to)
{
    struct window window = {to, to};

    while (window.from->older != NULL && to->at_ns - window.from->at_ns < WINDOW_NS)
        window.from = window.from->older;
    return window;
}

static double seconds_of(struct window window)
{
    return fmax(1, (double) (window.to->at_ns - window.from->at_ns) / NS_PER_SECOND);
}

static double wal_rate(struct window window)
{
    return (window.to->totals.written - window.from->totals.written) / seconds_of(window);
}

/* A program reports once a second, unless it has stopped. */
static double program_rate(struct window window, size_t index)
{
    const struct load_mark from = window.from->programs[index], to = window.to->programs[index];
    double reported = from.at_ns != 0 ? (double) (to.at_ns - from.at_ns) / NS_PER_SECOND : 0;

    return (double) (to.acked - from.acked) / fmax(fmax(seconds_of(window) - 1, 1), reported);
}

/* Of the program with that index, or with NO_PROGRAM of the WAL. */
static int64_t poor_ms(struct arena *arena, const struct stated_sample *newest, size_t index,
                       int64_t since_ns, double rate)
{
    /* A later moment may yet be normal. */
    const struct period counted = {since_ns, newest->at_ns - WINDOW_NS};
    size_t count = 0;

    for (const struct stated_sample *at = newest; at != NULL; at = at->older)
        count++;
    struct service_mark *end =
        (struct service_mark *) arena_array(arena, count, sizeof *end) + count;
    struct service_mark *first = end;
    for (const struct stated_sample *at = newest; at != NULL; at = at->older) {
        double done = index == NO_PROGRAM ? at->totals.written : (double) at->programs[index].acked;

        /* A program's report counts from when it was first seen. */
        first -= index == NO_PROGRAM || first >= end - 1 || first->acked > done;
        *first = (struct service_mark){.at_ns = at->at_ns, .acked = done};
    }
    return poor_time_of_marks(first, (size_t) (end - first), counted,
                              (struct service_limits){.rate = rate, .in_bursts = true})
               .ns /
           NS_PER_MS;
}

/* pgbench starts transactions at random, so their count may be three standard deviations low. */
static struct event_load_return compare(struct arena *arena, const struct engine *engine,
                                        struct window before, int64_t since_ns, double share)
{
    const struct window now = window_until(stated_load_of(engine)->samples);
    double usual = fmin((double) engine->topology->load.wal_rate, wal_rate(before));
    const struct user_load_run *load = user_loads_first(engine);
    struct event_load_return found = {
        .ms = poor_ms(arena, now.to, NO_PROGRAM, since_ns, share * usual)};

    if (wal_rate(now) < share * usual)
        found.shortfall = arena_printf(
            arena, "%.1f of %.1f MiB/s of WAL%s", wal_rate(now) / 0x1p20, usual / 0x1p20,
            engine->topology->load.running ? " (a running load must reconnect)" : "");
    for (size_t i = 0; load != NULL && i < engine->scenario->stated_loads; i++, load = load->next) {
        if (user_load_is_rare(load))
            continue;
        usual = program_rate(before, i);
        if (user_load_rate(load) > 0)
            usual = fmin(usual, user_load_rate(load));
        double least = fmin(share * usual, usual - 3 * sqrt(usual / seconds_of(now)));
        int64_t ms = poor_ms(arena, now.to, i, since_ns, least);
        found.ms = MAX(found.ms, ms);
        if (found.shortfall == NULL && program_rate(now, i) < least)
            found.shortfall = arena_printf(arena, "%.1f of %.1f transactions/s of %s",
                                           program_rate(now, i), usual, load->name);
    }
    return found;
}

static const char *why_stopped(const struct stated_load *self)
{
    if (self->guard != NULL)
        return "the guard stopped it";
    if (self->missed || self->samples == NULL)
        return "it was not reached before the fault";
    return self->generator != NULL && self->generator->state == INJECTION_UNDONE
               ? "its generator had ended"
               : NULL;
}

struct event_load_return stated_load_return(struct arena *arena, const struct engine *engine,
                                            int64_t since_ns, double share)
{
    const struct stated_load *self = stated_load_of(engine);

    if (!engine->topology->load.stated || !stated_load_is_measured(engine))
        return (struct event_load_return){0};
    if (why_stopped(self) != NULL)
        return (struct event_load_return){.stopped = why_stopped(self)};
    const struct stated_sample *start = self->samples;
    while (start->older != NULL && start->at_ns > engine->method.started_ns)
        start = start->older;
    return compare(arena, engine, window_until(start), since_ns, share);
}
