/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What reports get from the analysis of outages, and what incomplete evidence does to it. */
#include <check.h>
#include <math.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/outage/service.h"
#include "orchestrator/analysis/outage/traffic.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

static struct run_builder *run;
static struct judged judged;

static void teardown(void)
{
    judged_free(&judged);
    run_free(run);
}

static const struct availability *evaluate(json_t *params, enum verdict verdict, const char *part)
{
    judged = run_judge(run, "failover-time", params);
    ck_assert_msg(judged.result.verdict == verdict && strstr(judged.result.text, part) != NULL,
                  "%s: %s", verdict_name(judged.result.verdict), judged.result.text);
    return &judged.result.figures->availability;
}

static void assert_near(int64_t ns, int64_t ms)
{
    ck_assert_double_eq_tol(in_ms(ns - run_client_ns(0)), (double) ms, 6);
}

/* --- availability ----------------------------------------------------------------------------- */

START_TEST(figures_of_a_failover)
{
    run = run_standard(&(struct run_plan){0});
    run_event_in_time(run, 4990, "ha.prediction",
                      json_pack("{s:s, s:i, s:i}", "step", "kill", "min_ms", 0, "max_ms", 1500));
    const struct availability *figures = evaluate(NULL, VERDICT_PASS, "write outage 1.807 s");
    int64_t phases_ns = 0;

    ck_assert(figures->measured && figures->interrupted && !figures->open);
    ck_assert_int_eq(figures->outage_ns, 1807 * NS_PER_MS);
    ck_assert_int_eq(figures->resolution_ns, 5 * NS_PER_MS);
    ck_assert_uint_eq(figures->outages.count, 1);
    assert_near(figures->outages.items[0].begin_ns, 5000);
    assert_near(figures->outages.items[0].end_ns, 6800);
    ck_assert(figures->failover_ns.known);
    ck_assert_int_eq(figures->failover_ns.value, 1804 * NS_PER_MS);
    EACH (phase, figures->phases)
        phases_ns += phase->ns;
    ck_assert_int_eq(phases_ns, figures->failover_ns.value);
    ck_assert_str_eq(figures->phases.items[0].name, "detect");
    ck_assert(figures->prediction_missed && !figures->prediction_met);
    ck_assert_int_eq(figures->predicted_measure_ns.value, 1804 * NS_PER_MS);
}
END_TEST

static void baseline_with_gap(int64_t ms)
{
    run = run_standard(&(struct run_plan){.no_fault = true});
    run_skip(run, 0, 3000, 3000 + ms);
}

START_TEST(jitter_is_no_outage)
{
    baseline_with_gap(110);
    const struct availability *figures =
        evaluate(NULL, VERDICT_PASS, "no outage (longest gap between commits 112.0 ms)");

    ck_assert(figures->measured && !figures->interrupted && !figures->failover_ns.known);
    ck_assert_uint_eq(figures->outages.count, 0);
    ck_assert_int_eq(figures->outage_ns, 112 * NS_PER_MS);
    ck_assert_double_eq(json_number_value(judged.result.value), 112);
}
END_TEST

START_TEST(a_stall_without_a_fault_is_an_outage)
{
    run = run_standard(&(struct run_plan){.no_fault = true});
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (record->kind == LEDGER_OUTCOME && record->done_ns > run_client_ns(3001) &&
            record->done_ns < run_client_ns(3301))
            record->done_ns = run_client_ns(3301);
    }
    ck_assert(evaluate(NULL, VERDICT_PASS, "write outage 0.300 s")->interrupted);
    judged_free(&judged);
    evaluate(json_pack("{s:i}", "max", 200), VERDICT_FAIL, "exceeds the limit");
}
END_TEST

START_TEST(a_short_gap_with_errors_is_an_outage_and_has_a_limit)
{
    run = run_standard(&(struct run_plan){.no_fault = true});
    run_fail(run, &(struct run_failure){.from_ms = 3000, .until_ms = 3110});
    ck_assert(evaluate(NULL, VERDICT_PASS, "write outage 0.112 s")->interrupted);
    judged_free(&judged);
    evaluate(json_pack("{s:i}", "max", 80), VERDICT_FAIL, "exceeds the limit");
}
END_TEST

