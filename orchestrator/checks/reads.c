/* SPDX-License-Identifier: MIT */
/*
 * Reads are no staler than promised, and no session goes backward. The promise is about the read
 * endpoint. Without one it is about the standbys, except as many as commits do not wait for.
 *
 * Reads that the read endpoint leaves unanswered are an outage. It has the limit of an outage of
 * writes, and counts in every run.
 */
#include "lib/base/clock.h"
#include "lib/data/ledger_consumers.h"
#include "orchestrator/analysis/consumers/staleness.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/analysis/outage/stalls.h"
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

/* Returns the figures in words. */
static const char *judge_staleness(struct analysis *analysis,
                                   const struct event_readers_start *start, struct staleness *seen,
                                   struct reasons *failures, struct check_result *result)
{
    struct arena *arena = analysis->arena;
    struct promised sources = promised_of(arena, seen, start->spare);
    int64_t worst_ns = staleness_worst_ns(sources.items, sources.count, sources.spare);
    struct opt_int limit_ms = start->staleness_ms;
    const char *node = seen->endpoint.worst_node;

    result->value = ms_json(worst_ns);
    result->resolution = json_integer(READ_INTERVAL_MS);
    result->bound = limit_ms.known ? json_integer(limit_ms.value) : NULL;
    result->unit = "ms";
    if (limit_ms.known && worst_ns > limit_ms.value * NS_PER_MS) {
        reasons_add(failures, "stale reads%s%s", node != NULL ? " from " : "",
                    node != NULL ? node : "");
        add_spans(analysis, sources, limit_ms.value * NS_PER_MS, true, result);
    }
    result->without_ledgers = seen->backward.count > 0;
    check_failed_by(result, seen->backward_ns);
    if (seen->backward.count > 0)
        reasons_add(failures, "%s", seen->backward.texts[0]);
    if (!limit_ms.known)
        check_unjudged(result, "staleness: the topology has no promise.staleness");
    report_standbys(analysis, seen, limit_ms, result);
    report_counts(arena, seen, result);
    const char *reads = count_text(arena, count_reads(analysis, sources, &seen->problems), "read");
    return arena_printf(arena, "staleness of %s up to %.3f s in %s, %s", sources.name,
                        in_ms(worst_ns) / 1000, reads,
                        limit_ms.known
                            ? arena_printf(arena, "limit %g s", (double) limit_ms.value / 1000)
                            : "no limit is promised");
}

/* --- outages of the read endpoint ------------------------------------------------------------- */

/* 0: none. A scenario that uses up the connection slots on purpose also locks out the readers. */
static int64_t outage_limit_ns(const struct record *record)
{
    struct values writes = values_in(record->scenario->checks, "failover-time");
    struct opt_int max = values_int(writes, "max");
    const char *logins = values_text(writes, "new-connections");

    if (logins != NULL && strcmp(logins, "reported") == 0)
        return 0;
    return (max.known ? max.value : record->topology->promise.failover_ms) * NS_PER_MS;
}

static struct period between_answers(const struct read_outage *outage)
{
    return (struct period){outage->before_ns, MAX(outage->after_ns, outage->unanswered.until_ns)};
}

/* As for writes, without the stalls that the scenario allows and those of the client host. */
static struct interval judged_ns(const struct read_outage *outage, const struct stalls *allowed,
                                 const struct periods *busy)
{
    struct period least = stalls_outside(allowed, outage->unanswered);
    struct period most = stalls_outside(allowed, between_answers(outage));

    return interval_of_time(least.until_ns - least.from_ns -
                                periods_within_ns(busy, least.from_ns, least.until_ns),
                            most.until_ns - most.from_ns);
}

/* Reads have returned only if they keep succeeding on the recovered cluster. */
static bool outlasts_recovery(const struct record *record, const struct read_outage *outage)
{
    const struct event_recovered *recovered = RECORD_LAST(record, recovered);
    struct opt_int at =
        recovered != NULL ? record_time(record, &recovered->head) : (struct opt_int){0};

    return outage->open && at.known &&
           outage->unanswered.until_ns - MAX(at.value, outage->unanswered.from_ns) >=
               ATTEMPTS_LAST_MS * NS_PER_MS;
}

static const char *report_outage(struct analysis *analysis, const struct staleness *seen,
                                 int64_t limit_ns, struct check_result *result)
{
    struct periods all = {.arena = analysis->arena};
    int64_t ns = 0, error_ns = READ_INTERVAL_MS * NS_PER_MS;
    bool open = false;

    EACH (outage, seen->outages) {
        struct period most = between_answers(outage), least = outage->unanswered;

        periods_add(&all, least.from_ns, least.until_ns);
        if (most.until_ns - most.from_ns <= ns)
            continue;
        ns = most.until_ns - most.from_ns;
        error_ns = ns - (least.until_ns - least.from_ns);
        open = outage->open;
    }
    EACH (period, all) {
        struct lane_span span = {"reads", "unanswered", false, period->from_ns, period->until_ns};

        ROOM_APPEND(result->figures->lane_spans, analysis->arena, span);
    }
    check_detail(result, "outage",
                 json_pack("{s:o, s:o, s:b, s:o}", "ms", ms_json(ns), "resolution_ms",
                           ms_json(error_ns), "open", open, "limit_ms",
                           limit_ns > 0 ? ms_json(limit_ns) : json_null()));
    if (ns == 0)
        return "no outage of the read endpoint";
    return arena_printf(
        analysis->arena, "read outage %s%.3f s \u00b1 %.3f s%s", open ? "at least " : "",
        in_ms(ns) / 1000, in_ms(error_ns) / 1000,
        limit_ns > 0 ? arena_printf(analysis->arena, ", limit %g s", in_ms(limit_ns) / 1000) : "");
}

