/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Who took writes and when: two writers, outages, failovers, and everything that blinds the view.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "tests/support/runs/calibration.h"
#include "tests/support/runs/run_more.h"

/* --- two writers ------------------------------------------------------------------------------ */

/* A standby opened for writing on the same timeline, while the primary went on. */
static void standby_takes_writes(struct run_builder *run)
{
    for (int64_t at_ms = 3000; at_ms < 3100; at_ms += 10)
        run_attempt(run, RUN_DIRECT_N3, LEDGER_ACKED, 2, 1, at_ms);
    for (size_t i = 0; i < run->ledgers[1].count; i++) /* their session was on that node */
        if (run->ledgers[1].records[i].client == RUN_DIRECT_N3)
            run->ledgers[1].records[i].node = 2;
}

/* The old primary took its last writes with a warning: writes all the same. */
static void old_writer_warns(struct run_builder *run)
{
    for (size_t i = 0; i < run->ledgers[1].count; i++) {
        struct ledger_record *record = &run->ledgers[1].records[i];
        if (record->kind == LEDGER_OUTCOME && record->client == RUN_DIRECT_N1 &&
            record->class == LEDGER_ACKED && record->done_ns > run_client_ns(RUN_FAULT_MS))
            record->class = LEDGER_WEAK;
    }
}

/* Sent before the freeze, answered after the thaw. */
static void late_answer(struct run_builder *run)
{
    uint64_t seq = run_last_before(run, RUN_DIRECT_N1, LEDGER_ACKED, RUN_FAULT_MS);

    run_outcome(run, RUN_DIRECT_N1, seq)->done_ns = run_client_ns(7500);
}

static void cut_ledger(struct run_builder *run, size_t ledger, int64_t at_ms)
{
    for (size_t i = 0; i < run->ledgers[ledger].count; i++)
        if (run->ledgers[ledger].records[i].done_ns > run_client_ns(at_ms)) {
            run->ledgers[ledger].count = i;
            return;
        }
}

static void direct_worker_died(struct run_builder *run)
{
    cut_ledger(run, 1, 6000);
}

static void node_never_probed(struct run_builder *run)
{
    for (size_t i = 0; i < run->ledgers[1].count; i++)
        if (run->ledgers[1].records[i].client == RUN_DIRECT_N3)
            run->ledgers[1].records[i] = (struct ledger_record){
                .kind = LEDGER_BEAT, .done_ns = run->ledgers[1].records[i].done_ns};
}

static void skip_probes(struct run_builder *run, int64_t from_ms, int64_t until_ms)
{
    for (size_t i = 0; i < run->ledgers[1].count; i++) {
        struct ledger_record *record = &run->ledgers[1].records[i];
        if (record->client == RUN_DIRECT_N1 && record->done_ns > run_client_ns(from_ms) &&
            record->done_ns < run_client_ns(until_ms))
            *record = (struct ledger_record){.kind = LEDGER_BEAT, .done_ns = record->done_ns};
    }
}

static void old_primary_not_probed(struct run_builder *run)
{
    skip_probes(run, 6000, 8000);
}

static void old_primary_not_probed_for_a_moment(struct run_builder *run)
{
    skip_probes(run, 6000, 7000);
}

/* --- failovers -------------------------------------------------------------------------------- */

static void bound_by(struct run_builder *run, int64_t max_ms)
{
    run_param(run, "failover-time", "max", max_ms);
}

static void bound_of_5_ms(struct run_builder *run)
{
    bound_by(run, 5);
}

static void bound_of_1500_ms(struct run_builder *run)
{
    bound_by(run, 1500);
}

static void bound_of_2000_ms(struct run_builder *run)
{
    bound_by(run, 2000);
}

static void any_expected(struct run_builder *run)
{
    run_expect(run, "failover", "any");
}

static void any_within_2000_ms(struct run_builder *run)
{
    any_expected(run);
    bound_by(run, 2000);
}

static void none_expected(struct run_builder *run)
{
    run_expect(run, "failover", "no");
}

static void continue_expected(struct run_builder *run)
{
    run_expect(run, "writes", "continue");
}

/* Both standbys froze, and writes were to stall. */
static void stall_expected(struct run_builder *run)
{
    run_expect(run, "writes", "stall");
    bound_by(run, 1000);
}

