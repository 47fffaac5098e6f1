/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Writes return at 6.8 s, the cluster has recovered at 7 s, and the load ends at 10 s. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_result.h"

static struct run_builder *watched_run(void)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_drop(run, "recovered");
    run_event_in_time(run, 7000, "recovered",
                      json_pack("{s:i, s:i}", "ms", 100, "resolution_ms", 10));
    json_object_set_new(run_find(run, "load.end"), "attempts",
                        json_pack("{s:I, s:b, s:[{s:s, s:s}]}", "watched_ns",
                                  (json_int_t) run_client_ns(RUN_END_MS), "old_agent", false,
                                  "errors", "sqlstate", "53300", "message", "too many clients"));
    return run;
}

static struct result *evaluate(struct arena *arena, struct run_builder *run)
{
    struct result *result = NULL;
    struct error err = {0};

    run_write(run);
    ck_assert_msg(result_evaluate(arena, run->folder, &result, &err) == STATUS_OK, "%s",
                  err.message);
    run_free(run);
    return result;
}

static void few_attempts(struct run_builder *run)
{
    run_drop(run, "recovered");
    run_event_in_time(run, 9900, "recovered",
                      json_pack("{s:i, s:i}", "ms", 100, "resolution_ms", 10));
}

static void old_run(struct run_builder *run)
{
    json_object_del(run_find(run, "load.end"), "attempts");
}

static void other_check(struct run_builder *run)
{
    run_param(run, "recovery", "max", 60000);
    json_object_clear(
        json_object_get(json_array_get(json_object_get(run_scenario(run), "method"), 0), "expect"));
}

static void exhausts(struct run_builder *run)
{
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "failover-time",
                        json_pack("{s:s}", "new-connections", "reported"));
}

static void fault_holds(struct run_builder *run)
{
    json_object_set_new(run_find(run, "fault.injected"), "f1_ns",
                        json_integer(run_node_ns("n1", 9000)));
}

static void undone_early(struct run_builder *run)
{
    json_object_set_new(run_find(run, "fault.undone"), "undone_ns",
                        json_integer(run_node_ns("n1", 5500)));
}

static void yields(struct run_builder *run)
{
    run_event_in_time(
        run, 9000, "load.reduced",
        json_pack("{s:b, s:b, s:s}", "stopped", false, "yielded", true, "text", "full"));
}

/* A new connection every 5 ms; 440 of them come more than a second after the outage. */
static const struct {
    int from_ms, every_ms, count;
    void (*plant)(struct run_builder *run);
    bool fails;
    size_t periods;
} shares[] = {
    {0, 0, 0, NULL, false, 0},
    {8000, 60, 23, NULL, true, 1},
    {8000, 60, 21, NULL, false, 1},
    {9920, 20, 3, few_attempts, true, 0},
    {9920, 20, 2, few_attempts, false, 0},
    {7000, 10, 70, NULL, false, 0},
    {7000, 10, 70, undone_early, false, 0},
    {1000, 10, 150, NULL, false, 1},
    {1000, 5, 300, NULL, false, 0},
    {8000, 10, 150, old_run, false, 0},
    {8000, 10, 150, other_check, true, 1},
    {8000, 10, 150, exhausts, false, 0},
    {8000, 10, 150, fault_holds, false, 0},
    {8000, 10, 150, yields, false, 0},
};

START_TEST(a_share_of_new_connections_fails)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = watched_run();

    if (shares[_i].plant != NULL)
        shares[_i].plant(run);
    for (int i = 0, at_ms = shares[_i].from_ms; i < shares[_i].count;
         i++, at_ms += shares[_i].every_ms)
        run_fail(run,
                 &(struct run_failure){at_ms, at_ms + 5, .only_new = true, .sqlstate = "53300"});
    const struct result *result = evaluate(arena, run);
    const struct first_attempts *found = result->figures.attempts;
    ck_assert_msg(result->verdict == (shares[_i].fails ? RUN_FAIL : RUN_PASS), "%s",
                  result->reason);
    ck_assert_uint_eq(found != NULL ? found->periods.count : 0, shares[_i].periods);
    if (shares[_i].fails || shares[_i].periods > 0)
        ck_assert_ptr_nonnull(strstr(shares[_i].fails ? result->reason : result->warnings.items[0],
                                     "too many clients (SQLSTATE 53300)"));
}
END_TEST