START_TEST(a_gap_over_a_low_limit_is_an_outage)
{
    baseline_with_gap(110);
    ck_assert(evaluate(json_pack("{s:i}", "max", 80), VERDICT_INCONCLUSIVE, "write outage 0.112 s")
                  ->interrupted);
}
END_TEST

START_TEST(rejected_connections_do_not_turn_jitter_into_an_outage)
{
    run = run_standard(&(struct run_plan){.no_fault = true});
    run_fail(run, &(struct run_failure){.from_ms = 2000, .until_ms = 4000, .only_new = true});
    run_skip(run, RUN_OLD_PROBE, 3000, 3110);
    for (uint32_t client = 1; client <= RUN_WORKLOAD; client++)
        run_skip(run, client, 3000, 3110);
    const struct availability *figures =
        evaluate(json_pack("{s:s}", "new-connections", "reported"), VERDICT_PASS, "no outage");
    ck_assert(!figures->interrupted && figures->new_connections_ns.known);
    ck_assert_int_eq(figures->new_connections_ns.value, 2005 * NS_PER_MS);
}
END_TEST

/* --- series and terms ------------------------------------------------------------------------- */

static double value_at(const char *name, int64_t at_ms)
{
    struct time_grid grid = time_grid_over(judged.arena, run_client_ns(0), run_client_ns(12000));

    traffic_series(analysis_new(judged.record, judged.arena), &grid);
    for (const struct time_series *series = grid.first; series != NULL; series = series->next)
        if (strcmp(series->name, name) == 0)
            return series->values[time_grid_index(&grid, run_client_ns(at_ms))];
    ck_abort_msg("no series %s", name);
}

START_TEST(traffic_over_time)
{
    run = run_standard(&(struct run_plan){0});
    run_outcome(run, 1, 210)->done_ns += 30 * NS_PER_MS;
    evaluate(NULL, VERDICT_PASS, "");
    ck_assert_double_eq(value_at("commits", 2100), 400);
    ck_assert_double_eq(value_at("latency_p50", 2100), 2);
    ck_assert_double_eq(value_at("latency_p99", 2100), 2);
    ck_assert_double_eq(value_at("failed_attempts", 2100), 0);
    ck_assert_double_eq(value_at("commits", 6100), 0);
    ck_assert_double_eq(value_at("failed_attempts", 6100), 800);
    ck_assert(isnan(value_at("latency_p50", 6100)));
    ck_assert(isnan(value_at("commits", 11000)) && isnan(value_at("failed_attempts", 11000)));
    judged_free(&judged);
    run_outcome(run, 2, 210)->done_ns += 40 * NS_PER_MS; /* the second one in a hundred */
    evaluate(NULL, VERDICT_PASS, "");
    ck_assert_double_eq(value_at("latency_p99", 2100), 32);
}
END_TEST

START_TEST(service_has_the_writes_that_were_due_in_its_time)
{
    run = run_standard(&(struct run_plan){.no_fault = true});
    run_outcome(run, 1, 150)->done_ns += 3 * NS_PER_SECOND;
    evaluate(NULL, VERDICT_PASS, "");
    const struct outage *outage = outage_of(analysis_new(judged.record, judged.arena));
    ck_assert_uint_eq(service_measure(outage, run_client_ns(1000), run_client_ns(2000)).count, 400);
}
END_TEST

static struct primary_terms terms(void)
{
    judged = run_judge(run, "failover-time", NULL);
    return primary_terms(analysis_new(judged.record, judged.arena));
}

static void assert_term(const struct primary_term *term, const char *node, uint32_t timeline,
                        int64_t from_ms, int64_t to_ms)
{
    ck_assert_str_eq(term->node, node);
    ck_assert_uint_eq(term->timeline, timeline);
    assert_near(term->from_ns, from_ms);
    assert_near(term->to_ns, to_ms);
}

START_TEST(terms_of_two_primaries_overlap)
{
    run = run_standard(&(struct run_plan){.old_writer_until = 7005});
    struct primary_terms found = terms();

    ck_assert_uint_eq(found.count, 2);
    assert_term(&found.items[0], "n1", 1, 0, 7005);
    assert_term(&found.items[1], "n2", 2, 6700, 11100); /* from ha.promote to `timeline` */
}
END_TEST

