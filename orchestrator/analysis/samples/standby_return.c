/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/samples/standby_return.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/series.h"
#include "orchestrator/record/record_samples.h"

enum {
    EVENT_DELAY_MS = 500, /* a member event is written so long after its node answered, at most */
    SAMPLE_DELAY_MS = 20  /* covers the error of the clocks */
};

struct search {
    const struct record *record;
    const struct injected *const *faults;
    size_t count;
    int64_t first_ns, from_ns; /* the first fault began; all had taken effect */
    int64_t back_ns;
    struct series *absent; /* a fault each: when its node was seen missing */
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

static void read_events(struct search *search)
{
    int64_t at_ns;

    for (size_t i = 0; i < json_array_size(search->record->events); i++) {
        const json_t *event = json_array_get(search->record->events, i);
        const char *name = json_text(event, "event", ""), *node = json_text(event, "node", "");
        const char *role = json_text(event, "role", "unknown");
        bool member = strcmp(name, "member") == 0;
        if ((!member && strcmp(name, "ha.rejoin") != 0) ||
            fault_on(search, node) == search->count ||
            !evidence_instant(search->record, event, &at_ns))
            continue;
        if (!member || json_flag(event, "streaming", false) || strcmp(role, "primary") == 0)
            seen_back(search, at_ns);
        else if (strcmp(role, "unknown") != 0)
            seen_absent(search, node, at_ns - EVENT_DELAY_MS * NS_PER_MS);
    }
}

/* --- samples ---------------------------------------------------------------------------------- */

struct stream_reading {
    struct search *search;
    const char *node;
    size_t before;    /* standbys that streamed from this node before the faults */
    bool seen_absent; /* it has noticed their loss: a dead peer may be listed for a while */
};

static size_t streaming_standbys(const json_t *list)
{
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(list); i++)
        count += strcmp(json_text(json_array_get(list, i), "state", ""), "streaming") == 0;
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

static void take_sample(void *argument, int64_t at_ns, const json_t *sample)
{
    struct stream_reading *reading = argument;
    struct search *search = reading->search;
    const json_t *views = json_object_get(sample, "views");
    const json_t *recovery = json_object_get(json_object_get(views, "server"), "recovery");
    const char *receiver = json_text(json_object_get(views, "receiver"), "status", "");
    int64_t took_ns = json_number(sample, "took_us", 0) * 1000;

    if (fault_on(search, reading->node) < search->count) {
        if (at_ns - took_ns > search->from_ns &&
            (json_is_false(recovery) || strcmp(receiver, "streaming") == 0))
            seen_back(search, at_ns);
    } else if (json_is_false(recovery)) {
        take_primary(reading, at_ns, took_ns,
                     streaming_standbys(json_object_get(views, "standbys")));
    }
}

static void read_samples(struct search *search, struct arena *arena)
{
    const struct record_samples *samples = record_samples_load(arena, search->record);

    for (size_t i = 0; i < samples->count; i++) {
        const struct record_stream *stream = &samples->streams[i];
        struct stream_reading reading = {.search = search, .node = stream->node};
        struct error ignored; /* a stream without a clock shows neither absence nor return */
        if (strcmp(stream->name, "postgres") == 0 && stream->problem == NULL &&
            record_samples_read(search->record, stream, take_sample, &reading, &ignored) !=
                STATUS_OK)
            continue;
    }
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

struct standby_return standby_return_find(const struct record *record,
                                          const struct injected *const *faults, size_t count,
                                          struct arena *arena)
{
    struct search search = {.record = record,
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
    read_samples(&search, arena);
    for (size_t i = 0; i < count; i++) {
        int64_t last_ns = last_before(&search.absent[i], search.back_ns);
        absent_ns = last_ns < absent_ns ? last_ns : absent_ns;
    }
    return (struct standby_return){.absent_ns = absent_ns, .back_ns = search.back_ns};
}
