/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/standby_return.h"

#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/series.h"

enum {
    EVENT_DELAY_MS = 500, /* a member event is written so long after its node answered, at most */
    SAMPLE_DELAY_MS = 20, /* covers the error of the clocks */
    BEFORE_MS = 60000     /* how far back the standbys before the faults are looked for */
};

struct search {
    const struct record *record;
    const struct injected *const *faults;
    size_t count;
    int64_t first_ns, from_ns; /* the first fault began; all had taken effect */
    int64_t back_ns;
    struct series *absent; /* a fault each: when its node was seen missing */
    const char *damage;
};

/* Index of the fault on that node; `count` when there is none. */
static size_t fault_on(const struct search *search, const char *node)
{
    size_t i = 0;

    while (i < search->count && strcmp(search->faults[i]->node, node) != 0)
        i++;
    return i;
}

static void seen_back(struct search *search, int64_t at_ns)
{
    if (at_ns > search->from_ns && at_ns < search->back_ns)
        search->back_ns = at_ns;
}

/* `node` NULL: all of them. */
static void seen_absent(struct search *search, const char *node, int64_t at_ns)
{
    for (size_t i = 0; i < search->count && at_ns > search->from_ns; i++)
        if (node == NULL || strcmp(search->faults[i]->node, node) == 0)
            series_add(&search->absent[i], at_ns);
}

static bool is_about_a_target(const struct search *search, const struct event *event,
                              int64_t *ret_at_ns)
{
    if (event->node == NULL || fault_on(search, event->node) == search->count)
        return false;
    struct opt_int at = record_time(search->record, event);
    *ret_at_ns = at.value;
    return at.known;
}

static void read_events(struct search *search)
{
    int64_t at_ns;

    RECORD_EACH (search->record, ha_rejoin, rejoin)
        if (is_about_a_target(search, &rejoin->head, &at_ns))
            seen_back(search, at_ns);
    RECORD_EACH (search->record, member, member) {
        if (!is_about_a_target(search, &member->head, &at_ns) ||
            at_ns - EVENT_DELAY_MS * NS_PER_MS <= search->from_ns) /* it may predate the fault */
            continue;
        if (member->streaming || member->role == MEMBER_PRIMARY)
            seen_back(search, at_ns);
        else if (member->role != MEMBER_UNKNOWN)
            seen_absent(search, member->node, at_ns - EVENT_DELAY_MS * NS_PER_MS);
    }
}

/* --- samples ---------------------------------------------------------------------------------- */

struct stream_reading {
    struct search *search;
    const char *node;
    size_t before;    /* standbys that streamed from this node before the faults */
    bool seen_absent; /* it has noticed their loss: a dead peer may be listed for a while */
};

static bool is_streaming(const char *state)
{
    return state != NULL && strcmp(state, "streaming") == 0;
}

static size_t streaming_standbys(const struct sample_views *views)
{
    size_t count = 0;

    EACH (standby, views->standbys)
        count += is_streaming(standby->state);
    return count;
}

/* Standbys are counted, since their application_name need not be the name of a node. */
static void take_primary(struct stream_reading *reading, int64_t at_ns, int64_t took_ns,
                         size_t streaming)
{
    struct search *search = reading->search;
    size_t spared = reading->before > search->count ? reading->before - search->count : 0;

    if (at_ns + took_ns < search->first_ns) {
        reading->before = streaming;
    } else if (streaming <= spared) {
        reading->seen_absent = true;
        seen_absent(search, NULL, at_ns - took_ns - SAMPLE_DELAY_MS * NS_PER_MS);
    } else if (reading->seen_absent) {
        seen_back(search, at_ns);
    }
}

static void take_sample(struct stream_reading *reading, int64_t at_ns, int64_t took_ns,
                        const struct sample_views *views)
{
    struct search *search = reading->search;
    bool receives = views->receiver != NULL && is_streaming(views->receiver->status);

    if (fault_on(search, reading->node) < search->count) {
        if (at_ns - took_ns > search->from_ns && (!views->server.recovery || receives))
            seen_back(search, at_ns);
    } else if (!views->server.recovery) {
        take_primary(reading, at_ns, took_ns, streaming_standbys(views));
    }
}

/* Samples after the earliest known return cannot change the result. */
static void read_stream(struct search *search, struct record_stream *stream)
{
    struct stream_reading reading = {.search = search, .node = stream->node};
    struct sample_cursor at = samples_in(
        stream, (struct sample_range){.from_ns = search->first_ns - BEFORE_MS * NS_PER_MS,
                                      .to_ns = INT64_MAX});

    while (samples_next(&at)) {
        int64_t took_ns = at.postgres->took_us * 1000;

        if (at.ns - took_ns - SAMPLE_DELAY_MS * NS_PER_MS >= search->back_ns)
            return;
        take_sample(&reading, at.ns, took_ns, &at.postgres->views);
    }
    if (at.damaged)
        search->damage = at.problem;
}

/* --- the result ------------------------------------------------------------------------------- */

static int64_t last_before(const struct series *instants, int64_t until_ns)
{
    int64_t last_ns = 0;

    for (size_t i = 0; i < instants->count; i++)
        if (instants->values[i] < until_ns && instants->values[i] > last_ns)
            last_ns = instants->values[i];
    return last_ns;
}

struct standby_return standby_return_find(struct analysis *analysis,
                                          const struct injected *const *faults, size_t count)
{
    struct record_samples streams = samples_cache_of(analysis)->streams;
    struct arena *arena = analysis->arena;
    struct search search = {.record = analysis->record,
                            .faults = faults,
                            .count = count,
                            .first_ns = INT64_MAX,
                            .back_ns = INT64_MAX,
                            .absent = arena_array(arena, count, sizeof *search.absent)};
    int64_t absent_ns = INT64_MAX;

    for (size_t i = 0; i < count; i++) {
        search.absent[i].arena = arena;
        if (faults[i]->f0_ns < search.first_ns)
            search.first_ns = faults[i]->f0_ns;
        if (faults[i]->f1_ns + faults[i]->error_ns > search.from_ns)
            search.from_ns = faults[i]->f1_ns + faults[i]->error_ns;
    }
    read_events(&search);
    EACH (stream, streams)
        if (strcmp(stream->name, "postgres") == 0)
            read_stream(&search, stream);
    for (size_t i = 0; i < count; i++) {
        int64_t last_ns = last_before(&search.absent[i], search.back_ns);
        absent_ns = last_ns < absent_ns ? last_ns : absent_ns;
    }
    return (struct standby_return){
        .absent_ns = absent_ns, .back_ns = search.back_ns, .damage = search.damage};
}
