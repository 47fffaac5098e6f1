/* SPDX-License-Identifier: MIT */
/* A consumer of the change stream gets every commit of the final primary, and nothing else. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/ledger_consumers.h"
#include "orchestrator/analysis/consumers/changes.h"
#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/checks/check.h"

struct evaluation {
    const struct record *record;
    struct arena *arena;
    const struct event_consumer_start *start;
    struct changes changes;
    struct check_result *result;
    struct reasons failures, doubts;
    /* One of the two. If a guardian removed the slot, these findings may be Ordeal's doing. */
    struct reasons *of_slot; /* the slot is gone, and the stream has stopped */
    struct reasons *of_gaps; /* the stream went on later, from a slot that was created anew */
};

static json_t *set_json(const struct change_set *set)
{
    json_t *ranges = json_array();

    EACH (range, set->ranges)
        json_array_append_new(
            ranges, json_pack("{s:I, s:I, s:I}", "client", (json_int_t) range->client, "first",
                              (json_int_t) range->first, "last", (json_int_t) range->last));
    return json_pack("{s:I, s:o}", "count", (json_int_t) set->count, "ranges", ranges);
}

/* With `reasons` NULL, it is only a warning. */
static void report_set(struct evaluation *e, struct reasons *reasons, const char *key,
                       const struct change_set *set, const char *what)
{
    check_detail(e->result, key, set_json(set));
    if (set->count == 0)
        return;
    const char *text = arena_printf(e->arena, "%s: %s %s, first %" PRIu64 " of client %" PRIu32,
                                    key, count_text(e->arena, set->count, "transaction"), what,
                                    set->ranges.items[0].first, set->ranges.items[0].client);
    if (reasons != NULL)
        reasons_add(reasons, "%s", text);
    else
        check_warning(e->result, "%s", text);
    if (reasons == &e->failures && set->times.count > 0)
        check_failed_by(e->result, set->times.first_ns);
    struct lane_span span = {"stream", arena_printf(e->arena, "%s: %" PRIu64, key, set->count),
                             reasons != NULL, set->times.first_ns, set->times.last_ns};
    if (set->times.count > 0)
        ROOM_APPEND(e->result->figures->lane_spans, e->arena, span);
}

static void evaluate_transactions(struct evaluation *e, bool ledgers_complete)
{
    const struct changes *changes = &e->changes;

    report_set(e, e->of_gaps, "gaps", &changes->gaps, "on the final primary but never delivered");
    report_set(e, e->start->allow_phantoms ? NULL : &e->failures, "phantoms", &changes->phantoms,
               "delivered but not on the final primary");
    report_set(e, &e->failures, "torn", &changes->torn, "delivered with missing or wrong rows");
    report_set(e, &e->failures, "reordered", &changes->reordered, "delivered after a later commit");
    report_set(e, ledgers_complete ? &e->failures : &e->doubts, "uncommitted", &changes->invented,
               "delivered but never committed");
    if (changes->behind_phantom > 0)
        check_warning(e->result,
                      "a consumer that resumes from its own LSN, not the slot's, would skip %s",
                      count_text(e->arena, changes->behind_phantom, "transaction"));
}

static void evaluate_slot(struct evaluation *e)
{
    const struct changes *changes = &e->changes;
    const struct event_consumer_end *end = RECORD_LAST(e->record, consumer_end);
    const char *error =
        end != NULL && end->text[0] != '\0' ? arena_printf(e->arena, " (%s)", end->text) : "";
    const char *missed = count_text(e->arena, changes->outstanding, "transaction");

    if (changes->lost.after_failover && strcmp(e->start->slots, "none") == 0) {
        check_warning(e->result,
                      "the failover lost the slot, as `slots: none` allows; %s not delivered",
                      missed);
    } else if (changes->lost.node != NULL) {
        reasons_add(e->of_slot, "the slot was missing or invalidated on %s%s", changes->lost.node,
                    error);
        check_failed_by(e->result, changes->lost.at_ns);
    } else if (changes->stalled) {
        reasons_add(e->of_slot, "the stream stalled, with %s not delivered%s", missed, error);
    } else if (!changes->caught_up) {
        reasons_add(&e->doubts,
                    "the consumer ended before it had caught up with the final primary%s", error);
    }
    RECORD_EACH (e->record, slot_unusable, copy) {
        reasons_add(e->of_slot, "the slot was not ready for another failover at step %s: %s",
                    copy->step, copy->text);
        check_failed_by(e->result, record_time(e->record, &copy->head).value);
    }
}

static void evaluate_delay(struct evaluation *e)
{
    struct interval ns = e->changes.delay_ns;
    enum limit_outcome outcome =
        interval_at_most(ns, (double) (e->start->delay_ms.value * NS_PER_MS));

    e->result->figures->promises[PROMISED_STREAM_DELAY] = (struct promise_figure){
        .outcome = outcome == LIMIT_EXCEEDED && e->of_gaps == &e->failures ? OUTCOME_BROKEN
                   : outcome == LIMIT_MET && e->doubts.count + e->failures.count == 0
                       ? OUTCOME_KEPT
                       : OUTCOME_DOUBTFUL,
        .value = KNOWN(ns.high / NS_PER_MS),
        .resolution = (ns.high - ns.low) / NS_PER_MS};
    if (e->start->delay_ms.known && outcome == LIMIT_EXCEEDED)
        check_failed_by(e->result, e->changes.delayed_ns + e->start->delay_ms.value * NS_PER_MS);
    if (e->start->delay_ms.known && outcome != LIMIT_MET)
        reasons_add(outcome == LIMIT_EXCEEDED ? e->of_gaps : &e->doubts,
                    "a transaction was delivered %s%.3f s after its acknowledgment, limit %.3f s",
                    outcome == LIMIT_EXCEEDED ? "" : "up to ", ns.high / NS_PER_SECOND,
                    (double) e->start->delay_ms.value / 1000);
}

