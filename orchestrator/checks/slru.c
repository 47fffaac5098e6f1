/* SPDX-License-Identifier: MIT */
/*
 * The server has what it needs of multixacts and subtransactions in its buffers again: when it has
 * to read them from the disk for every row, all sessions queue for these few buffers.
 */
#include <stdcountof.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/samples/windows.h"
#include "orchestrator/checks/check.h"

enum { SETTLED_MS = 5000 };

/* A counter over some time, on one server while that is the primary. */
struct span {
    int64_t from_ns, to_ns;
    int64_t first, last;
};

/* Reads a second on a primary. */
struct slru {
    struct analysis *analysis;
    struct opt_real before, after;
    double most;         /* between two samples */
    bool counted;        /* the server has counted any access to these caches */
    const char *problem; /* why a rate is unknown, or NULL */
};

static struct opt_int reads_of(const struct sample_slru *slru, bool *counted)
{
    const struct sample_cache *caches[] = {slru->old_member,         slru->old_offset,
                                           slru->old_subtransaction, slru->multixact_member,
                                           slru->multixact_offset,   slru->subtransaction};

    for (size_t i = 0; i < countof(caches); i++)
        *counted |= caches[i] != NULL &&
                    (caches[i]->blks_read > 0 || !caches[i]->blks_hit.known ||
                     caches[i]->blks_hit.value > 0 || caches[i]->blks_zeroed.value > 0);
    return sample_cache_reads(caches, countof(caches));
}

static void extend(struct span *span, int64_t at_ns, int64_t reads)
{
    if (span->from_ns == 0 || reads < span->last) /* its counters began anew */
        *span = (struct span){.from_ns = at_ns, .first = reads};
    span->to_ns = at_ns;
    span->last = reads;
}

/* Unknown when there are not two samples. */
static struct opt_real rate_of(const struct span *span)
{
    if (span->to_ns <= span->from_ns)
        return (struct opt_real){0};
    return (struct opt_real){(double) (span->last - span->first) * NS_PER_SECOND /
                                 (double) (span->to_ns - span->from_ns),
                             true};
}

/* Unknown for a node that was not the primary in that period. */
static struct opt_real read_rate(struct slru *slru, const char *node, int64_t from_ns,
                                 int64_t to_ns)
{
    struct sample_cursor at = samples_of_views(slru->analysis, "slru", node, from_ns, to_ns);
    struct span all = {0}, last = {0};

    while (samples_next(&at)) {
        const struct sample_views *views = &at.postgres->views;
        struct opt_int reads = {0};

        if (views->slru != NULL && !views->server.recovery)
            reads = reads_of(views->slru, &slru->counted);
        if (!reads.known)
            continue;
        extend(&all, at.ns, reads.value);
        extend(&last, at.ns, reads.value);
        struct opt_real rate = rate_of(&last);
        if (rate.known && rate.value > slru->most)
            slru->most = rate.value;
        last = (struct span){at.ns, at.ns, reads.value, reads.value};
    }
    if (at.damaged && slru->problem == NULL)
        slru->problem = at.problem;
    return at.damaged ? (struct opt_real){0} : rate_of(&all);
}

static void read_node(struct slru *slru, const struct windows *windows, const char *node)
{
    struct opt_real before = read_rate(slru, node, windows->before_from_ns, windows->before_to_ns);
    struct opt_real after = read_rate(slru, node, windows->after_from_ns, windows->after_to_ns);

    if (before.known)
        slru->before = before;
    if (after.known)
        slru->after = after;
    read_rate(slru, node, INT64_MIN, INT64_MAX); /* for the highest rate */
}

static struct slru find_rates(struct analysis *analysis)
{
    const char *const *nodes = database_nodes(analysis->record, analysis->arena);
    struct windows windows;
    struct slru slru = {.analysis = analysis,
                        .problem = windows_find(analysis->record, SETTLED_MS, &windows)};

    if (slru.problem != NULL)
        return slru;
    for (; *nodes != NULL; nodes++)
        read_node(&slru, &windows, *nodes);
    if (slru.problem == NULL && (!slru.before.known || !slru.after.known))
        slru.problem =
            arena_printf(analysis->arena, "fewer than two samples of pg_stat_slru on a primary %s",
                         slru.before.known ? "at the end" : "in the baseline");
    return slru;
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    struct slru slru = find_rates(analysis);
    double limit = slru.before.value + values_real(params, "excess").value;
    bool exceeded = slru.before.known && slru.after.known && slru.after.value > limit;

    result->unit = "reads/s";
    result->evidence = "samples/";
    if (slru.problem != NULL && !exceeded) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", slru.problem);
        return STATUS_OK;
    }
    if (!slru.counted) {
        check_conclude(result, VERDICT_SKIPPED, "pg_stat_slru counts no access to these caches");
        return STATUS_OK;
    }
    result->value = json_real(slru.after.value);
    result->bound = json_real(limit);
    check_detail(result, "most", json_real(slru.most));
    check_conclude(
        result, exceeded ? VERDICT_FAIL : VERDICT_PASS,
        "%.0f MultiXact and subtransaction blocks read per second at the end, limit %.0f "
        "(baseline %.0f, peak %.0f)",
        slru.after.value, limit, slru.before.value, slru.most);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "excess",
     .type = PARAM_RATE,
     .fallback = "10/s",
     .minimum = 0,
     .maximum = 1000000000,
     .help = "limit for the increase of SLRU reads from the baseline to the end"},
    {.name = NULL},
};

const struct check check_slru = {
    .name = "slru",
    .summary = "MultiXact and subtransaction reads that miss the SLRU cache return to the baseline",
    .method = "The rate of blks_read in pg_stat_slru in the last 5 s of the load is compared with "
              "that of the baseline.",
    .advice = "End long transactions, and vacuum the table. From PostgreSQL 17 on, you can enlarge "
              "the caches.",
    .negative_control =
        "tests/calibration/test_calibration_state.c: buffers that are read until the end",
    .params = params,
    .of_faults = true,
    .by_name = true,
    .limitation = "Reads on standbys are not counted.",
    .example = "excess=100/s",
    .evaluate = evaluate,
};
