/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * Writes are back, and not what they were. In a built run 400 writes a second are answered after 2
 * ms; writes stand still from 5.0 to 6.8 s, and the load ends at 10 s unless it goes on.
 */
#include <check.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

static const json_t *brownout_of(const struct judged *judged)
{
    return json_object_get(judged->result.details, "brownout");
}

static double number_of(const struct judged *judged, const char *member)
{
    const json_t *value = json_object_get(brownout_of(judged), member);

    return json_is_number(value) ? json_number_value(value) : -1;
}

/* A length in ms, to the resolution of 100 ms; -1: it was not seen to end. */
static void expect_length(struct run_builder *run, double ms)
{
    struct judged judged = run_judge(run, "failover-time", NULL);
    double found = number_of(&judged, "ms");

    ck_assert_msg(found >= ms - 100 && found <= ms + 100 && (ms >= 0) == (found >= 0),
                  "%.0f ms, expected %.0f: %s", found, ms,
                  json_text(brownout_of(&judged), "text", ""));
    ck_assert_int_eq(json_flag(brownout_of(&judged), "ended", false), ms >= 0);
    judged_free(&judged);
    run_free(run);
}

static void expect_least(struct run_builder *run, double ms, const char *part)
{
    struct judged judged = run_judge(run, "failover-time", NULL);
    const char *text = json_text(brownout_of(&judged), "text", "");
    double found = number_of(&judged, "at_least_ms");

    ck_assert_msg(found >= ms - 100 && found <= ms + 100 && (ms >= 0) == (found >= 0),
                  "%.0f ms, expected %.0f: %s", found, ms, text);
    ck_assert_msg(number_of(&judged, "ms") < 0, "%s", text);
    ck_assert_msg(strstr(text, part) != NULL, "no \"%s\" in: %s", part, text);
    judged_free(&judged);
    run_free(run);
}

static struct run_builder *served(const struct run_service *service)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_serve(run, service);
    return run;
}

/* Slow until 12 s, and as before for 10 s after that. */
static struct run_builder *slow_for_a_while(void)
{
    struct run_builder *run =
        served(&(struct run_service){.until_ms = 12000, .late_every = 1, .late_ms = 20});

    run_serve(run, &(struct run_service){.from_ms = 12000, .until_ms = 22500});
    return run;
}

START_TEST(as_before_at_once)
{
    expect_length(served(&(struct run_service){.until_ms = 18000}), 0);
}
END_TEST

START_TEST(slow_after_the_failover)
{
    expect_length(slow_for_a_while(), 12000 - 6850);
}
END_TEST

/* The baseline's p99 is 2 ms. */
START_TEST(twice_the_p99_is_allowed)
{
    struct run_service service = {.until_ms = 18000, .late_every = 1, .late_ms = 4};

    expect_length(served(&service), 0);
    service.late_ms = 5;
    expect_length(served(&service), -1);
}
END_TEST

START_TEST(one_in_a_hundred_may_be_late)
{
    struct run_service service = {.until_ms = 32000, .late_every = 102, .late_ms = 50};

    expect_length(served(&service), 0);
    service.late_every = 79;
    expect_length(served(&service), -1);
}
END_TEST

START_TEST(a_tenth_of_the_goodput_may_be_missing)
{
    struct run_service service = {.until_ms = 40000, .kept_percent = 92};

    expect_length(served(&service), 0);
    service.kept_percent = 88;
    expect_least(served(&service), 40000 - 6900, "at least");
}
END_TEST

/* 3.2 s after the outage nobody can know. */
START_TEST(the_load_ends_too_soon)
{
    expect_least(run_standard(&(struct run_plan){0}), -1,
                 "the run ended too soon to confirm normal service");
    expect_length(served(&(struct run_service){.until_ms = 16700}), -1);
    expect_length(served(&(struct run_service){.until_ms = 17000}), 0);
}
END_TEST

/* Neither the second outage nor the normal time before it counts, and the ten seconds come after
 * the last fault. */
START_TEST(two_failovers)
{
    struct run_plan plan = {.second_ms = 8000, .second_outage_ms = 1500};
    struct run_builder *run = run_standard(&plan);

    run_serve(run, &(struct run_service){.until_ms = 20000, .timeline = 3});
    expect_length(run, 0);
    run = run_standard(&plan);
    run_serve(run, &(struct run_service){.until_ms = 18000, .timeline = 3});
    expect_length(run, -1);
}
END_TEST

/* All is as before, and then there is one more fault, that nobody notices for 3 s. */
START_TEST(a_fault_just_before_the_end)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 22000});
    json_t *fault = json_deep_copy(run_find(run, "fault.injected"));

    json_object_set_new(fault, "uid", json_string("late"));
    json_object_set_new(fault, "f0_ns", json_integer(run_node_ns("n1", 19000)));
    json_object_set_new(fault, "f1_ns", json_integer(run_node_ns("n1", 19001)));
    run_event_in_time(run, 19002, "fault.injected", fault);
    expect_length(run, -1);
}
END_TEST

static void hold(struct run_builder *run, int64_t undone_ms)
{
    json_object_set_new(run_find(run, "fault.injected"), "holds", json_true());
    if (undone_ms == 0)
        run_drop(run, "fault.undone");
    else
        json_object_set_new(run_find(run, "fault.undone"), "undone_ns",
                            json_integer(run_node_ns("n1", undone_ms)));
}

