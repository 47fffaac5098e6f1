/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Stalls that a step requires or allows: how long they last, and how exactly they are measured. */
#include <check.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

static void expect(struct run_builder *run, int max_ms, enum verdict verdict, const char *part)
{
    expect_verdict(run, "failover-time", json_pack("{s:i}", "max", max_ms), verdict, part);
}

/* Both standbys are frozen from 5 s on, until writes return. */
static struct run_builder *frozen(const char *writes, int64_t outage_ms)
{
    return run_standard(&(struct run_plan){.no_failover = true,
                                           .stall = true,
                                           .outage_ms = outage_ms,
                                           .expect = json_pack("{s:s}", "writes", writes)});
}

static void set_faults(struct run_builder *run, const char *event, const char *name, json_t *value)
{
    json_object_set(run_find_where(run, event, "node", "n2"), name, value);
    json_object_set_new(run_find_where(run, event, "node", "n3"), name, value);
}

static void undo_at(struct run_builder *run, int64_t at_ms)
{
    set_faults(run, "fault.undone", "clock", json_string("c1"));
    set_faults(run, "fault.undone", "undone_ns", json_integer(run_client_ns(at_ms)));
}

/* --- one-shot faults -------------------------------------------------------------------------- */

/* Both standbys are killed at 5 s, and writes return at 6.8 s. */
static struct run_builder *killed(int64_t recovery_ms)
{
    struct run_builder *run = frozen("stall", 1800);

    run_drop(run, "fault.undone");
    set_faults(run, "fault.injected", "holds", json_false());
    run_event_in_time(run, recovery_ms, "phase", json_pack("{s:s}", "phase", "recovery"));
    return run;
}

static void member(struct run_builder *run, int64_t at_ms, const char *node, bool streaming)
{
    run_event_in_time(run, at_ms, "member",
                      json_pack("{s:s, s:s, s:b}", "node", node, "role",
                                streaming ? "standby" : "down", "streaming", streaming));
}

START_TEST(samples_show_that_a_standby_was_back)
{
    struct run_builder *run = killed(9000);

    run_standbys_away(run, 5000, 6800);
    expect(run, 1000, VERDICT_PASS, "write outage 1.8");
}
END_TEST

START_TEST(a_damaged_sample_may_hide_the_return)
{
    struct run_builder *run = killed(9000);

    run_standbys_away(run, 5000, 6800);
    must_shell("sed -i -E 's/\"views\": ?\\{/&{/' %s/samples/*-postgres.ndjson", run->folder);
    expect(run, 1000, VERDICT_INCONCLUSIVE, "when a standby returned is unknown");
}
END_TEST

/* Also when the recovery began long before: that alone brings no standby back. */
START_TEST(samples_show_commits_without_a_standby)
{
    for (int64_t recovery_ms = 6000; recovery_ms <= 9000; recovery_ms += 3000) {
        struct run_builder *run = killed(recovery_ms);
        run_standbys_away(run, 5000, 8000);
        expect(run, 30000, VERDICT_FAIL, "writes should stall, but");
    }
}
END_TEST

/* pg_stat_replication lists a crashed standby until wal_sender_timeout. */
START_TEST(a_standby_that_is_still_listed_is_not_back)
{
    struct run_builder *run = killed(9000);

    run_standbys_away(run, 6000, 8000);
    expect(run, 30000, VERDICT_FAIL, "writes should stall, but");
}
END_TEST

START_TEST(member_events_decide_without_samples)
{
    struct run_builder *back = killed(9000), *away = killed(9000);

    member(back, 7000, "n2", true);
    expect(back, 30000, VERDICT_PASS, NULL);
    member(away, 8000, "n2", false);
    member(away, 8000, "n3", false);
    member(away, 8500, "n2", true);
    expect(away, 30000, VERDICT_FAIL, "writes should stall, but");
}
END_TEST

START_TEST(an_answer_from_before_the_kill_is_no_return)
{
    struct run_builder *run = killed(9000);

    member(run, 5050, "n2", true);
    run_standbys_away(run, 5000, 6800);
    expect(run, 1000, VERDICT_PASS, "write outage 1.8");
}
END_TEST

