/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What reports say about predictions, phases, the watchdog, warnings, the RPO and the logs. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct arena *arena;
static json_t *result;
static const char *summary;

static void setup(void)
{
    arena = arena_new();
    result = NULL;
}

static void teardown(void)
{
    json_decref(result);
    arena_free(arena);
}

/* Sets `result` and `summary`, and keeps the run. */
static void evaluate(struct run_builder *run, enum run_verdict verdict)
{
    const struct result *evaluated = run_result(arena, run);

    json_decref(result);
    result = result_json(evaluated);
    summary = run_report(evaluated, &report_full);
    ck_assert_msg(evaluated->verdict == verdict, "%.1500s", summary);
}

static void expect(struct run_builder *run, enum run_verdict verdict, const char *part)
{
    evaluate(run, verdict);
    expect_words(summary, part);
    run_free(run);
}

static const json_t *failover(const char *name)
{
    return json_object_get(json_object_get(result, "failover"), name);
}

static struct run_builder *standard(void)
{
    return run_standard(&(struct run_plan){0});
}

/* --- prediction and phases -------------------------------------------------------------------- */

static struct run_builder *predict(struct run_builder *run, const char *step, int min_ms,
                                   int max_ms)
{
    run_event_in_time(run, 4990, "ha.prediction",
                      json_pack("{s:s, s:s, s:i, s:i, s:[{s:s, s:i, s:i}]}", "step", step,
                                "failure", "node", "min_ms", min_ms, "max_ms", max_ms, "phases",
                                "name", "lock expiry", "min_ms", 500, "max_ms", 900));
    return run;
}

START_TEST(a_miss_does_not_change_the_verdict)
{
    expect(predict(standard(), "kill", 1000, 2000), RUN_PASS,
           "predicted 1.0 to 2.0 s (failure: node); measured 1.804 s, inside the window\n"
           "            lock expiry 0.5 to 0.9 s\n");
    ck_assert(json_is_true(json_object_get(failover("predicted"), "inside")));
    ck_assert_int_eq(json_number(failover("predicted"), "max_ms", 0), 2000);
    expect(predict(standard(), "kill", 1000, 1800), RUN_PASS, "outside the window");
    expect(predict(standard(), "kill", 1900, 3000), RUN_PASS, "outside the window");
    ck_assert(json_is_false(json_object_get(failover("predicted"), "inside")));
}
END_TEST

START_TEST(the_prediction_is_that_of_the_reported_step)
{
    struct run_builder *run = run_standard(
        &(struct run_plan){.outage_ms = 900, .second_ms = 8000, .second_outage_ms = 1200});

    expect(predict(predict(run, "kill", 100, 200), "again", 1000, 2000), RUN_PASS,
           "measured 1.204 s, inside");
    expect(predict(standard(), "other", 1000, 2000), RUN_PASS, "failover  1.804 s");
    ck_assert(json_is_null(failover("predicted")));
}
END_TEST

START_TEST(a_prediction_without_a_failover)
{
    expect(predict(run_standard(&(struct run_plan){.no_failover = true}), "kill", 1000, 2000),
           RUN_PASS, "measured 1.804 s, inside");
    expect(predict(run_standard(&(struct run_plan){.never_back = true}), "kill", 1000, 2000),
           RUN_FAIL, "writes did not return within the window");
}
END_TEST

START_TEST(the_advice_is_shown)
{
    struct run_builder *run = standard();

    run_event_in_time(run, 100, "ha.settings", json_pack("{s:s}", "failover_advice", "lower ttl"));
    expect(run, RUN_PASS, "  advice    lower ttl\n");
    ck_assert_str_eq(json_text(result, "failover_advice", ""), "lower ttl");
}
END_TEST

/* Detection is at 6.0 s, the election at 6.6 s, the promotion at 6.7 s, routing at 6.79 s. */
static struct run_builder *with_lock(int64_t expire_ms, int64_t sync_ms)
{
    struct run_builder *run = standard();

    run_drop(run, "ha.fence");
    run_event_in_time(run, expire_ms, "ha.expire", NULL);
    run_event_in_time(run, sync_ms, "ha.sync", NULL);
    return run;
}

START_TEST(routing_may_be_seen_late)
{
    struct run_builder *run = standard();

    run_drop(run, "ha.route");
    run_event_in_time(run, 8400, "ha.route", NULL);
    expect(run, RUN_PASS, "promote 100 ms, route 103 ms, reconnect 0 ms");
}
END_TEST