START_TEST(a_term_ends_when_the_node_is_down_and_not_in_a_stall)
{
    run = run_standard(&(struct run_plan){.no_failover = true});
    run_event_in_time(run, 5500, "member", json_pack("{s:s, s:s}", "node", "n2", "role", "down"));
    ck_assert_uint_eq(terms().count, 1);
    judged_free(&judged);
    run_event_in_time(run, 5500, "member", json_pack("{s:s, s:s}", "node", "n1", "role", "down"));
    struct primary_terms found = terms();
    ck_assert_uint_eq(found.count, 2);
    assert_term(&found.items[0], "n1", 1, 0, 5000);
    assert_term(&found.items[1], "n1", 1, 6800, 11100);
}
END_TEST

/* --- incomplete evidence ---------------------------------------------------------------------- */

static void assert_latency_unknown(const char *part)
{
    judged_free(&judged);
    judged = run_judge(run, "latency", NULL);
    ck_assert_int_eq(judged.result.verdict, VERDICT_INCONCLUSIVE);
    ck_assert_msg(strstr(judged.result.text, part) != NULL, "%s", judged.result.text);
}

START_TEST(a_ledger_was_not_copied)
{
    run = run_standard(&(struct run_plan){0});
    run_event_in_time(run, 11000, "ledger.missing",
                      json_pack("{s:s, s:s}", "node", "c1", "file", "c1-worker-2.ledger"));
    evaluate(NULL, VERDICT_INCONCLUSIVE, "c1-worker-2.ledger");
    ck_assert(isnan(value_at("commits", 2100)));
    assert_latency_unknown("c1-worker-2.ledger");
}
END_TEST

/* The writes after the outage are in the part that is lost. */
START_TEST(a_cut_ledger_proves_no_outage)
{
    run = run_standard(&(struct run_plan){0});
    while (run->ledgers[0].records[run->ledgers[0].count - 1].done_ns == 0 ||
           run->ledgers[0].records[run->ledgers[0].count - 1].done_ns > run_client_ns(6700))
        run->ledgers[0].count--;
    evaluate(json_pack("{s:i}", "max", 1000), VERDICT_INCONCLUSIVE, "is cut off");
}
END_TEST

START_TEST(the_history_is_missing)
{
    run = run_standard(&(struct run_plan){0});
    run_drop(run, "timeline");
    evaluate(NULL, VERDICT_INCONCLUSIVE, "timeline history");
    assert_latency_unknown("timeline history");
}
END_TEST

/* The failover would look spontaneous. */
START_TEST(the_event_of_a_fault_is_missing)
{
    run = run_standard(&(struct run_plan){0});
    run_drop(run, "fault.inject");
    run_drop(run, "fault.injected");
    evaluate(NULL, VERDICT_INCONCLUSIVE, "which faults were injected");
    assert_latency_unknown("which faults were injected");
}
END_TEST

START_TEST(the_run_was_cut_off_before_a_failover_was_due)
{
    run = run_standard(&(struct run_plan){.never_back = true});
    run_drop(run, "timeline");
    run_drop(run, "load.end");
    run_drop(run, "run.end");
    evaluate(NULL, VERDICT_INCONCLUSIVE, "the record is incomplete");
    judged_free(&judged);
    evaluate(json_pack("{s:i}", "max", 2000), VERDICT_FAIL, "the expected failover did not happen");
}
END_TEST

TEST_MAIN("check failover-time, figures", 60, NULL, teardown, figures_of_a_failover,
          jitter_is_no_outage, a_stall_without_a_fault_is_an_outage,
          a_short_gap_with_errors_is_an_outage_and_has_a_limit, a_gap_over_a_low_limit_is_an_outage,
          rejected_connections_do_not_turn_jitter_into_an_outage, traffic_over_time,
          service_has_the_writes_that_were_due_in_its_time, terms_of_two_primaries_overlap,
          a_term_ends_when_the_node_is_down_and_not_in_a_stall, a_ledger_was_not_copied,
          a_cut_ledger_proves_no_outage, the_history_is_missing, the_event_of_a_fault_is_missing,
          the_run_was_cut_off_before_a_failover_was_due)
