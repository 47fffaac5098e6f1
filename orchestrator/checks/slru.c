/* SPDX-License-Identifier: MIT */
/*
 * The server has what it needs of multixacts and subtransactions in its buffers again: when it has
 * to read them from the disk for every row, all sessions queue for these few buffers.
 */
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/analysis/samples/windows.h"
#include "orchestrator/record/record_samples.h"

enum { SETTLED_MS = 5000 };

/* A counter over some time, on one server while that is the primary. */
struct span {
    int64_t from_ns, to_ns;
    int64_t first, last;
};

struct slru {
    const struct record *record;
    struct windows windows;
    double before, after, most; /* reads a second; -1: not known */
    struct span before_span, after_span, last_second;
};

/* "MultiXactMember" until 16, "multixact_member" since; both have it. */
static int64_t reads_of(const json_t *slru)
{
    int64_t reads = -1;
    const char *name;
    json_t *counters;

    json_object_foreach((json_t *) (uintptr_t) slru, name, counters)
    {
        if (strncasecmp(name, "multixact", 9) == 0 || strncasecmp(name, "subtrans", 8) == 0)
            reads = (reads < 0 ? 0 : reads) + json_number(counters, "blks_read", 0);
    }
    return reads;
}

static void extend(struct span *span, int64_t at_ns, int64_t reads)
{
    if (span->from_ns == 0 || reads < span->last) /* its counters began anew */
        *span = (struct span){.from_ns = at_ns, .first = reads};
    span->to_ns = at_ns;
    span->last = reads;
}

/* -1 when there are not two samples. */
static double rate_of(const struct span *span)
{
    if (span->to_ns <= span->from_ns)
        return -1;
    return (double) (span->last - span->first) * NS_PER_SECOND /
           (double) (span->to_ns - span->from_ns);
}

static void take_sample(void *argument, int64_t at_ns, const json_t *sample)
{
    struct slru *slru = argument;
    const json_t *views = json_object_get(sample, "views");
    const struct windows *windows = &slru->windows;
    int64_t reads = reads_of(json_object_get(views, "slru"));

    if (reads < 0 || json_flag(json_object_get(views, "server"), "recovery", true))
        return;
    if (at_ns >= windows->before_from_ns && at_ns <= windows->before_to_ns)
        extend(&slru->before_span, at_ns, reads);
    if (at_ns >= windows->after_from_ns && at_ns <= windows->after_to_ns)
        extend(&slru->after_span, at_ns, reads);
    extend(&slru->last_second, at_ns, reads);
    double rate = rate_of(&slru->last_second);
    if (rate > slru->most)
        slru->most = rate;
    slru->last_second = (struct span){at_ns, at_ns, reads, reads};
}

/* A node that was the primary in neither time adds nothing. */
static void read_node(struct slru *slru, const struct record_samples *samples, const char *node)
{
    const struct record_stream *stream = record_samples_find(samples, node, "postgres");

    slru->before_span = slru->after_span = slru->last_second = (struct span){0};
    if (stream == NULL || stream->problem != NULL ||
        record_samples_read(slru->record, stream, take_sample, slru, NULL) != STATUS_OK)
        return;
    double before = rate_of(&slru->before_span), after = rate_of(&slru->after_span);
    if (before >= 0)
        slru->before = before;
    if (after >= 0)
        slru->after = after;
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct record_samples *samples = record_samples_load(arena, record);
    const char *const *nodes = database_nodes(record, arena);
    double excess = json_number_value(json_object_get(params, "excess"));
    struct slru slru = {.record = record, .before = -1, .after = -1, .most = 0};

    (void) err;
    ret_result->unit = "reads/s";
    ret_result->evidence = "samples/";
    if (!windows_find(record, SETTLED_MS, &slru.windows)) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE,
                       "the run has no baseline or no end of its load");
        return STATUS_OK;
    }
    for (size_t i = 0; nodes[i] != NULL; i++)
        read_node(&slru, samples, nodes[i]);
    if (slru.before < 0 || slru.after < 0) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE,
                       "no two samples of a primary's statistics %s",
                       slru.before < 0 ? "in the baseline" : "at the end");
        return STATUS_OK;
    }
    ret_result->value = json_real(slru.after);
    ret_result->bound = json_real(slru.before + excess);
    check_detail(ret_result, "most", json_real(slru.most));
    check_conclude(ret_result, slru.after <= slru.before + excess ? VERDICT_PASS : VERDICT_FAIL,
                   "%.0f buffers of multixacts and subtransactions read/s at the end, %.0f in the "
                   "baseline, at most %.0f",
                   slru.after, slru.before, slru.most);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "excess",
     .type = PARAM_RATE,
     .fallback = "10/s",
     .minimum = 0,
     .maximum = 1000000000,
     .help = "how many more than in the baseline may be read at the end"},
    {.name = NULL},
};

const struct check check_slru = {
    .name = "slru",
    .summary = "multixacts and subtransactions are not read from the disk again and again",
    .negative_control =
        "tests/calibration/test_calibration_state.c: buffers that are read until the end",
    .params = params,
    .by_name = true,
    .judge = judge,
};
