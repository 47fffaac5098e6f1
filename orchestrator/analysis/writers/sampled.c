/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/writers/sampled.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"

enum {
    SEARCHED_MS = 300, /* a whole server may come and go if the sampler looks less often */
    MARGIN_MS = 4000,  /* of samples that are read before and after a wanted time */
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

/* STARTING proves nothing until the server is seen in recovery. */
enum server_state { MAY_WRITE, STARTING, IN_RECOVERY, NOT_RUNNING };

static bool may_write(enum server_state state)
{
    return state == MAY_WRITE || state == STARTING;
}

/*
 * Only a primary has a WAL writer. A child without a title may be a backend. A postmaster without a
 * background writer is starting or stopping, and a standby that stops stays in recovery. Backends
 * can commit without their postmaster, unless they could not before it died. A new postmaster forks
 * other children before its startup process, such as the I/O workers of PostgreSQL 18.
 */
static enum server_state state_of(const struct kernel_sample *sample, enum server_state before)
{
    const struct sample_classes *pg = sample->pg;

    if (pg == NULL || sample->incomplete.known)
        return MAY_WRITE;
    if (sample_class_runs(pg->startup) && !sample_class_runs(pg->walwriter))
        return IN_RECOVERY;
    bool has_backends = sample_class_runs(pg->backend) || sample_class_runs(pg->other);
    if (!sample_class_runs(pg->postmaster)) {
        bool unsure = !sample->searched_us.known || sample->searched_us.value > SEARCHED_MS * 1000;
        return unsure || (has_backends && may_write(before)) ? MAY_WRITE : NOT_RUNNING;
    }
    if (sample_class_runs(pg->walwriter))
        return MAY_WRITE;
    if (!sample_class_runs(pg->bgwriter) && (before == IN_RECOVERY || !has_backends))
        return before == IN_RECOVERY ? IN_RECOVERY : NOT_RUNNING;
    bool is_new = before == NOT_RUNNING || before == STARTING;
    return is_new && !sample_class_runs(pg->backend) ? STARTING : MAY_WRITE;
}

/* A sampler that cannot see the server's processes reports none. */
static bool sees_server(struct record_stream *stream)
{
    struct sample_cursor at =
        samples_in(stream, (struct sample_range){INT64_MIN, INT64_MAX, SURVEYED_SAMPLES});

    while (samples_next(&at))
        if (at.kernel->pg != NULL && sample_class_runs(at.kernel->pg->postmaster))
            return true;
    return false;
}

/* A server that has started since the sampler last looked for one is missing from the sample. */
static void read_processes(const struct record *record, struct sample_cursor at,
                           struct periods *periods)
{
    enum server_state state = MAY_WRITE;
    int64_t from_ns = 0;

    while (samples_next(&at)) {
        struct reading reading =
            reading_of(record, at.stream, at.kernel->t, at.kernel->took_us.value);

        if (!reading.follows)
            state = MAY_WRITE;
        enum server_state before = state;
        state = state_of(at.kernel, before);
        if (before == MAY_WRITE || (before == STARTING && state == NOT_RUNNING))
            from_ns = reading.when.until_ns;
        if (may_write(state))
            continue;
        periods_add(periods,
                    MIN(from_ns, reading.when.until_ns - at.kernel->unwritable_us.value * 1000),
                    reading.when.from_ns - at.kernel->searched_us.value * 1000);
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
        read_processes(analysis->record, samples_during(stream, *window), periods);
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