/* What its undo does to the clients has to be seen, too. */
START_TEST(a_fault_that_holds)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 18000});

    hold(run, 17000);
    expect_length(run, 0);
    run = served(&(struct run_service){.until_ms = 18000});
    hold(run, 18500);
    expect_length(run, -1);
    run = served(&(struct run_service){.until_ms = 18000});
    hold(run, 0);
    expect_length(run, -1);
}
END_TEST

/* --- nothing to compare with ------------------------------------------------------------------ */

START_TEST(no_rate)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 18000});

    json_object_set_new(json_object_get(run_find(run, "load.start"), "workload"), "rate",
                        json_real(0));
    expect_least(run, -1, "not measured: the workload has no fixed rate");
}
END_TEST

START_TEST(a_starved_baseline)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 18000});

    json_object_set_new(json_object_get(run_find(run, "load.start"), "workload"), "rate",
                        json_real(500));
    expect_least(run, -1, "not measured: the baseline reached only 400 of the 500");
}
END_TEST

START_TEST(a_short_baseline)
{
    struct run_plan plan = {.load_from_ms = 2100};

    expect_least(run_standard(&plan), -1, "not measured: the baseline is too short");
    plan.load_from_ms = 1900;
    expect_least(run_standard(&plan), -1, "the run ended too soon");
}
END_TEST

START_TEST(writes_do_not_come_back)
{
    expect_least(run_standard(&(struct run_plan){.never_back = true}), -1,
                 "not measured: writes did not resume");
}
END_TEST

START_TEST(no_fault)
{
    struct run_builder *run = run_standard(&(struct run_plan){.no_fault = true});
    struct judged judged =
        run_judge(run, "failover-time", json_pack("{s:i}", "brownout-max", 1000));

    ck_assert_ptr_null(brownout_of(&judged));
    ck_assert_int_eq(judged.result.verdict, VERDICT_PASS);
    judged_free(&judged);
    run_free(run);
}
END_TEST

/* --- the bound -------------------------------------------------------------------------------- */

static void expect_bound(struct run_builder *run, int max_ms, enum verdict verdict,
                         const char *part)
{
    expect_verdict(run, "failover-time", json_pack("{s:i}", "brownout-max", max_ms), verdict, part);
}

/* It takes 5.2 s, with an error of 0.1 s. */
START_TEST(bound)
{
    expect_bound(slow_for_a_while(), 5500, VERDICT_PASS, "brownout 5.");
    expect_bound(slow_for_a_while(), 5200, VERDICT_INCONCLUSIVE, "too close to its limit");
    expect_bound(slow_for_a_while(), 4500, VERDICT_FAIL, "the brownout exceeds its limit (5.");
}
END_TEST

/* What has passed for certain is enough to fail. */
START_TEST(bound_of_one_without_end)
{
    struct run_service service = {.until_ms = 30000, .kept_percent = 50};

    expect_bound(served(&service), 12000, VERDICT_FAIL, "exceeds its limit (at least");
    expect_bound(served(&service), 25000, VERDICT_INCONCLUSIVE, "brownout: ");
}
END_TEST

enum { TEN_YEARS_S = 10 * 365 * 24 * 3600 };

/* An array for each step of that time would take 150 GB. */
START_TEST(a_write_with_a_timestamp_years_too_early)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 18000});
    struct ledger_record *first = run_outcome(run, 1, run_first(run, 1, LEDGER_ACKED));

    first->done_ns -= TEN_YEARS_S * NS_PER_SECOND;
    first->scheduled_ns = first->sent_ns = first->done_ns;
    json_object_set_new(json_object_get(run_find(run, "load.start"), "workload"), "rate",
                        json_real(1e-9));
    expect_least(run, -1, "span more time than the load ran");
}
END_TEST

START_TEST(a_fault_with_a_timestamp_years_too_late)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 18000});
    json_t *fault = run_find(run, "fault.injected");

    json_object_set_new(fault, "f0_ns", json_integer(SCHEMA_MOST_NS));
    json_object_set_new(fault, "f1_ns", json_integer(SCHEMA_MOST_NS));
    expect_least(run, -1, "the baseline reached only 0 of the");
}
END_TEST

/* The writes that were due in the stall are late, through no fault of the cluster. */
START_TEST(a_stall_of_the_load_is_no_brownout)
{
    struct run_builder *run = served(&(struct run_service){.until_ms = 30000});

    run_delay(run, 12000, 14500);
    expect_verdict(run, "failover-time", json_pack("{s:i}", "brownout-max", 2000),
                   VERDICT_INCONCLUSIVE, "the client host was busy");
}
END_TEST

TEST_MAIN("check brownout", 60, NULL, NULL, as_before_at_once, slow_after_the_failover,
          twice_the_p99_is_allowed, one_in_a_hundred_may_be_late,
          a_tenth_of_the_goodput_may_be_missing, the_load_ends_too_soon, two_failovers,
          a_fault_just_before_the_end, a_fault_that_holds, no_rate, a_starved_baseline,
          a_short_baseline, writes_do_not_come_back, no_fault, bound, bound_of_one_without_end,
          a_write_with_a_timestamp_years_too_early, a_fault_with_a_timestamp_years_too_late,
          a_stall_of_the_load_is_no_brownout)