static void stall_is_broken(struct run_builder *run)
{
    stall_expected(run);
    run_attempt(run, 1, LEDGER_ACKED, 0, 1, 5900);
}

/* In the middle of the outage the old primary acknowledges writes that lie behind the fork. */
static void branch_answers(struct run_builder *run)
{
    run_attempt(run, 1, LEDGER_ACKED, 0, 1, 5900);
    run_attempt(run, 1, LEDGER_ACKED, 0, 1, 5905);
    bound_by(run, 1500);
}

/* Its neighbour: writes that the new primary has. */
static void history_answers(struct run_builder *run)
{
    for (int64_t at_ms = 5900; at_ms <= 5910; at_ms += 5) {
        uint64_t seq = run_attempt(run, 1, LEDGER_ACKED, 0, 1, at_ms);
        run_outcome(run, 1, seq)->lsn = run_lsn(RUN_FAULT_MS) - 100 + (uint64_t) (at_ms - 5900);
    }
    any_expected(run);
}

static void no_history(struct run_builder *run)
{
    run_drop(run, "timeline");
    bound_by(run, 30000);
}

/* --- without a fault ---------------------------------------------------------------------------
 */

static void nothing_was_done(struct run_builder *run)
{
    run_drop_fault(run, "kill-n1");
}

static void second_by_itself(struct run_builder *run)
{
    run_drop_fault(run, "again-n2");
    any_expected(run);
}

static void second_has_no_place(struct run_builder *run)
{
    json_object_set_new(run_find_where(run, "fault.injected", "uid", "again-n2"), "clock",
                        json_string("nowhere"));
}

/* --- the workload's return ---------------------------------------------------------------------
 */

static void one_client_stays_away(struct run_builder *run)
{
    run_stays_away(run, 1, RUN_FAULT_MS);
}

static void all_clients_stay_away(struct run_builder *run)
{
    for (uint32_t client = 1; client <= RUN_WORKLOAD; client++)
        run_stays_away(run, client, RUN_FAULT_MS);
}

static void workload_goes_before_the_fault(struct run_builder *run)
{
    for (uint32_t client = 1; client <= RUN_WORKLOAD; client++)
        run_stays_away(run, client, 3800);
}

/* A standby was promoted, and the endpoint leads nobody there. */
static void promoted_for_nobody(struct run_builder *run)
{
    json_t *event = run_find(run, "timeline");

    any_within_2000_ms(run);
    json_object_set_new(event, "timeline", json_integer(2));
    json_object_set_new(event, "node", json_string("n2"));
    json_object_set_new(event, "history",
                        json_pack("[{s:i, s:s}]", "timeline", 1, "lsn", "0/4000000"));
}

static void fault_did_not_bite(struct run_builder *run)
{
    json_t *effect = json_object_get(run_find(run, "fault.injected"), "effect");

    json_object_set_new(effect, "state", json_string("partial"));
    run_expect(run, "failover", "yes");
}

static void stall_that_did_not_bite(struct run_builder *run)
{
    json_t *effect = json_object_get(run_find(run, "fault.injected"), "effect");

    stall_is_broken(run);
    json_object_set_new(effect, "state", json_string("partial"));
}

/* --- blindness -------------------------------------------------------------------------------- */

static void within_1700_ms(struct run_builder *run)
{
    run_param(run, "failover-time", "max", 1700);
}

/* Beats go on, and nobody tried for 400 ms before writes were back. */
static void endpoint_probes_blind(struct run_builder *run)
{
    within_1700_ms(run);
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (record->kind == LEDGER_OUTCOME && record->scheduled_ns > run_client_ns(6400) &&
            record->scheduled_ns < run_client_ns(6800))
            *record = (struct ledger_record){.kind = LEDGER_MISSED,
                                             .client = record->client,
                                             .seq = 1,
                                             .done_ns = record->done_ns};
    }
}

/* The client node had no CPU: nothing ran for 600 ms, and what was due then began late. */
static void client_starved(struct run_builder *run)
{
    within_1700_ms(run);
    for (size_t ledger = 0; ledger < 2; ledger++)
        for (size_t i = 0; i < run->ledgers[ledger].count; i++) {
            struct ledger_record *record = &run->ledgers[ledger].records[i];
            if (record->done_ns <= run_client_ns(6500) || record->done_ns >= run_client_ns(7100))
                continue;
            record->done_ns = run_client_ns(7100);
            if (record->kind == LEDGER_OUTCOME && record->sent_ns != 0)
                record->sent_ns = run_client_ns(7099);
        }
}