static const char *report_figures(struct evaluation *e)
{
    const struct changes *changes = &e->changes;
    struct check_result *result = e->result;
    uint64_t wrong = changes->gaps.count + (e->start->allow_phantoms ? 0 : changes->phantoms.count);

    result->value = json_integer((json_int_t) wrong);
    result->bound = json_integer(0);
    result->resolution = json_integer(0);
    result->unit = "transactions";
    check_detail(result, "delivered", json_integer((json_int_t) changes->delivered));
    check_detail(result, "duplicates", json_integer((json_int_t) changes->duplicates));
    check_detail(result, "outstanding", json_integer((json_int_t) changes->outstanding));
    check_detail(result, "outage_ms", ms_json(changes->outage_ns));
    check_detail(result, "delay_p99_ms", ms_json(changes->delay_p99_ns));
    check_detail(result, "delay_max_ms", ms_json((int64_t) changes->delay_ns.high));
    EACH (outage, changes->outages) {
        struct lane_span span = {"stream", "no changes", false, outage->from_ns, outage->until_ns};

        ROOM_APPEND(result->figures->lane_spans, e->arena, span);
    }
    return arena_printf(
        e->arena, "%s delivered, %s; longest outage %.3f s; delay p99 %.3f s, at most %.3f s",
        count_text(e->arena, changes->delivered, "transaction"),
        count_text(e->arena, changes->duplicates, "duplicate"), in_ms(changes->outage_ns) / 1000,
        in_ms(changes->delay_p99_ns) / 1000, changes->delay_ns.high / NS_PER_SECOND);
}

/* Only an HA manager that keeps the slot creates it anew. */
static void weigh_removal(struct evaluation *e)
{
    e->of_slot = e->of_gaps = &e->failures;
    RECORD_EACH (e->record, slot_end, slot) {
        if (slot->held)
            continue;
        reasons_add(&e->doubts, "%s", slot->text);
        e->of_slot = &e->doubts;
        if (strcmp(e->start->slots, "native") != 0 && strcmp(e->start->slots, "none") != 0)
            e->of_gaps = &e->doubts;
    }
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *err)
{
    struct evaluation e = {.record = analysis->record,
                           .arena = analysis->arena,
                           .start = RECORD_LAST(analysis->record, consumer_start),
                           .result = result,
                           .failures.arena = analysis->arena};

    result->evidence = "ledger/" CONSUMER_FILE;
    if (e.start == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the run had no consumer of the change stream");
    e.changes = changes_of(analysis, e.start->lag_ms * NS_PER_MS);
    e.doubts = commits_of(analysis)->problems;
    bool ledgers_complete = e.doubts.count == 0;
    weigh_removal(&e);
    evaluate_transactions(&e, ledgers_complete);
    if (e.changes.problem != NULL || e.changes.delivered == 0)
        reasons_add(&e.doubts, "%s",
                    e.changes.problem != NULL ? e.changes.problem : "nothing was delivered");
    evaluate_slot(&e);
    result->figures->promises[PROMISED_SLOTS].outcome = e.failures.count > 0 ? OUTCOME_BROKEN
                                                        : e.doubts.count > 0 ? OUTCOME_DOUBTFUL
                                                                             : OUTCOME_KEPT;
    evaluate_delay(&e);
    check_conclude_from(result, &e.failures, &e.doubts, report_figures(&e));
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "lag",
     .type = PARAM_DURATION,
     .fallback = "0s",
     .minimum = 0,
     .maximum = 60000,
     .help = "how far the consumer stays behind; it loses that backlog with its connection"},
    {.name = NULL},
};

const struct check check_change_stream = {
    .name = "change-stream",
    .summary = "a consumer of the change stream gets every commit in order, and nothing else",
    .method = "A consumer reads the workload's table with pgoutput from one slot. What it received "
              "is compared with the ledgers and the final primary.",
    .details = "A transaction that is missing, torn or out of order fails the check, and "
               "duplicates are counted. The promise decides about a lost slot, a late delivery, "
               "and a transaction that is not on the final primary. The check also fails if the "
               "consumer makes no progress for 70 s toward a last transaction that Ordeal commits "
               "after the load. The parameter lag does not count as delay.",
    .advice = "result.json lists the transactions. Run `ordeal doctor`, and see docs/consumers.md.",
    .negative_control = "tests/calibration/test_calibration_consumers.c: a slot that skips commits",
    .params = params,
    .by_name = true,
    .limitation = "Only inserts into one table are decoded, and only through Ordeal's own slot.",
    .example = "lag=3s",
    .needs = CHECK_NEEDS_CONSUMER,
    .needs_agents = true,
    .evaluate = evaluate,
};
