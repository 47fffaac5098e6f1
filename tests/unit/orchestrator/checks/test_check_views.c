/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What is judged by PostgreSQL's own views and by volumes: checks slru, vacuum and space. */
#include <check.h>
#include <stdio.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

enum { BASELINE_MS = 4000, END_MS = 10000 };

static struct run_builder *run;

/* Without a failover: n1 is the primary all the time. */
static void setup(void)
{
    run = run_standard(&(struct run_plan){.no_failover = true});
    run_event_in_time(run, BASELINE_MS, "baseline",
                      json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                                (json_int_t) run_client_ns(BASELINE_MS)));
    run_drop(run, "recovered");
    run_event_in_time(run, 7000, "recovered", json_pack("{s:i}", "ms", 200));
    run_views(run, &(struct run_views){.node = "n2",
                                       .standby = true,
                                       .reads_per_second = 9000,
                                       .reads_until_ms = END_MS,
                                       .holder = "a reader",
                                       .autovacuum_off = true});
}

static void views(struct run_views views)
{
    views.node = "n1";
    run_views(run, &views);
}

static void expect(const char *check, json_t *params, enum verdict verdict, const char *part)
{
    json_object_set_new(json_object_get(run_scenario(run), "checks"), check, json_object());
    expect_verdict(run, check, params, verdict, part);
}

/* --- slru ------------------------------------------------------------------------------------- */

static json_t *excess(double rate)
{
    return json_pack("{s:f}", "excess", rate);
}

/* What a standby reads is nobody's concern here. */
START_TEST(reads_that_ended_are_fine)
{
    views((struct run_views){.reads_per_second = 500, .reads_until_ms = 7000});
    expect("slru", excess(10), VERDICT_PASS,
           "0 MultiXact and subtransaction blocks read per second at the end, limit 10 (baseline "
           "0, peak 500)");
}
END_TEST

START_TEST(reads_that_go_on_are_not)
{
    views((struct run_views){.reads_per_second = 500, .reads_until_ms = END_MS});
    expect("slru", excess(499), VERDICT_FAIL, "500 MultiXact");
}
END_TEST

START_TEST(as_many_as_allowed_are_fine)
{
    views((struct run_views){.reads_per_second = 500, .reads_until_ms = END_MS});
    expect("slru", excess(500), VERDICT_PASS, "500 MultiXact");
}
END_TEST

START_TEST(without_samples_of_a_primary_nothing_is_known)
{
    expect("slru", excess(10), VERDICT_INCONCLUSIVE, "in the baseline");
}
END_TEST

/* --- vacuum ----------------------------------------------------------------------------------- */

START_TEST(a_horizon_that_moves_is_fine)
{
    views((struct run_views){0});
    expect("vacuum", json_object(), VERDICT_PASS, "on n1: xmin age 5, 300 transactions since");
}
END_TEST

/* Somebody who came after the faults may take his time. */
START_TEST(who_began_later_is_fine)
{
    views((struct run_views){.holder = "report, pid 12", .held_from_ms = 7000});
    expect("vacuum", json_object(), VERDICT_PASS, "xmin age 300,");
}
END_TEST

START_TEST(who_was_there_before_is_named)
{
    views((struct run_views){.holder = "report, pid 12", .held_from_ms = 2000});
    expect(
        "vacuum", json_object(), VERDICT_FAIL,
        "session report, pid 12 on n1 has held back vacuum for 8.0 s: xmin age 800, including 500");
}
END_TEST

START_TEST(a_slot_has_its_time)
{
    views((struct run_views){.slot = true});
    expect("vacuum", json_object(), VERDICT_INCONCLUSIVE, "slot orders on n1 holds back vacuum");
}
END_TEST

START_TEST(a_slot_hides_nobody)
{
    views((struct run_views){.slot = true, .holder = "report, pid 12", .held_from_ms = 2000});
    expect("vacuum", json_object(), VERDICT_FAIL,
           "session report, pid 12 on n1 has held back vacuum");
}
END_TEST

START_TEST(autovacuum_has_to_be_on)
{
    views((struct run_views){.autovacuum_off = true});
    expect("vacuum", json_object(), VERDICT_FAIL, "autovacuum is off on n1");
}
END_TEST