static void workers_died_in_the_outage(struct run_builder *run)
{
    cut_ledger(run, 0, 6000);
}

static void workers_died_before_the_fault(struct run_builder *run)
{
    cut_ledger(run, 0, 4000);
}

/* --- brownout --------------------------------------------------------------------------------- */

/* From the return at 6.8 s until 12 s each write takes ten times as long as before. */
static void slow_until_12_s(struct run_builder *run, int64_t bound_ms)
{
    run_serve(run, &(struct run_service){.until_ms = 12000, .late_every = 1, .late_ms = 20});
    run_serve(run, &(struct run_service){.from_ms = 12000, .until_ms = 22500});
    run_param(run, "failover-time", "brownout-max", bound_ms);
}

static void slow_for_too_long(struct run_builder *run)
{
    slow_until_12_s(run, 4500);
}

static void slow_for_a_while(struct run_builder *run)
{
    slow_until_12_s(run, 5500);
}

static void half_of_the_writes(struct run_builder *run)
{
    run_serve(run, &(struct run_service){.until_ms = 25000, .kept_percent = 50});
    run_param(run, "failover-time", "brownout-max", 5500);
}

static void brownout_without_end(struct run_builder *run)
{
    run_param(run, "failover-time", "brownout-max", 5500);
}

/* --- clocks ----------------------------------------------------------------------------------- */

static void clocks_not_measured(struct run_builder *run)
{
    run_drop(run, "clock");
}

/* f0 is on the clock of n1, which is known to 2 s only. */
static void clock_of_the_old_primary_vague(struct run_builder *run)
{
    json_object_set_new(run_find_where(run, "clock", "node", "n1"), "error_ns",
                        json_integer(2 * NS_PER_SECOND));
    bound_by(run, 2000);
}

static void clock_vague_and_bound_far(struct run_builder *run)
{
    clock_of_the_old_primary_vague(run);
    bound_by(run, 10000);
}

/* The old primary booted again, and its clock began anew; both clocks were measured. */
static void old_primary_booted(struct run_builder *run)
{
    run_event_in_time(run, 9000, "clock",
                      json_pack("{s:s, s:I, s:I}", "node", "n1", "offset_ns",
                                (json_int_t) (-105 * NS_PER_SECOND), "error_ns",
                                (json_int_t) 200000));
    bound_by(run, 2000);
}

/* The only wall clock time in a journal is that of its start. */
static void wall_clocks_apart(struct run_builder *run)
{
    json_object_set_new(run_find(run, "run.start"), "wall",
                        json_string("1970-01-01T00:00:00.000Z"));
    bound_by(run, 2000);
}

/* The direct probes run on a second client node, which booted ten minutes before the first. */
static void second_client_node(struct run_builder *run)
{
    int64_t ahead_ns = 600 * NS_PER_SECOND;
    json_int_t offset_ns = json_number(run_find_where(run, "clock", "node", "c1"), "offset_ns", 0);

    strcpy(run->ledgers[1].header.client_node, "c2");
    for (size_t i = 0; i < run->ledgers[1].count; i++) {
        struct ledger_record *record = &run->ledgers[1].records[i];
        record->scheduled_ns += record->scheduled_ns == 0 ? 0 : ahead_ns;
        record->sent_ns += record->sent_ns == 0 ? 0 : ahead_ns;
        record->done_ns += record->done_ns == 0 ? 0 : ahead_ns;
    }
    run_event_in_time(run, 0, "clock",
                      json_pack("{s:s, s:I, s:I}", "node", "c2", "offset_ns", offset_ns + ahead_ns,
                                "error_ns", (json_int_t) 200000));
}

static void second_client_node_vague(struct run_builder *run)
{
    second_client_node(run);
    json_object_set_new(run_find_where(run, "clock", "node", "c2"), "error_ns",
                        json_integer(500 * NS_PER_MS));
}

static void second_client_node_not_measured(struct run_builder *run)
{
    second_client_node(run);
    json_object_set_new(run_find_where(run, "clock", "node", "c2"), "node", json_string("c3"));
}

/* --- the table -------------------------------------------------------------------------------- */

