/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/writers/sampled.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"

enum {
    DISCOVERY_MS = 2000, /* the sampler looks for a new postmaster once a second, and may be late */
    MARGIN_MS = 4000,    /* of samples that are read before and after a wanted time */
    SURVEYED_SAMPLES = 64
};

/* --- consecutive samples ---------------------------------------------------------------------- */

struct reading {
    struct period when; /* the sample shows some instant of it */
    bool follows;       /* the previous sample, without a gap */
};

static struct reading reading_of(const struct record *record, const struct record_stream *stream,
                                 int64_t t_ns, int64_t took_us)
{
    int64_t at_ns, error_ns;

    if (record_client_ns(record, stream->node, t_ns, &at_ns, &error_ns, NULL) != STATUS_OK)
        return (struct reading){{INT64_MIN / 2, INT64_MAX / 2}, false};
    struct reading reading = {{at_ns - error_ns, at_ns + took_us * 1000 + error_ns}, true};
    EACH (gap, stream->gaps)
        if (gap->to_ns == t_ns || (gap->from_ns < t_ns && t_ns < gap->to_ns))
            reading.follows = false;
    return reading;
}

static struct periods with_margins(const struct periods *wanted)
{
    struct periods wide = {.arena = wanted->arena};

    EACH (period, *wanted)
        periods_add(&wide, period->from_ns - MARGIN_MS * NS_PER_MS,
                    period->until_ns + MARGIN_MS * NS_PER_MS);
    return wide;
}

static struct sample_cursor samples_during(struct record_stream *stream, struct period period)
{
    return samples_in(stream,
                      (struct sample_range){.from_ns = period.from_ns, .to_ns = period.until_ns});
}

/* --- processes -------------------------------------------------------------------------------- */

enum server_state { SERVER_MAY_WRITE, SERVER_IN_RECOVERY, SERVER_NOT_RUNNING };

static bool has(const struct sample_class *class)
{
    return class != NULL && class->processes > 0;
}

/*
 * Only a primary has a WAL writer. Backends can commit without their postmaster, and a child
 * without a title may be a backend. A postmaster without a background writer is starting or
 * stopping.
 */
static enum server_state state_of(const struct kernel_sample *sample)
{
    const struct sample_classes *pg = sample->pg;

    if (pg == NULL || sample->incomplete.known)
        return SERVER_MAY_WRITE;
    if (has(pg->startup) && !has(pg->walwriter))
        return SERVER_IN_RECOVERY;
    if (has(pg->backend) || has(pg->other))
        return SERVER_MAY_WRITE;
    bool is_up = has(pg->postmaster) && (has(pg->walwriter) || has(pg->bgwriter));
    return is_up ? SERVER_MAY_WRITE : SERVER_NOT_RUNNING;
}

/* A sampler that cannot see the server's processes reports none. */
static bool sees_server(struct record_stream *stream)
{
    struct sample_cursor at =
        samples_in(stream, (struct sample_range){INT64_MIN, INT64_MAX, SURVEYED_SAMPLES});

    while (samples_next(&at))
        if (at.kernel->pg != NULL && has(at.kernel->pg->postmaster))
            return true;
    return false;
}

/* A fault or a fence may have ended a server that the sampler had not found yet. */
static bool is_hit(const struct analysis *analysis, const char *node, int64_t from_ns,
                   int64_t until_ns)
{
    EACH (fault, analysis->faults)
        if (strcmp(fault->node, node) == 0 && from_ns < fault->f0_ns && fault->f0_ns <= until_ns)
            return true;
    RECORD_EACH (analysis->record, ha_fence, fence) {
        int64_t at_ns = record_time(analysis->record, &fence->head).value;
        if (fence->node != NULL && strcmp(fence->node, node) == 0 && from_ns < at_ns &&
            at_ns <= until_ns)
            return true;
    }
    return false;
}

/*
 * A new server is missing from the samples for a while. So its absence counts only when it has
 * lasted for that long, or when the server that follows is still in recovery.
 */
static void read_processes(const struct analysis *analysis, struct sample_cursor at,
                           struct periods *periods)
{
    enum server_state last = SERVER_MAY_WRITE;
    int64_t from_ns = 0, last_ns = 0;

    while (samples_next(&at)) {
        enum server_state state = state_of(at.kernel);
        struct reading reading =
            reading_of(analysis->record, at.stream, at.kernel->t, at.kernel->took_us.value);
        int64_t lag_ns = state == SERVER_NOT_RUNNING ? DISCOVERY_MS * NS_PER_MS : 0;

        if (last == SERVER_MAY_WRITE || !reading.follows ||
            (last == SERVER_NOT_RUNNING && is_hit(analysis, at.stream->node, last_ns, at.ns)))
            from_ns = reading.when.until_ns;
        if (state != SERVER_MAY_WRITE)
            periods_add(periods, from_ns, reading.when.from_ns - lag_ns);
        last = state;
        last_ns = at.ns;
    }
}

void sampled_without_primary(struct analysis *analysis, const char *node,
                             const struct periods *wanted, struct periods *periods)
{
    struct record_stream *stream = samples_stream(analysis, node, "kernel");
    struct periods windows = with_margins(wanted);

    if (!sees_server(stream))
        return;
    EACH (window, windows)
        read_processes(analysis, samples_during(stream, *window), periods);
}

/* --- PostgreSQL's views ----------------------------------------------------------------------- */

/* The WAL position of a primary that cannot get a commit acknowledged; 0 for any other server. */
static uint64_t blocked_at(const struct sample_views *views)
{
    const struct sample_server *server = &views->server;
    bool needs_standby = server->sync_set != NULL && server->sync_set[0] != '\0';

    if (server->recovery || !needs_standby || views->standbys.count > 0 || !server->lsn.known)
        return 0;
    return server->lsn.value;
}

static void read_views(const struct record *record, struct sample_cursor at,
                       struct periods *periods)
{
    uint64_t last_lsn = 0;
    int64_t from_ns = 0;

    while (samples_next(&at)) {
        uint64_t lsn = blocked_at(&at.postgres->views);
        struct reading reading =
            reading_of(record, at.stream, at.postgres->t, at.postgres->took_us);

        if (lsn == 0 || lsn != last_lsn || !reading.follows)
            from_ns = reading.when.until_ns;
        periods_add(periods, from_ns, reading.when.from_ns);
        last_lsn = lsn;
    }
}

void sampled_without_standbys(struct analysis *analysis, const char *node,
                              const struct periods *wanted, struct periods *periods)
{
    struct record_stream *stream = samples_stream(analysis, node, "postgres");
    struct periods windows = with_margins(wanted);

    EACH (window, windows)
        read_views(analysis->record, samples_during(stream, *window), periods);
}
