/* SPDX-License-Identifier: MIT */
/*
 * Reads are no staler than promised, and no session goes backward. The promise is about the read
 * endpoint. Without one it is about the standbys, except as many as commits do not wait for.
 */
#include "lib/base/clock.h"
#include "lib/data/ledger_consumers.h"
#include "orchestrator/analysis/consumers/staleness.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/checks/check.h"

/* The sources that the promise is about. */
struct promised {
    size_t count, spare;
    const struct read_source *items;
    const char *name;
};

static struct promised promised_of(struct arena *arena, const struct staleness *seen, int64_t spare)
{
    if (seen->endpoint.name != NULL)
        return (struct promised){1, 0, &seen->endpoint, seen->endpoint.name};
    size_t count = seen->standbys.count, allowed = MIN((size_t) MAX(spare, 0), count);
    return (struct promised){
        count, allowed, seen->standbys.items,
        allowed == 0 ? "a standby" : arena_printf(arena, "%zu standbys at once", allowed + 1)};
}

static void add_spans(struct analysis *analysis, struct promised sources, int64_t limit_ns,
                      bool fails, struct check_result *result)
{
    struct periods over =
        staleness_over(analysis->arena, sources.items, sources.count, sources.spare, limit_ns);

    EACH (period, over) {
        struct lane_span span = {"reads", arena_printf(analysis->arena, "stale: %s", sources.name),
                                 fails, period->from_ns, period->until_ns};

        ROOM_APPEND(result->figures->lane_spans, analysis->arena, span);
        if (fails)
            check_failed_by(result, period->from_ns);
    }
}

static void report_standbys(struct analysis *analysis, const struct staleness *seen,
                            struct opt_int limit_ms, struct check_result *result)
{
    json_t *standbys = json_array();

    EACH (standby, seen->standbys) {
        if (standby->reads > 0)
            json_array_append_new(standbys, json_pack("{s:s, s:I, s:o}", "node", standby->name,
                                                      "reads", (json_int_t) standby->reads,
                                                      "staleness_ms", ms_json(standby->worst_ns)));
        if (!limit_ms.known || standby->worst_ns <= limit_ms.value * NS_PER_MS)
            continue;
        check_warning(result, "direct reads on %s were up to %.3f s stale", standby->name,
                      in_ms(standby->worst_ns) / 1000);
        add_spans(analysis, (struct promised){1, 0, standby, standby->name},
                  limit_ms.value * NS_PER_MS, false, result);
    }
    check_detail(result, "standbys", standbys);
}

static void report_counts(struct arena *arena, const struct staleness *seen,
                          struct check_result *result)
{
    check_detail(result, "backward", json_integer((json_int_t) seen->backward.count));
    check_detail(result, "backward_on_reconnect",
                 json_integer((json_int_t) seen->backward_on_reconnect));
    check_detail(result, "exposed", json_integer((json_int_t) seen->exposed));
    if (seen->backward_on_reconnect > 0)
        check_warning(result, "%s saw less than the reader's connection before",
                      count_text(arena, seen->backward_on_reconnect, "new connection"));
    if (seen->exposed > 0)
        check_warning(result, "%s saw a commit that was later lost",
                      count_text(arena, seen->exposed, "read"));
}

/* Sources that have stopped answering are not stale, but prove nothing. */
static uint64_t count_reads(const struct analysis *analysis, struct promised sources,
                            struct reasons *doubts)
{
    uint64_t reads = 0;
    int64_t last_ns = 0, fault_ns = 0;

    EACH (source, sources) {
        reads += source->reads;
        last_ns = MAX(last_ns, source->last_ns);
    }
    EACH (fault, analysis->faults)
        fault_ns = MAX(fault_ns, MAX(fault->f1_ns, fault->held_ns));
    if (last_ns <= fault_ns)
        reasons_add(doubts, "no read was answered%s", reads > 0 ? " after the faults" : "");
    return reads;
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *err)
{
    const struct event_readers_start *start = RECORD_LAST(analysis->record, readers_start);
    struct arena *arena = analysis->arena;
    struct reasons failures = {.arena = arena};

    result->evidence = "ledger/";
    if (start == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the run had no readers");
    struct staleness seen = staleness_of(analysis, start);
    struct promised sources = promised_of(arena, &seen, start->spare);
    int64_t worst_ns = staleness_worst_ns(sources.items, sources.count, sources.spare);
    struct opt_int limit_ms = start->staleness_ms;
    const char *node = seen.endpoint.worst_node;

    result->value = ms_json(worst_ns);
    result->resolution = json_integer(READ_INTERVAL_MS);
    result->bound = limit_ms.known ? json_integer(limit_ms.value) : NULL;
    result->unit = "ms";
    if (limit_ms.known && worst_ns > limit_ms.value * NS_PER_MS) {
        reasons_add(&failures, "stale reads%s%s", node != NULL ? " from " : "",
                    node != NULL ? node : "");
        add_spans(analysis, sources, limit_ms.value * NS_PER_MS, true, result);
    }
    result->without_ledgers = seen.backward.count > 0;
    if (seen.backward.count > 0)
        reasons_add(&failures, "%s", seen.backward.texts[0]);
    if (!limit_ms.known)
        check_unjudged(result, "staleness: the topology has no promise.staleness");
    report_standbys(analysis, &seen, limit_ms, result);
    report_counts(arena, &seen, result);
    const char *reads = count_text(arena, count_reads(analysis, sources, &seen.problems), "read");
    check_conclude_from(result, &failures, &seen.problems,
                        arena_printf(arena, "staleness of %s up to %.3f s in %s, %s", sources.name,
                                     in_ms(worst_ns) / 1000, reads,
                                     limit_ms.known ? arena_printf(arena, "limit %g s",
                                                                   (double) limit_ms.value / 1000)
                                                    : "no limit is promised"));
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_reads = {
    .name = "reads",
    .summary = "reads on standbys are no staler than promised, and no session goes backward",
    .method = "Readers on each standby and on the read endpoint ask for the newest transactions, "
              "which are compared with the times of the acknowledgments.",
    .negative_control = "tests/calibration/test_calibration_consumers.c: a stale read endpoint",
    .params = params,
    .by_name = true,
    .limitation = "Staleness between two reads is not seen, and a server that does not answer is "
                  "not stale.",
    .needs = CHECK_NEEDS_READERS,
    .needs_agents = true,
    .evaluate = evaluate,
};