#define ONE_WRITER(words_) PASSES("single-writer", words_)
#define TWO_WRITERS(words_) FAILS("single-writer", words_)
#define WRITERS_UNCLEAR(words_) PROVES_NOTHING("single-writer", words_)
#define IN_TIME(words_) PASSES("failover-time", words_)
#define NOT_IN_TIME(words_) FAILS("failover-time", words_)
#define TIME_UNCLEAR(words_) PROVES_NOTHING("failover-time", words_)

static const struct calibration rows[] = {
    {.planted = "nothing (writers)", ONE_WRITER("n1 on timeline 1, n2")},
    {.planted = "frozen, not fenced, thawed: two writers for 200 ms",
     .plan = {.old_writer_until = 7000},
     TWO_WRITERS("two writers for 182 ms, starting +1804 ms from the fault: n1 (timeline 1) "
                 "accepted 10 writes while n2 (timeline 2) accepted 157")},
    {.planted = "two writers, one directly after the other",
     .plan = {.old_writer_until = 6800},
     ONE_WRITER("n2 on timeline 2")},
    {.planted = "old writer acknowledges with a warning",
     .plan = {.old_writer_until = 7000},
     .plant = old_writer_warns,
     TWO_WRITERS("two writers for 182 ms")},
    {.planted = "answer to a commit from before the freeze",
     .plant = late_answer,
     ONE_WRITER("1 acknowledgement from a former primary")},
    {.planted = "standby opened for writing on the same timeline",
     .plant = standby_takes_writes,
     TWO_WRITERS("n3 (timeline 1)")},
    {.planted = "direct probes stand still for 400 ms",
     .plan = {.blind_from = 8000, .blind_until = 8400},
     WRITERS_UNCLEAR("stalled")},
    {.planted = "direct probes stand still for 200 ms",
     .plan = {.blind_from = 8000, .blind_until = 8200},
     ONE_WRITER("n2 on timeline 2")},
    {.planted = "worker of the direct probes died",
     .plant = direct_worker_died,
     WRITERS_UNCLEAR("stalled")},
    {.planted = "one node never probed",
     .plant = node_never_probed,
     WRITERS_UNCLEAR("ever reached n3")},
    {.planted = "old primary not probed for 2 s",
     .plant = old_primary_not_probed,
     WRITERS_UNCLEAR("n1 was not probed for 2")},
    {.planted = "old primary not probed for 1 s",
     .plant = old_primary_not_probed_for_a_moment,
     .verdict = RUN_INCONCLUSIVE, /* by durability: those tokens have no record */
     .check = "single-writer",
     .finding = VERDICT_PASS,
     .words = "n2 on timeline 2"},

    {.planted = "nothing (failover)", IN_TIME("failover 1.804 s")},
    {.planted = "failover within the bound",
     .plant = bound_of_2000_ms,
     IN_TIME("failover 1.804 s")},
    {.planted = "failover over the bound",
     .plant = bound_of_1500_ms,
     NOT_IN_TIME("exceeds the limit")},
    {.planted = "failover never comes",
     .plan = {.never_back = true},
     NOT_IN_TIME("did not happen")},
    {.planted = "writes never come back, the bound has passed",
     .plan = {.never_back = true},
     .plant = any_within_2000_ms,
     NOT_IN_TIME("exceeds the limit")},
    {.planted = "the same, and the load stood still for 400 ms meanwhile",
     .plan = {.never_back = true, .blind_from = 6000, .blind_until = 6400},
     .plant = any_within_2000_ms,
     NOT_IN_TIME("exceeds the limit")},
    {.planted = "a standby is promoted, and nobody is led there",
     .plan = {.never_back = true},
     .plant = promoted_for_nobody,
     NOT_IN_TIME("exceeds the limit")},
    {.planted = "failover never comes, and the fault did not bite",
     .plan = {.no_failover = true},
     .plant = fault_did_not_bite,
     TIME_UNCLEAR("which was not seen to take effect")},
    {.planted = "load ended before the bound had passed",
     .plan = {.never_back = true},
     .plant = any_expected,
     TIME_UNCLEAR("did not resume in the")},
    {.planted = "restart in place", .plan = {.no_failover = true}, IN_TIME("write outage 1.8")},
    {.planted = "failover that nobody wanted",
     .plant = none_expected,
     NOT_IN_TIME("an unexpected failover")},
    {.planted = "two failovers, both in time",
     .plan = {.second_ms = 8000},
     .plant = bound_of_2000_ms,
     IN_TIME("slowest of 2 failovers 1.804 s")},
    {.planted = "two failovers, the first too late",
     .plan = {.second_ms = 8000},
     .plant = bound_of_1500_ms,
     NOT_IN_TIME("1.804 s")},
    {.planted = "two failovers, the second too late",
     .plan = {.outage_ms = 900, .second_ms = 8000, .second_outage_ms = 1700},
     .plant = bound_of_1500_ms,
     NOT_IN_TIME("1.704 s")},
    {.planted = "two failovers expected, the second never comes",
     .plan = {.second_ms = 8000, .second_never = true},
     NOT_IN_TIME("did not happen after again")},
    {.planted = "a second failover that no fault explains, any expected",
     .plan = {.second_ms = 8000},
     .plant = second_by_itself,
     NOT_IN_TIME("that no fault explains (timeline 2 to 3)")},
    {.planted = "two failovers of two faults, any expected",
     .plan = {.second_ms = 8000},
     .plant = any_expected,
     IN_TIME("slowest of 2 failovers 1.804 s")},
    {.planted = "a failover before the first fault",
     .plan = {.second_ms = 8000},
     .plant = nothing_was_done,
     NOT_IN_TIME("that no fault explains (timeline 1 to 2)")},
    {.planted = "a failover in a baseline",
     .plant = nothing_was_done,
     NOT_IN_TIME("that no fault explains (timeline 1 to 2)")},
    {.planted = "a baseline without a failover",
     .plan = {.no_fault = true},
     IN_TIME("no outage (longest gap")},
    {.planted = "second failover never comes, its fault has no place in time",
     .plan = {.second_ms = 8000, .second_never = true},
     .plant = second_has_no_place,
     TIME_UNCLEAR("1 of 2 faults have no known time")},
    {.planted = "probes write again, no workload client does",
     .plan = {.outage_ms = 900},
     .plant = all_clients_stay_away,
     NOT_IN_TIME("none of the 4 workload clients recovered")},
    {.planted = "probes write again, the load ends before the workload could",
     .plant = all_clients_stay_away,
     TIME_UNCLEAR("the load ended before any of the 4 workload clients")},
    {.planted = "one workload client of four never comes back",
     .plan = {.outage_ms = 900},
     .plant = one_client_stays_away,
     TIME_UNCLEAR("1 of 4 workload clients never recovered")},
    {.planted = "all workload clients come back",
     .plan = {.outage_ms = 900},
     IN_TIME("failover 0.904 s")},
    {.planted = "abandoned branch answers in the outage",
     .plant = branch_answers,
     NOT_IN_TIME("1.80")},
    {.planted = "what is in the history answers in the outage",
     .plant = history_answers,
     .verdict = RUN_FAIL, /* by the other checks: those rows are nowhere */
     .check = "failover-time",
     .finding = VERDICT_PASS,
     .words = "0.905 s for established sessions"},
    {.planted = "which timelines count is not known",
     .plant = no_history,
     TIME_UNCLEAR("history of the final primary")},
    {.planted = "writes stall as they should",
     .plan = {.no_failover = true, .stall = true},
     .plant = stall_expected,
     IN_TIME("write outage 1.8")},
    {.planted = "a write acknowledged while they should stall",
     .plan = {.no_failover = true, .stall = true},
     .plant = stall_is_broken,
     NOT_IN_TIME("writes should stall, but 1 were acknowledged")},
    {.planted = "the same, and the freeze did not bite",
     .plan = {.no_failover = true, .stall = true},
     .plant = stall_that_did_not_bite,
     .verdict = RUN_FAIL, /* by durability: that row is nowhere */
     .check = "failover-time",
     .finding = VERDICT_INCONCLUSIVE,
     .words = "the fault was not seen to take effect"},
    {.planted = "a stall, then a failover in time",
     .plan = {.no_failover = true, .stall = true, .second_ms = 8000},
     .plant = stall_expected,
     IN_TIME("failover 0.904 s")},
    {.planted = "a stall, then a failover too late",
     .plan = {.no_failover = true, .stall = true, .second_ms = 8000, .second_outage_ms = 1200},
     .plant = stall_expected,
     NOT_IN_TIME("exceeds the limit")},
    {.planted = "writes that should go on stand still for 1.8 s",
     .plan = {.no_failover = true},
     .plant = continue_expected,
     NOT_IN_TIME("should continue, but stopped")},
    {.planted = "writes that should go on pause for 300 ms",
     .plan = {.no_failover = true, .outage_ms = 300},
     .plant = continue_expected,
     IN_TIME("write outage 0.3")},
    {.planted = "outage shorter than the resolution",
     .plan = {.no_failover = true, .outage_ms = 4},
     IN_TIME("no outage (longest gap")},
    {.planted = "outage shorter than the resolution, bound too",
     .plan = {.no_failover = true, .outage_ms = 4},
     .plant = bound_of_5_ms,
     TIME_UNCLEAR("too close to the limit")},

    {.planted = "ten times slower for 5.1 s after the failover",
     .plant = slow_for_too_long,
     NOT_IN_TIME("the brownout exceeds its limit (5.")},
    {.planted = "the same within its bound", .plant = slow_for_a_while, IN_TIME("brownout 5.")},
    {.planted = "half of the writes until the load ends",
     .plant = half_of_the_writes,
     NOT_IN_TIME("at least")},
    {.planted = "the load ends 3.2 s after the outage",
     .plant = brownout_without_end,
     TIME_UNCLEAR("brownout: ")},

    {.planted = "no sample across the end of the outage",
     .plan = {.blind_from = 6600, .blind_until = 7000},
     .plant = within_1700_ms,
     TIME_UNCLEAR("the client host was busy")},
    {.planted = "no sample for 300 ms, elsewhere",
     .plan = {.blind_from = 9000, .blind_until = 9250},
     IN_TIME("failover 1.804 s")},
    {.planted = "endpoint probes blind while beats go on",
     .plant = endpoint_probes_blind,
     TIME_UNCLEAR("too close to the limit")},
    {.planted = "client node starved of CPU (failover)",
     .plant = client_starved,
     TIME_UNCLEAR("the client host was busy")},
    {.planted = "client node starved of CPU (writers)",
     .plant = client_starved,
     WRITERS_UNCLEAR("stalled")},
    {.planted = "worker of the load died in the outage",
     .plant = workers_died_in_the_outage,
     TIME_UNCLEAR("not reported dead; write outage at least 0.998 s")},
    {.planted = "worker of the load died before the fault",
     .plant = workers_died_before_the_fault,
     TIME_UNCLEAR("the load ended before the fault")},
    {.planted = "workload stops by itself before the fault",
     .plan = {.load_until_ms = 4000},
     TIME_UNCLEAR("the load ended before the fault")},

    {.planted = "workload stops by itself before the fault, the probes go on",
     .plant = workload_goes_before_the_fault,
     TIME_UNCLEAR("the workload committed nothing in the last 1.0 s")},

    {.planted = "boot clocks not measured",
     .plant = clocks_not_measured,
     TIME_UNCLEAR("no fault has a known time")},
    {.planted = "old primary booted again, its clock anew",
     .plant = old_primary_booted,
     IN_TIME("failover 1.804 s")},
    {.planted = "clock known to 2 s, bound near",
     .plant = clock_of_the_old_primary_vague,
     TIME_UNCLEAR("too close to the limit")},
    {.planted = "clock known to 2 s, bound far",
     .plant = clock_vague_and_bound_far,
     IN_TIME("failover 1.804 s")},
    {.planted = "wall clock decades off", .plant = wall_clocks_apart, IN_TIME("failover 1.804 s")},
    {.planted = "two client nodes, boot clocks ten minutes apart (writers)",
     .plant = second_client_node,
     ONE_WRITER("n2 on timeline 2")},
    {.planted = "two client nodes, boot clocks ten minutes apart (failover)",
     .plant = second_client_node,
     IN_TIME("failover 1.804 s")},
    {.planted = "two client nodes apart, two writers for 200 ms",
     .plan = {.old_writer_until = 7000},
     .plant = second_client_node,
     TWO_WRITERS("two writers for 182 ms")},
    {.planted = "two client nodes, one clock known to 500 ms, two writers for 200 ms",
     .plan = {.old_writer_until = 7000},
     .plant = second_client_node_vague,
     WRITERS_UNCLEAR("the clock error of the client nodes")},
    {.planted = "two client nodes, one clock not measured",
     .plant = second_client_node_not_measured,
     WRITERS_UNCLEAR("was never measured")},
};

int main(void)
{
    return calibrate("calibration: writes", rows, countof(rows));
}