/* Returns the longest in words. */
static const char *judge_outages(struct analysis *analysis, struct staleness *seen,
                                 struct reasons *failures, struct check_result *result)
{
    const struct stalls allowed = stalls_find(analysis);
    struct periods busy =
        periods_of_stalls(analysis->record, 1U << LEDGER_WORKLOAD, analysis->arena);
    int64_t limit_ns = outage_limit_ns(analysis->record);
    struct interval worst = {0};
    bool open = false, lasts = false;

    if (busy.count > 0) /* the last is the time after the load, in which the readers may run */
        busy.count--;
    EACH (outage, seen->outages) {
        struct interval ns = judged_ns(outage, &allowed, &busy);

        if (limit_ns != 0 && interval_at_most(ns, (double) limit_ns) == LIMIT_EXCEEDED)
            check_failed_by(result, stalls_outside(&allowed, outage->unanswered).until_ns -
                                        ((int64_t) ns.low - limit_ns));
        worst = interval_max(worst, ns);
        open |= outage->open;
        lasts |= outlasts_recovery(analysis->record, outage);
    }
    enum limit_outcome outcome =
        limit_ns == 0 ? LIMIT_MET : interval_at_most(worst, (double) limit_ns);
    if (lasts)
        reasons_add(failures, "reads still went unanswered after the recovery");
    else if (outcome == LIMIT_EXCEEDED)
        reasons_add(failures, "reads went unanswered for longer than the limit");
    else if (open)
        reasons_add(&seen->problems, "reads were not seen to return");
    else if (outcome == LIMIT_UNDECIDED)
        reasons_add(&seen->problems,
                    "too close to the limit to decide: reads went unanswered for %s",
                    reasons_between(analysis->arena, worst));
    if (limit_ns == 0)
        check_unjudged(result, "the length of an outage of reads: no limit applies");
    result->without_ledgers |= lasts || outcome == LIMIT_EXCEEDED;
    return report_outage(analysis, seen, limit_ns, result);
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *err)
{
    const struct event_readers_start *start = RECORD_LAST(analysis->record, readers_start);
    struct reasons failures = {.arena = analysis->arena}, figures = failures;

    result->evidence = "ledger/";
    if (start == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the run had no readers");
    struct staleness seen = staleness_of(analysis, start);
    result->always_counts = seen.endpoint.name != NULL;
    if (values_has(analysis->record->scenario->checks, "reads"))
        reasons_add(&figures, "%s", judge_staleness(analysis, start, &seen, &failures, result));
    else
        check_unjudged(result, "staleness: the scenario does not name the check");
    if (seen.endpoint.reads > 0)
        reasons_add(&figures, "%s", judge_outages(analysis, &seen, &failures, result));
    check_conclude_from(result, &failures, &seen.problems,
                        figures.count > 0 ? reasons_text(&figures) : "nothing was measured");
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_reads = {
    .name = "reads",
    .summary = "reads are answered and no staler than promised, and no session goes backward",
    .method = "Readers on each standby and on the read endpoint ask for the newest transactions, "
              "which are compared with the times of the acknowledgments.",
    .counts = "when the scenario names it; with a read-endpoint, its outages count in every run",
    .details =
        "Readers ask every 100 ms, and the read endpoint has one for each member. A read is as "
        "stale as the oldest acknowledged commit that it misses. The limit of staleness applies to "
        "the read endpoint, or else to as many standbys as a commit waits for. Seeing less than "
        "before fails within a session, and is a warning after a reconnect. Seeing a commit that "
        "is later lost is a warning too. A read outage lasts from a read that fails or takes a "
        "second until five answers in a row. It has the limit of a write outage, and fails if it "
        "still lasts 10 s after the recovery. An expected stall does not count, and "
        "`new-connections: reported` lifts the limit. One reader connects anew for each read, so a "
        "silent standby in rotation is one long outage. A reader in an outage goes on for up to 30 "
        "s after the run. result.json has the longest in details.outage.",
    .advice = "Make the read endpoint's health check limit the lag, drop a silent standby, and "
              "fall back to the primary.",
    .negative_control = "tests/calibration/test_calibration_consumers.c: a stale read endpoint",
    .params = params,
    .by_name = true,
    .limitation = "Staleness between two reads is not seen. Without a read endpoint, a standby "
                  "that does not answer is no outage.",
    .needs = CHECK_NEEDS_READERS,
    .needs_agents = true,
    .evaluate = evaluate,
};