START_TEST(commits_long_before_the_first_evidence_prove_nothing)
{
    struct run_builder *run = killed(9900);

    member(run, 9800, "n2", true);
    expect(run, 30000, VERDICT_INCONCLUSIVE, "whether a standby had returned");
}
END_TEST

START_TEST(the_limit_counts_from_the_return_of_a_standby)
{
    struct run_builder *run = killed(9000);

    run_standbys_away(run, 5000, 6000); /* seen at 6.5 s */
    expect(run, 200, VERDICT_FAIL, "0.303 s");
}
END_TEST

/* --- long stalls ------------------------------------------------------------------------------ */

static void wait_in_commit(struct run_builder *run, uint64_t seq, int64_t from_ms, int64_t until_ms,
                           enum ledger_class class)
{
    struct ledger_record record = {.kind = LEDGER_INTENT,
                                   .client = RUN_OLD_PROBE,
                                   .seq = seq,
                                   .scheduled_ns = run_client_ns(from_ms),
                                   .sent_ns = run_client_ns(from_ms),
                                   .timeline = 1};

    run_record(run, 0, record);
    record.kind = LEDGER_OUTCOME;
    record.class = (uint8_t) class;
    record.phase = LEDGER_COMMITTING;
    record.sent_ns += NS_PER_MS;
    record.done_ns = run_client_ns(until_ms);
    run_record(run, 0, record);
}

/* Writes stall from 5 to 9 s. One commit waits until `timeout_ms`, the next one from 8 s on. */
static struct run_builder *waiting(const char *fault, int64_t timeout_ms)
{
    struct run_builder *run = frozen("stall", 4000);

    set_faults(run, "fault.injected", "fault", json_string(fault));
    run_skip(run, 0, 5000, 9000);
    wait_in_commit(run, 100000, 5001, timeout_ms, LEDGER_IN_DOUBT);
    wait_in_commit(run, 100001, 8000, 9001, LEDGER_ACKED);
    return run;
}

START_TEST(an_attempt_in_flight_observes)
{
    expect(waiting("process.freeze", 7980), 30000, VERDICT_PASS, "4.005 s \u00b1 0.02");
    expect(waiting("process.freeze", 6000), 30000, VERDICT_PASS, "4.005 s \u00b1 2.00");
}
END_TEST

/* A transaction that got as far as its COMMIT shows that the partition spares the clients. */
START_TEST(a_partition_that_spares_the_clients)
{
    expect(waiting("network.partition", 7980), 30000, VERDICT_PASS, NULL);

    struct run_builder *cut = frozen("stall", 4000);
    set_faults(cut, "fault.injected", "fault", json_string("network.partition"));
    run_skip(cut, 0, 5000, 9000);
    wait_in_commit(cut, 100000, 5001, 8980, LEDGER_IN_DOUBT);
    expect(cut, 30000, VERDICT_PASS, "\u00b1 4.0");
}
END_TEST

START_TEST(a_stopped_load_observes_nothing)
{
    struct run_builder *run = waiting("process.freeze", 7980);

    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (record->kind == LEDGER_BEAT && record->done_ns > run_client_ns(6000) &&
            record->done_ns < run_client_ns(8000))
            record->done_ns = run_client_ns(8000);
    }
    expect(run, 30000, VERDICT_PASS, "4.005 s \u00b1 2.0");
}
END_TEST

/* --- may-stall -------------------------------------------------------------------------------- */

START_TEST(may_stall_excuses_the_time_of_the_fault)
{
    expect(frozen("may-stall", 1800), 1000, VERDICT_PASS, "write outage 1.8");
    expect(frozen("any", 1800), 1000, VERDICT_FAIL, "exceeds the limit");
}
END_TEST