/* The member that lost the race for the lock may not answer until the request times out. */
START_TEST(the_election_may_be_seen_late)
{
    struct run_builder *run = with_lock(6500, 6750);

    run_drop(run, "ha.elect");
    run_event_in_time(run, 9800, "ha.elect", json_pack("{s:s}", "node", "n2"));
    expect(run, RUN_PASS, "expire 1501 ms, elect 200 ms, promote 0 ms, sync 50 ms");
    run = with_lock(9800, 6750);
    run_drop(run, "ha.elect");
    run_event_in_time(run, 9801, "ha.elect", json_pack("{s:s}", "node", "n2"));
    expect(run, RUN_PASS, "expire 1701 ms, elect 0 ms, promote 0 ms, sync 50 ms");
}
END_TEST

START_TEST(phases_add_up_in_any_order)
{
    expect(with_lock(6500, 6750), RUN_PASS,
           "expire 1501 ms, elect 100 ms, promote 100 ms, sync 50 ms, route 40 ms, "
           "reconnect 13 ms");
    expect(with_lock(6650, 7000), RUN_PASS,
           "expire 1601 ms, elect 0 ms, promote 100 ms, sync 90 ms, route 0 ms, "
           "reconnect 13 ms");
}
END_TEST

/* --- lines that must agree -------------------------------------------------------------------- */

START_TEST(a_failover_is_an_outage_however_short)
{
    expect(run_standard(&(struct run_plan){.outage_ms = 4}), RUN_PASS,
           "failed over from n1 to n2 outage writes unavailable for 0.0");
}
END_TEST

START_TEST(several_outages_have_their_total)
{
    struct run_builder *run = run_standard(
        &(struct run_plan){.outage_ms = 600, .second_ms = 8000, .second_outage_ms = 700});

    expect_words(run_report(run_result(arena, run), &report_html),
                 "<dd>1.3 s</dd><dd>in total, in 2 outages</dd>");
    expect(run, RUN_PASS, "without writes, in 2 outages");
}
END_TEST

START_TEST(a_loss_that_the_promise_allows_is_not_called_zero)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.promise = "local", .level = LEDGER_LOCAL});

    for (uint32_t client = 1; client <= 2; client++)
        run_absent(run, NULL, client, run_last_before(run, client, LEDGER_ACKED, RUN_FAULT_MS));
    const char *text = run_report(run_result(arena, run), &report_full);
    expect_words(text, "2 lost");
    ck_assert(!has_words(text, "measured 0 transactions,"));
    run_free(run);
}
END_TEST

/* --- the watchdog ----------------------------------------------------------------------------- */

/* A freeze of n1 that ended early, was not seen at its end, and silenced the agent. */
static struct run_builder *cut_short(const char *fenced_node, int64_t fenced_ms)
{
    struct run_builder *run = standard();
    json_t *injected = run_find(run, "fault.injected");

    json_object_set_new(injected, "holds", json_true());
    json_object_set_new(injected, "hold_ms", json_integer(4000));
    json_object_set_new(run_find(run, "fault.heartbeats"), "slowest_ns",
                        json_integer(9 * NS_PER_SECOND));
    run_event_in_time(run, 6700, "fault.observed",
                      json_pack("{s:s, s:{s:s, s:s}}", "uid", "kill-n1", "effect", "state",
                                "unknown", "text", "no answer"));
    run_event_in_time(
        run, fenced_ms, "ha.fence",
        json_pack("{s:s, s:s, s:b}", "node", fenced_node, "path", "watchdog", "fenced", 1));
    return run;
}

START_TEST(a_reset_ends_a_fault_without_doubt)
{
    expect(cut_short("n1", 6000), RUN_PASS, "the watchdog reset the node");
    expect(cut_short("n1", 9000), RUN_PASS, "the watchdog reset the node");
    expect(cut_short("n3", 6000), RUN_INCONCLUSIVE, "did not last");
    expect(cut_short("n1", 4000), RUN_INCONCLUSIVE, "did not answer for 9.0 s");
}
END_TEST

/* Held for 1.8 s of at most 55 s; Ordeal asks for the undo at `asked_ms`. */
static struct run_builder *held(bool until_failover, int64_t asked_ms)
{
    struct run_builder *run = standard();
    json_t *injected = run_find(run, "fault.injected");
    json_t *step = json_array_get(json_object_get(run_scenario(run), "method"), 0);