START_TEST(an_idle_server_shows_nothing)
{
    views((struct run_views){.idle = true});
    expect("vacuum", json_object(), VERDICT_INCONCLUSIVE, "no transaction began");
}
END_TEST

START_TEST(without_samples_the_horizon_is_not_known)
{
    expect("vacuum", json_object(), VERDICT_INCONCLUSIVE, "no samples of a primary after");
}
END_TEST

/* --- space ------------------------------------------------------------------------------------ */

static json_t *margin(double percent)
{
    return json_pack("{s:f}", "margin", percent);
}

START_TEST(volumes_with_room_are_fine)
{
    run_volume(run, "n1", 30);
    run_volume(run, "n2", 25);
    run_volume(run, "n3", 40);
    expect("space", margin(25), VERDICT_PASS,
           "at least 25 % free on every volume (lowest: data of n2), minimum 25 %");
}
END_TEST

/* From 60 to 10 % in 5 s: below 20 % for the last second. */
START_TEST(a_volume_that_fills_is_told_with_its_alarm)
{
    run_volume(run, "n1", 30);
    run_volume(run, "n2", 10);
    expect("space", margin(25), VERDICT_FAIL,
           "only 10.0 % free on volume data of n2, minimum 25 %; an alert at the minimum would "
           "have given 1.0 s");
}
END_TEST

START_TEST(a_margin_may_be_a_size)
{
    run_volume(run, "n1", 50);
    expect("space", json_pack("{s:f, s:i}", "margin", 20.0, "room", 2 << 20), VERDICT_FAIL,
           "only 1.0 MiB free on volume system of n1, minimum 2 MiB");
}
END_TEST

START_TEST(room_on_the_standbys_says_nothing_of_the_primary)
{
    run_volume(run, "n2", 30);
    run_volume(run, "n3", 30);
    expect("space", margin(25), VERDICT_INCONCLUSIVE, "no samples of the volumes of n1");
}
END_TEST

START_TEST(volumes_that_nobody_looked_at_prove_nothing)
{
    expect("space", margin(25), VERDICT_INCONCLUSIVE, "no samples of the volumes of n1");
}
END_TEST

START_TEST(a_damaged_view_proves_nothing_of_slru)
{
    views((struct run_views){0});
    run_sample(run, "n1", "postgres", END_MS, "\"views\":{\"server\":{\"recovery\":0}}");
    expect("slru", excess(10), VERDICT_INCONCLUSIVE,
           "samples/n1-postgres.ndjson line 13: \"views.server.recovery\" is not a boolean");
}
END_TEST

START_TEST(a_damaged_view_proves_nothing_of_vacuum)
{
    views((struct run_views){0});
    run_sample(run, "n3", "postgres", END_MS, "\"views\":{}");
    expect("vacuum", json_object(), VERDICT_INCONCLUSIVE, "samples/n3-postgres.ndjson line 1");
}
END_TEST

START_TEST(damage_on_another_node_hides_no_reads)
{
    views((struct run_views){.reads_per_second = 500, .reads_until_ms = END_MS});
    run_sample(run, "n3", "postgres", END_MS, "\"views\":{}");
    expect("slru", excess(10), VERDICT_FAIL, "500 MultiXact");
    setup();
    views((struct run_views){0});
    run_sample(run, "n3", "postgres", END_MS, "\"views\":{}");
    expect("slru", excess(10), VERDICT_INCONCLUSIVE, "samples/n3-postgres.ndjson line 1");
}
END_TEST

START_TEST(damage_on_another_node_hides_no_holder)
{
    views((struct run_views){.holder = "forgotten", .held_from_ms = 1000});
    run_sample(run, "n3", "postgres", END_MS, "\"views\":{}");
    expect("vacuum", json_object(), VERDICT_FAIL, "forgotten on n1 has held back vacuum");
}
END_TEST

START_TEST(an_idle_server_needs_autovacuum_too)
{
    views((struct run_views){.idle = true, .autovacuum_off = true});
    expect("vacuum", json_object(), VERDICT_FAIL, "autovacuum is off on n1");
}
END_TEST

