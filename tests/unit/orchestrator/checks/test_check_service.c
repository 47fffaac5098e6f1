/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Checks `latency` and `throughput`: service at the end and while a fault holds, against the
 * baseline. In a built run 400 writes a second are answered after 2 ms until the fault at 5 s; it
 * has recovered at 11 s.
 */
#include <check.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

static struct run_builder *run;

static void setup(void)
{
    run = run_standard(&(struct run_plan){0});
    run_param(run, "latency", "after", 200);
    run_param(run, "throughput", "after", 90);
}

static void serve(const struct run_service *service)
{
    run_serve(run, service);
}

static void expect(const char *check, int after, int during, enum verdict verdict, const char *part)
{
    json_t *params = json_pack("{s:i}", "after", after);

    if (during > 0)
        json_object_set_new(params, "during", json_integer(during));
    expect_verdict(run, check, params, verdict, part);
}

/* The fault holds until then; after an outage of so long all is as before. */
static void hold(int64_t outage_ms, int64_t until_ms)
{
    run_free(run);
    run = run_standard(&(struct run_plan){.no_failover = true, .outage_ms = outage_ms});
    json_t *injected = run_find(run, "fault.injected");
    json_object_set_new(injected, "holds", json_true());
    run_event_in_time(
        run, until_ms, "fault.undone",
        json_pack("{s:s, s:s, s:I}", "uid", json_text(injected, "uid", ""), "clock",
                  json_text(injected, "clock", "n1"), "undone_ns",
                  (json_int_t) run_node_ns(json_text(injected, "clock", "n1"), until_ms)));
    run_param(run, "latency", "after", 200);
    run_param(run, "throughput", "after", 90);
}

/* --- latency ---------------------------------------------------------------------------------- */

START_TEST(as_soon_as_before)
{
    serve(&(struct run_service){.until_ms = 14000});
    expect("latency", 200, 0, VERDICT_PASS, "at the end, p99 2.0 ms in the baseline");
}
END_TEST

START_TEST(late_at_the_end)
{
    serve(&(struct run_service){.until_ms = 14000, .late_every = 1, .late_ms = 20});
    expect("latency", 200, 0, VERDICT_FAIL, "at the end, limit 200 %");
}
END_TEST

/* What was late before every member was back does not count. */
START_TEST(late_until_the_recovery)
{
    serve(&(struct run_service){.until_ms = 10900, .late_every = 1, .late_ms = 20});
    serve(&(struct run_service){.from_ms = 11000, .until_ms = 14000});
    expect("latency", 200, 0, VERDICT_PASS, "at the end");
}
END_TEST

START_TEST(late_by_our_own_last_look)
{
    serve(&(struct run_service){.until_ms = 13500});
    run_event_in_time(run, 13550, "calm.end", json_object());
    serve(
        &(struct run_service){.from_ms = 13600, .until_ms = 14000, .late_every = 1, .late_ms = 20});
    expect("latency", 200, 0, VERDICT_PASS, "at the end");
}
END_TEST

/* One in a hundred is late: whether that is the p99 is a matter of chance. */
START_TEST(one_in_a_hundred_is_late)
{
    serve(&(struct run_service){.until_ms = 14000, .late_every = 100, .late_ms = 20});
    expect("latency", 200, 0, VERDICT_INCONCLUSIVE, "at the end");
}
END_TEST

START_TEST(a_load_that_ends_too_soon)
{
    serve(&(struct run_service){.until_ms = 11500});
    expect("latency", 200, 0, VERDICT_INCONCLUSIVE, "in the last 0.5 s");
}
END_TEST

START_TEST(late_while_it_holds)
{
    hold(20, 8500);
    run_serve(
        run, &(struct run_service){
                 .from_ms = 5500, .until_ms = 6900, .late_every = 1, .late_ms = 20, .timeline = 1});
    expect("latency", 200, 500, VERDICT_FAIL, "in step kill, limit 500 %");
}
END_TEST

/* What was due in its last half second is answered when it is over. */
START_TEST(stalled_until_it_is_undone)
{
    hold(20, 8500);
    run_serve(
        run,
        &(struct run_service){
            .from_ms = 8000, .until_ms = 8500, .late_every = 1, .late_ms = 600, .timeline = 1});
    expect("latency", 1000000, 500, VERDICT_FAIL, "in step kill, limit 500 %");
}
END_TEST