/* Node 1 is the new primary; node 2 acknowledges nothing. */
START_TEST(writes_that_are_held_back_fail_only_where_the_server_hangs)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = watched_run();

    for (int at_ms = 8000; at_ms < 9500; at_ms += 10)
        run_fail(run, &(struct run_failure){at_ms, at_ms + 5, .only_new = true,
                                            .sqlstate = LEDGER_BACKLOG, .node = (uint16_t) _i});
    const struct result *result = evaluate(arena, run);
    ck_assert_msg(result->verdict == (_i == 1 ? RUN_PASS : RUN_FAIL), "%s", result->reason);
}
END_TEST

START_TEST(retries_and_skipped_standbys_do_not_count)
{
    struct ledger_record outcome = {.class = LEDGER_UNSENT, .scheduled_ns = 1, .sent_ns = 2};

    ck_assert_int_eq(ledger_first_failure_ns(&outcome, LEDGER_ENDPOINT_NEW, true), 1);
    ck_assert_int_eq(ledger_first_failure_ns(&outcome, LEDGER_WORKLOAD, true), 0);
    outcome.phase = LEDGER_IN_TRANSACTION;
    ck_assert_int_eq(ledger_first_failure_ns(&outcome, LEDGER_WORKLOAD, false), 2);
    ck_assert_int_eq(ledger_first_failure_ns(&outcome, LEDGER_ENDPOINT_OLD, true), 2);
    ck_assert_int_eq(ledger_first_failure_ns(&outcome, LEDGER_ENDPOINT_OLD, false), 0);
    ck_assert_int_eq(ledger_first_failure_ns(&outcome, LEDGER_DIRECT, true), 0);
}
END_TEST

static const struct {
    enum ledger_ending ending;
    uint32_t timeline;
    int until_ms, hanging;
} kept[] = {{LEDGER_KEPT_ANSWERED, 1, 9000, 1},
            {LEDGER_KEPT_ANSWERED, 1, 8500, 0},
            {LEDGER_KEPT_ANSWERED, 2, 9900, 0},
            {LEDGER_KEPT_SILENT, 2, 9900, 1}};

START_TEST(a_session_hangs_while_others_write)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = watched_run();
    struct ledger_record end = {.kind = LEDGER_SESSION_END,
                                .client = 1,
                                .seq = LEDGER_UNANSWERED,
                                .done_ns = run_client_ns(7500)};

    run_record(run, 0, end);
    end.seq = LEDGER_HOST_SILENT; /* in a run with a fault */
    run_record(run, 0, end);
    run_record(run, 0,
               (struct ledger_record){.kind = LEDGER_SESSION_END,
                                      .seq = kept[_i].ending,
                                      .timeline = kept[_i].timeline,
                                      .sent_ns = run_client_ns(5000),
                                      .scheduled_ns = end.done_ns,
                                      .done_ns = run_client_ns(kept[_i].until_ms)});
    const struct result *result = evaluate(arena, run);
    ck_assert_msg(result->verdict == RUN_PASS, "%s", result->reason);
    ck_assert_int_eq(result->figures.attempts->hanging, kept[_i].hanging);
    ck_assert_int_eq(result->figures.attempts->host_silent, 0);
}
END_TEST

START_TEST(what_an_old_agent_cannot_see_is_named)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = watched_run();

    json_object_set_new(json_object_get(run_find(run, "load.end"), "attempts"), "old_agent",
                        json_true());
    const struct check_result *check = &result_check(evaluate(arena, run), "failover-time")->result;
    ck_assert_ptr_nonnull(strstr(check_texts(arena, check->unjudged).items[0], "newer than 1.0"));
    ck_assert(json_is_null(
        json_object_get(json_object_get(check->details, "first_attempts"), "hanging_sessions")));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("first attempts");
    TCase *cases = tcase_create("rules");

    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_share_of_new_connections_fails, 0, countof(shares));
    tcase_add_loop_test(cases, writes_that_are_held_back_fail_only_where_the_server_hangs, 1, 3);
    tcase_add_test(cases, retries_and_skipped_standbys_do_not_count);
    tcase_add_loop_test(cases, a_session_hangs_while_others_write, 0, countof(kept));
    tcase_add_test(cases, what_an_old_agent_cannot_see_is_named);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