    json_object_set_new(step, "until-failover", json_boolean(until_failover));
    json_object_set_new(injected, "holds", json_true());
    json_object_set_new(injected, "hold_ms", json_integer(55000));
    run_event_in_time(run, asked_ms, "fault.undo", json_pack("{s:s}", "uid", "kill-n1"));
    return run;
}

START_TEST(until_failover_may_end_early_when_ordeal_ends_it)
{
    expect(held(true, 6790), RUN_PASS, "for 1.8 s");
    expect(held(true, 9000), RUN_INCONCLUSIVE, "was undone after 1.8 s of 55.0 s");
    expect(held(false, 6790), RUN_INCONCLUSIVE, "was undone after 1.8 s of 55.0 s");
}
END_TEST

static struct run_builder *unfenced(bool uses_dcs)
{
    struct run_builder *run = standard();

    json_object_set_new(run_topology(run), "ha",
                        json_pack("{s:b, s:b}", "ordeal_repoints", 0, "uses_dcs", uses_dcs));
    json_object_set_new(run_find(run, "ha.fence"), "fenced", json_false());
    run_event_in_time(run, 10, "preflight",
                      json_pack("{s:s, s:s, s:s}", "level", "warn", "finding", "no-fence", "text",
                                "stays unfenced"));
    return run;
}

START_TEST(a_manager_with_a_leader_lock_needs_no_fence)
{
    expect(unfenced(false), RUN_PASS, "n1 was not fenced");
    ck_assert_uint_eq(json_array_size(json_object_get(result, "weaknesses")), 2);
    expect(unfenced(true), RUN_PASS, "PASS");
    ck_assert_uint_eq(json_array_size(json_object_get(result, "weaknesses")), 0);
}
END_TEST

/* --- warnings, RPO, logs ---------------------------------------------------------------------- */

START_TEST(warnings_of_checks_are_shown)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.no_failover = true,
                                        .outage_ms = 1,
                                        .expect = json_pack("{s:s}", "writes", "continue"),
                                        .checks = json_pack("{s:{}}", "failover-time")});

    run_fail(run, &(struct run_failure){
                      .from_ms = 5100, .until_ms = 6600, .only_new = true, .took_ms = 1000});
    expect(run, RUN_PASS, "\n  failover-time: new connections were unavailable for 1.5");
    ck_assert_ptr_nonnull(strstr(summary, "only new connections waited"));
    ck_assert_uint_eq(json_array_size(json_object_get(result, "weaknesses")), 1);
}
END_TEST

START_TEST(the_rpo_is_shown_under_local_durability)
{
    struct run_builder *run = run_standard(&(struct run_plan){.promise = "local"});
    uint64_t seq = run_last_before(run, 1, LEDGER_ACKED, RUN_FAULT_MS);

    run_outcome(run, 1, seq)->lsn = run_lsn(RUN_FAULT_MS) + 64;
    run_absent(run, NULL, 1, seq);
    expect(run, RUN_PASS, "1 acknowledged commits lost, at least 64 bytes of WAL\n");
    expect(standard(), RUN_PASS, "PASS");
    ck_assert_ptr_null(strstr(summary, "  RPO "));
}
END_TEST

static bool names_logs(bool collected)
{
    struct run_builder *run = standard();
    const char *logs = arena_printf(arena, "%s/logs", run->folder);

    if (collected)
        ck_assert_int_eq(mkdir(logs, 0755), 0);
    evaluate(run, RUN_PASS);
    rmdir(logs);
    run_free(run);
    return strstr(summary, logs) != NULL;
}

START_TEST(the_full_report_names_the_logs)
{
    ck_assert(names_logs(true));
    ck_assert(!names_logs(false));
}
END_TEST

TEST_MAIN("report, availability", 60, setup, teardown, routing_may_be_seen_late,
          the_election_may_be_seen_late, until_failover_may_end_early_when_ordeal_ends_it,
          a_miss_does_not_change_the_verdict, the_prediction_is_that_of_the_reported_step,
          a_prediction_without_a_failover, the_advice_is_shown, phases_add_up_in_any_order,
          a_failover_is_an_outage_however_short, several_outages_have_their_total,
          a_loss_that_the_promise_allows_is_not_called_zero, a_reset_ends_a_fault_without_doubt,
          a_manager_with_a_leader_lock_needs_no_fence, warnings_of_checks_are_shown,
          the_rpo_is_shown_under_local_durability, the_full_report_names_the_logs)