/* Without a bound it is told. */
START_TEST(late_while_it_holds_and_nobody_minds)
{
    hold(20, 8500);
    run_serve(
        run, &(struct run_service){
                 .from_ms = 5500, .until_ms = 6900, .late_every = 1, .late_ms = 20, .timeline = 1});
    expect("latency", 200, 0, VERDICT_PASS, "p99 20.0 ms in step kill, 1000 %");
}
END_TEST

static void set_instant(json_t *event, const char *name, int64_t at_ms)
{
    const char *clock = json_text(event, "clock", "n1");

    json_object_set_new(event, name, json_integer((json_int_t) run_node_ns(clock, at_ms)));
}

/* A second fault, in which nobody was late. */
START_TEST(the_worst_of_two_is_told)
{
    hold(20, 6900);
    run_serve(
        run, &(struct run_service){
                 .from_ms = 5500, .until_ms = 6900, .late_every = 1, .late_ms = 20, .timeline = 1});
    json_t *second = json_deep_copy(run_find(run, "fault.injected"));
    json_object_set_new(second, "uid", json_string("second"));
    json_object_set_new(second, "step", json_string("second"));
    set_instant(second, "f0_ns", 7200);
    set_instant(second, "f1_ns", 7201);
    json_t *undone = json_pack("{s:s, s:s}", "uid", "second", "clock", "n1");
    set_instant(undone, "undone_ns", 8700);
    run_event_in_time(run, 7220, "fault.injected", second);
    run_event_in_time(run, 8701, "fault.undone", undone);
    expect("latency", 200, 0, VERDICT_PASS, "p99 20.0 ms in step kill, 1000 %");
}
END_TEST

/* Nobody saw its end: how service was meanwhile is not known, whatever others say. */
START_TEST(one_that_was_not_seen_to_end)
{
    hold(20, 8500);
    run_drop(run, "fault.undone");
    expect("latency", 200, 500, VERDICT_INCONCLUSIVE, "the end of step kill was not recorded");
}
END_TEST

START_TEST(nothing_held)
{
    serve(&(struct run_service){.until_ms = 14000});
    expect("latency", 200, 500, VERDICT_INCONCLUSIVE, "only one-shot faults");
}
END_TEST

START_TEST(without_a_baseline)
{
    run_free(run);
    run = run_standard(&(struct run_plan){.load_from_ms = 3500});
    run_param(run, "latency", "after", 200);
    serve(&(struct run_service){.until_ms = 14000});
    expect("latency", 200, 0, VERDICT_INCONCLUSIVE, "the baseline is too short");
}
END_TEST

/* --- throughput ------------------------------------------------------------------------------- */

START_TEST(as_many_as_before)
{
    serve(&(struct run_service){.until_ms = 14000});
    expect("throughput", 90, 0, VERDICT_PASS, "400 writes/s at the end, 400 writes/s in the base");
}
END_TEST

START_TEST(fewer_at_the_end)
{
    serve(&(struct run_service){.until_ms = 14000, .kept_percent = 80});
    expect("throughput", 90, 0, VERDICT_FAIL, "80 % ± 0 % of the baseline at the end, limit 90 %");
}
END_TEST

/* n1 goes on beside the final primary: what it took is on a branch that was abandoned. */
START_TEST(writes_on_another_branch_do_not_count)
{
    serve(&(struct run_service){.until_ms = 14000, .kept_percent = 80});
    serve(&(struct run_service){.until_ms = 14000, .timeline = 1});
    expect("throughput", 90, 0, VERDICT_FAIL, "80 % ± 0 % of the baseline");
}
END_TEST

START_TEST(a_few_less_at_the_end)
{
    serve(&(struct run_service){.until_ms = 14000, .kept_percent = 94});
    expect("throughput", 90, 0, VERDICT_PASS, "at the end");
}
END_TEST

/* Half of the time, in which it either writes or does not: 50 %, more or less. */
START_TEST(fewer_while_it_holds)
{
    hold(1750, 8500);
    expect("throughput", 90, 80, VERDICT_FAIL, "in step kill, limit 80 %");
}
END_TEST

START_TEST(as_many_while_it_holds)
{
    hold(1750, 8500);
    expect("throughput", 90, 30, VERDICT_PASS, "writes/s in step kill");
}
END_TEST

