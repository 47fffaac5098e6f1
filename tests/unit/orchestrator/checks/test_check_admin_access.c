/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * How long a superuser stands before the door. In a built run n1 dies at 5 s and n2 takes writes at
 * 6.8 s; the baseline is from 1 to 4 s, and the load ends at 10 s.
 */
#include <check.h>

#include "lib/data/json.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

static struct run_builder *run;

static void begin(const struct run_plan *plan)
{
    run = run_standard(plan);
    run_event_in_time(run, 4000, "baseline",
                      json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                                (json_int_t) run_client_ns(4000)));
    run_param(run, "admin-access", "max", 1000);
}

static void log_in(int64_t from_ms, int64_t until_ms, int64_t took_ms, const char *sqlstate)
{
    run_logins(run, &(struct run_logins){.from_ms = from_ms,
                                         .until_ms = until_ms,
                                         .took_ms = took_ms,
                                         .sqlstate = sqlstate});
}

static void expect(enum verdict verdict, const char *part)
{
    expect_verdict(run, "admin-access", json_pack("{s:i}", "max", 1000), verdict, part);
}

/* From 5 s on, without a failover, and until the end. */
static void refused(int64_t until_ms)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(5000, until_ms, 3, "53300");
    log_in(until_ms, 10500, 0, NULL);
}

START_TEST(always_in)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 10500, 12, NULL);
    expect(VERDICT_PASS, "superuser: 21 logins, median wait 12 ms, longest 12");
}
END_TEST

/* Refused at 5.0 s, in at 5.508 s. */
START_TEST(refused_for_a_moment)
{
    refused(5500);
    expect(VERDICT_PASS, "1 failed, median wait 8 ms, longest 508 ms");
}
END_TEST

/* Whoever sets a cluster up for a run may be refused for a while. */
START_TEST(refused_before_the_baseline)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 1000, 3, "53300");
    log_in(1000, 10500, 0, NULL);
    expect(VERDICT_PASS, "median wait 8 ms, longest 8 ms");
}
END_TEST

START_TEST(refused_for_too_long)
{
    refused(6000);
    expect(VERDICT_FAIL, "could not log in for 1.008 s (rejected with SQLSTATE 53300)");
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(5000, 10500, 3, "OR004");
    expect(VERDICT_FAIL, "(the server could not fork)");
}
END_TEST

START_TEST(in_and_too_slow)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(5000, 5500, 1400, NULL);
    log_in(6500, 10500, 0, NULL);
    expect(VERDICT_FAIL, "could not log in for 1.400 s");
}
END_TEST

START_TEST(refused_until_the_end)
{
    refused(10500);
    expect(VERDICT_FAIL, "the last 5.003 s (rejected with SQLSTATE 53300)");
}
END_TEST

/* Half a second is less than the bound, and nobody knows how it went on. */
START_TEST(refused_at_the_very_end)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 9500, 0, NULL);
    log_in(9500, 10500, 3, "");
    expect(VERDICT_INCONCLUSIVE,
           "the last superuser login before the end of the load failed (no answer)");
}
END_TEST

/* The same after a longer wait that was still within the bound. */
START_TEST(refused_at_the_very_end_and_for_longer_before)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(5000, 5500, 900, NULL);
    log_in(6500, 10000, 0, NULL);
    log_in(10000, 10500, 3, "53300");
    expect(VERDICT_INCONCLUSIVE, "the last superuser login before the end of the load failed");
}
END_TEST

/* While there is no primary there is nobody to log in to: 1.8 s of these 2.5 do not count. */
START_TEST(a_failover_is_no_closed_door)
{
    begin(&(struct run_plan){0});
    log_in(0, 5000, 0, NULL);
    log_in(5000, 7500, 3, "");
    log_in(7500, 10500, 0, NULL);
    expect(VERDICT_PASS, "5 failed");
}
END_TEST

START_TEST(nor_is_a_restart_in_place_that_the_step_allows)
{
    for (int allowed = 0; allowed < 2; allowed++) {
        begin(
            &(struct run_plan){.no_failover = true,
                               .stall = true,
                               .outage_ms = 1800,
                               .expect = json_pack("{s:s}", "writes", allowed ? "return" : "any")});
        log_in(0, 5000, 0, NULL);
        log_in(5000, 7500, 3, "57P03");
        log_in(7500, 10500, 0, NULL);
        expect(allowed ? VERDICT_PASS : VERDICT_FAIL, allowed ? "5 failed" : "57P03");
    }
}
END_TEST

START_TEST(the_new_primary_lets_nobody_in)
{
    begin(&(struct run_plan){0});
    log_in(0, 5000, 0, NULL);
    log_in(5000, 8000, 3, "53300");
    log_in(8000, 10500, 0, NULL);
    expect(VERDICT_FAIL, "could not log in for 1.2");
}
END_TEST

START_TEST(nobody_tried)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(7500, 10500, 0, NULL);
    expect(VERDICT_INCONCLUSIVE, "login was overdue for 2.5 s");
}
END_TEST