/* What held back vacuum at 10 s may be gone by the end of the load, or have come since. */
START_TEST(samples_that_end_early_prove_nothing_of_vacuum)
{
    views((struct run_views){0});
    run_drop(run, "load.end");
    run_event_in_time(run, END_MS + 6000, "load.end", json_object());
    expect("vacuum", json_object(), VERDICT_INCONCLUSIVE, "at the end of the load");
}
END_TEST

static void volumes_end_with(const char *members)
{
    run_volume(run, "n1", 30);
    run_volume(run, "n2", 30);
    run_volume(run, "n3", 30);
    run_sample(run, "n3", "volumes", END_MS, members);
}

START_TEST(a_damaged_volume_is_not_full)
{
    volumes_end_with("\"volumes\":{\"data\":[100000,null]}");
    expect("space", margin(25), VERDICT_INCONCLUSIVE, "samples/n3-volumes.ndjson line 13");
}
END_TEST

START_TEST(a_volume_without_a_size_is_not_full)
{
    volumes_end_with("\"volumes\":{\"data\":[0,0]}");
    expect("space", json_pack("{s:i}", "room", 1000), VERDICT_PASS, NULL);
}
END_TEST

static void slru_at(int64_t at_ms, int reads)
{
    char members[160];

    snprintf(members, sizeof members,
             "\"took_us\":1,\"views\":{\"server\":{\"recovery\":false},\"standbys\":null,"
             "\"slru\":{\"Subtrans\":{\"blks_read\":%d}}}",
             reads);
    run_sample(run, "n1", "postgres", at_ms, members);
}

static void begin_slru(void)
{
    run_sample(run, "n1", "postgres", 0,
               "\"samples\":1,\"stream\":\"postgres\",\"node\":\"n1\",\"period_ms\":1000");
}

START_TEST(reads_without_a_baseline_prove_nothing)
{
    begin_slru();
    slru_at(8000, 0);
    slru_at(9000, 500);
    expect("slru", excess(10), VERDICT_INCONCLUSIVE, "in the baseline");
}
END_TEST

START_TEST(caches_that_count_nothing_do_not_pass)
{
    begin_slru();
    for (int64_t at_ms = 1000; at_ms < END_MS; at_ms += 500)
        run_sample(run, "n1", "postgres", at_ms,
                   "\"took_us\":1,\"views\":{\"server\":{\"recovery\":false},\"standbys\":null,"
                   "\"slru\":{\"Subtrans\":{\"blks_read\":0,\"blks_hit\":0}}}");
    expect("slru", excess(10), VERDICT_SKIPPED, "counts no access");
}
END_TEST

START_TEST(a_reset_of_the_counters_hides_no_reads)
{
    begin_slru();
    slru_at(2000, 9000);
    slru_at(3000, 9000);
    slru_at(7500, 9000);
    slru_at(8000, 0);
    slru_at(9000, 500);
    expect("slru", excess(10), VERDICT_FAIL, "500 MultiXact");
}
END_TEST

TEST_MAIN("checks by views", 20, setup, NULL, reads_that_ended_are_fine, reads_that_go_on_are_not,
          as_many_as_allowed_are_fine, without_samples_of_a_primary_nothing_is_known,
          a_horizon_that_moves_is_fine, who_began_later_is_fine, who_was_there_before_is_named,
          a_slot_has_its_time, a_slot_hides_nobody,
          room_on_the_standbys_says_nothing_of_the_primary, autovacuum_has_to_be_on,
          an_idle_server_shows_nothing, without_samples_the_horizon_is_not_known,
          volumes_with_room_are_fine, a_margin_may_be_a_size,
          a_volume_that_fills_is_told_with_its_alarm, volumes_that_nobody_looked_at_prove_nothing,
          a_damaged_view_proves_nothing_of_slru, a_damaged_view_proves_nothing_of_vacuum,
          samples_that_end_early_prove_nothing_of_vacuum, a_damaged_volume_is_not_full,
          a_volume_without_a_size_is_not_full, reads_without_a_baseline_prove_nothing,
          damage_on_another_node_hides_no_reads, damage_on_another_node_hides_no_holder,
          an_idle_server_needs_autovacuum_too, caches_that_count_nothing_do_not_pass,
          a_reset_of_the_counters_hides_no_reads)