/* Writes resume at 6.75 s, so half are written during the first fault and all during the second. */
START_TEST(the_step_with_the_fewest_writes_is_named)
{
    hold(1750, 8500);
    json_t *second = json_deep_copy(run_find(run, "fault.injected"));
    const char *clock = json_text(second, "clock", "n1");

    json_object_update_new(second,
                           json_pack("{s:s, s:s, s:I, s:I}", "uid", "later", "step", "later",
                                     "f0_ns", (json_int_t) run_node_ns(clock, 7000), "f1_ns",
                                     (json_int_t) run_node_ns(clock, 7010)));
    json_object_del(second, "t");
    json_object_del(second, "seq");
    run_event_in_time(run, 8400, "fault.undone",
                      json_pack("{s:s, s:s, s:I}", "uid", "later", "clock", clock, "undone_ns",
                                (json_int_t) run_node_ns(clock, 8400)));
    run_event_in_time(run, 7020, "fault.injected", second);
    expect("throughput", 90, 30, VERDICT_PASS, "writes/s in step kill");
}
END_TEST

/* Nothing is written while it holds; all is well again long before its undo has ended. */
START_TEST(a_long_undo_does_not_count)
{
    hold(1750, 9900);
    run_event_in_time(
        run, 6800, "fault.undo",
        json_pack("{s:O}", "uid", json_object_get(run_find(run, "fault.injected"), "uid")));
    expect("throughput", 1, 30, VERDICT_FAIL, "in step kill, limit 30 %");
}
END_TEST

/* Its error reaches across the bound. */
START_TEST(about_as_many_while_it_holds)
{
    hold(1750, 8500);
    expect("throughput", 90, 50, VERDICT_INCONCLUSIVE, "in step kill, limit 50 %");
}
END_TEST

/* Their bounds are for somebody to choose: a run whose scenario names no check is not held to them.
 */
START_TEST(not_asked_for_by_name)
{
    OWNED_ARENA struct arena *arena = arena_new();

    json_object_clear(json_object_get(run_scenario(run), "checks"));
    const struct result *result = run_result(arena, run);
    EACH (slot, result->checks)
        ck_assert(slot->counts != slot->check->by_name);
    ck_assert(check_find("latency")->by_name && !check_find("durability")->by_name);
    run_free(run);
}
END_TEST

START_TEST(a_stall_of_the_load_does_not_fail_latency)
{
    serve(&(struct run_service){.until_ms = 14000});
    run_delay(run, 12000, 12700);
    expect("latency", 200, 0, VERDICT_INCONCLUSIVE, "the client host was busy");
}
END_TEST

START_TEST(a_stall_in_the_baseline_does_not_excuse_latency)
{
    serve(&(struct run_service){.until_ms = 14000, .late_every = 1, .late_ms = 20});
    run_delay(run, 3000, 3700);
    expect("latency", 200, 0, VERDICT_INCONCLUSIVE, "the client host was busy");
}
END_TEST

START_TEST(a_stall_of_the_load_does_not_fail_throughput)
{
    serve(&(struct run_service){.until_ms = 14000});
    run_stall(run, 12000, 13000);
    expect("throughput", 90, 0, VERDICT_INCONCLUSIVE, "the client host was busy");
}
END_TEST

START_TEST(a_stall_that_is_caught_up_with_leaves_the_rate)
{
    serve(&(struct run_service){.until_ms = 14000});
    run_delay(run, 3000, 3700);
    run_delay(run, 12000, 12700);
    expect("throughput", 90, 0, VERDICT_PASS, NULL);
}
END_TEST

/* Each write is due before the one before it is answered. */
START_TEST(a_short_stall_does_not_excuse_a_long_backlog)
{
    serve(&(struct run_service){.until_ms = 14000, .late_every = 1, .late_ms = 900});
    run_delay(run, 9000, 9150);
    expect("latency", 200, 0, VERDICT_FAIL, NULL);
}
END_TEST

TEST_MAIN("checks latency and throughput", 30, setup, NULL, as_soon_as_before, late_at_the_end,
          late_until_the_recovery, late_by_our_own_last_look, one_in_a_hundred_is_late,
          a_load_that_ends_too_soon, late_while_it_holds, stalled_until_it_is_undone,
          a_long_undo_does_not_count, late_while_it_holds_and_nobody_minds,
          the_worst_of_two_is_told, one_that_was_not_seen_to_end, nothing_held, without_a_baseline,
          as_many_as_before, fewer_at_the_end, writes_on_another_branch_do_not_count,
          a_few_less_at_the_end, fewer_while_it_holds, as_many_while_it_holds,
          the_step_with_the_fewest_writes_is_named, about_as_many_while_it_holds,
          not_asked_for_by_name, a_stall_that_is_caught_up_with_leaves_the_rate,
          a_short_stall_does_not_excuse_a_long_backlog, a_stall_of_the_load_does_not_fail_latency,
          a_stall_in_the_baseline_does_not_excuse_latency,
          a_stall_of_the_load_does_not_fail_throughput)