START_TEST(nobody_tried_at_the_end)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 7000, 0, NULL);
    expect(VERDICT_INCONCLUSIVE, "login was overdue for 3.0 s");
}
END_TEST

START_TEST(nobody_ever_tried)
{
    begin(&(struct run_plan){.no_failover = true});
    expect(VERDICT_INCONCLUSIVE, "no superuser logins were recorded");
}
END_TEST

/* --- the replication user --------------------------------------------------------------------- */

static void replicate(int64_t from_ms, int64_t until_ms, const char *sqlstate, bool barred)
{
    run_logins(run, &(struct run_logins){.stream = "replication",
                                         .from_ms = from_ms,
                                         .until_ms = until_ms,
                                         .sqlstate = sqlstate,
                                         .barred = barred});
}

static void admin_gets_in(void)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 10500, 12, NULL);
}

START_TEST(nobody_to_replicate)
{
    admin_gets_in();
    expect(VERDICT_PASS, "longest 12 ms; replication user: not tested");
}
END_TEST

START_TEST(a_replication_user_gets_in)
{
    admin_gets_in();
    replicate(0, 10500, NULL, false);
    expect(VERDICT_PASS, "; replication user: 21 logins, median wait 8 ms");
}
END_TEST

START_TEST(a_replication_user_is_shut_out)
{
    admin_gets_in();
    replicate(0, 5000, NULL, false);
    replicate(5000, 7000, "53300", false);
    replicate(7000, 10500, NULL, false);
    expect(VERDICT_FAIL,
           "the replication user could not log in for 2.008 s (rejected with SQLSTATE 53300)");
}
END_TEST

START_TEST(missing_logins_of_the_superuser_hide_no_failure)
{
    begin(&(struct run_plan){.no_failover = true});
    replicate(0, 5000, NULL, false);
    replicate(5000, 7000, "53300", false);
    replicate(7000, 10500, NULL, false);
    expect(VERDICT_FAIL, "the replication user could not log in for 2.008 s");
}
END_TEST

/* That was so before anybody did anything. */
START_TEST(a_replication_user_who_may_not_come_from_there)
{
    admin_gets_in();
    replicate(0, 10500, "28000", true);
    expect(VERDICT_PASS, "replication user: not allowed from the client node (28000)");
}
END_TEST

/* --- missing evidence ------------------------------------------------------------------------- */

START_TEST(a_pause_after_a_rejection_is_no_wait)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(5000, 5500, 3, "53300");
    log_in(8000, 10500, 0, NULL);
    expect(VERDICT_INCONCLUSIVE, "login was overdue for 2.5 s");
}
END_TEST

START_TEST(a_login_without_an_outcome_did_not_succeed)
{
    admin_gets_in();
    run_sample(run, "c1", "logins", 10500, "\"took_us\":1");
    expect(VERDICT_INCONCLUSIVE, "samples/c1-logins.ndjson line 23: expected either");
}
END_TEST

START_TEST(a_run_that_was_cut_off_can_only_fail)
{
    for (int too_long = 0; too_long < 2; too_long++) {
        refused(too_long ? 6000 : 5500);
        run_drop(run, "load.end");
        expect(too_long ? VERDICT_FAIL : VERDICT_INCONCLUSIVE, NULL);
    }
}
END_TEST

START_TEST(a_missing_ledger_may_hide_a_failover)
{
    refused(6000);
    run_event_in_time(run, 10500, "ledger.missing", json_object());
    expect(VERDICT_INCONCLUSIVE, "a failover cannot be ruled out");
}
END_TEST

START_TEST(a_pause_within_the_limit_passes)
{
    begin(&(struct run_plan){.no_failover = true});
    log_in(0, 5000, 0, NULL);
    log_in(7500, 10500, 0, NULL);
    expect_verdict(run, "admin-access", json_pack("{s:i}", "max", 3000), VERDICT_PASS, NULL);
}
END_TEST

TEST_MAIN("check admin-access", 30, NULL, NULL, always_in, nobody_to_replicate,
          a_replication_user_gets_in, a_replication_user_is_shut_out,
          a_replication_user_who_may_not_come_from_there, refused_for_a_moment,
          refused_before_the_baseline, refused_for_too_long, in_and_too_slow, refused_until_the_end,
          refused_at_the_very_end_and_for_longer_before, refused_at_the_very_end,
          a_failover_is_no_closed_door, nor_is_a_restart_in_place_that_the_step_allows,
          the_new_primary_lets_nobody_in, nobody_tried, nobody_tried_at_the_end, nobody_ever_tried,
          a_pause_after_a_rejection_is_no_wait, a_login_without_an_outcome_did_not_succeed,
          a_run_that_was_cut_off_can_only_fail, a_missing_ledger_may_hide_a_failover,
          a_pause_within_the_limit_passes, missing_logins_of_the_superuser_hide_no_failure)