START_TEST(a_failover_that_ends_its_fault_is_not_excused)
{
    for (int until = 0; until < 2; until++) {
        struct run_builder *run = run_standard(&(struct run_plan){
            .stall = true, .outage_ms = 1800, .expect = json_pack("{s:s}", "writes", "may-stall")});
        json_t *method =
            json_object_get(json_object_get(run_find(run, "run.start"), "scenario"), "method");

        json_object_set_new(json_array_get(method, 0), "until-failover", json_boolean(until));
        expect(run, 1000, until ? VERDICT_FAIL : VERDICT_PASS, "failover");
    }
}
END_TEST

START_TEST(may_stall_does_not_require_a_stall)
{
    struct run_builder *run = frozen("may-stall", 100);

    undo_at(run, 8000);
    expect(run, 1000, VERDICT_PASS, NULL);
}
END_TEST

START_TEST(may_stall_ends_with_the_undo)
{
    struct run_builder *late = frozen("may-stall", 3000), *in_time = frozen("may-stall", 3000);

    undo_at(late, 6500);
    expect(late, 1000, VERDICT_FAIL, "1.503 s");
    undo_at(in_time, 7500);
    expect(in_time, 1000, VERDICT_PASS, NULL);
}
END_TEST

static struct run_builder *resolved_to(const char *writes)
{
    struct run_builder *run = frozen("auto", 1800);

    run_event_in_time(run, 4990, "step.start",
                      json_pack("{s:s, s:{s:s}}", "step", "kill", "expect", "writes", writes));
    return run;
}

START_TEST(the_value_of_step_start_takes_precedence)
{
    expect(resolved_to("may-stall"), 1000, VERDICT_PASS, NULL);
    expect(resolved_to("continue"), 30000, VERDICT_FAIL, "should continue");
}
END_TEST

START_TEST(a_load_that_did_not_run_shows_no_stall)
{
    struct run_builder *run = frozen("stall", 1800);

    run_stall(run, 5100, 6750);
    expect(run, 30000, VERDICT_INCONCLUSIVE, "hardly ran while writes should stall");
}
END_TEST

/* Both undos are requested at 5.5 s, and writes return at 8 s. */
static struct run_builder *undone_slowly(const char *fault, int64_t last_ms)
{
    static const char *const nodes[] = {"n2", "n3"};
    struct run_builder *run = frozen("stall", 3000);

    set_faults(run, "fault.injected", "fault", json_string(fault));
    for (size_t i = 0; i < 2; i++) {
        const json_t *injected = run_find_where(run, "fault.injected", "node", nodes[i]);

        run_event_in_time(run, 5500, "fault.undo",
                          json_pack("{s:s}", "uid", json_text(injected, "uid", "")));
    }
    undo_at(run, 6000);
    json_object_set_new(run_find_where(run, "fault.undone", "node", "n3"), "undone_ns",
                        json_integer(run_client_ns(last_ms)));
    return run;
}

START_TEST(the_limit_counts_from_the_last_boot)
{
    expect(undone_slowly("node.power-loss", 7500), 1000, VERDICT_PASS,
           "s outside the expected stall, limit 1s");
    expect(undone_slowly("node.power-loss", 6500), 1000, VERDICT_FAIL, NULL);
    expect(undone_slowly("process.freeze", 7500), 1000, VERDICT_FAIL, NULL);
}
END_TEST

TEST_MAIN("check failover-time, stalls", 60, NULL, NULL, samples_show_that_a_standby_was_back,
          a_damaged_sample_may_hide_the_return, samples_show_commits_without_a_standby,
          a_standby_that_is_still_listed_is_not_back, member_events_decide_without_samples,
          an_answer_from_before_the_kill_is_no_return,
          commits_long_before_the_first_evidence_prove_nothing,
          the_limit_counts_from_the_return_of_a_standby, an_attempt_in_flight_observes,
          a_partition_that_spares_the_clients, a_stopped_load_observes_nothing,
          may_stall_excuses_the_time_of_the_fault, may_stall_does_not_require_a_stall,
          may_stall_ends_with_the_undo, a_failover_that_ends_its_fault_is_not_excused,
          the_value_of_step_start_takes_precedence, a_load_that_did_not_run_shows_no_stall,
          the_limit_counts_from_the_last_boot)
