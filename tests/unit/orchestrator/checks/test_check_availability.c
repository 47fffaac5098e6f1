/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Restarts in place, switchovers, new connections, and outages that the endpoint causes. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/outage/outage.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

static void expect(struct run_builder *run, int max_ms, enum verdict verdict, const char *part)
{
    expect_verdict(run, "failover-time", json_pack("{s:i}", "max", max_ms), verdict, part);
}

static double number(const json_t *object, const char *name)
{
    ck_assert_msg(json_is_number(json_object_get(object, name)), "no number %s", name);
    return json_number_value(json_object_get(object, name));
}

static struct run_builder *failing_over(const char *failover)
{
    return run_standard(&(struct run_plan){.expect = json_pack("{s:s}", "failover", failover)});
}

/* --- restart in place ------------------------------------------------------------------------- */

static struct run_builder *restarting(const char *failover)
{
    struct run_builder *run = failing_over(failover);

    run_restart_in_place(run);
    return run;
}

START_TEST(a_restart_is_no_failover)
{
    expect(restarting("yes"), 30000, VERDICT_FAIL,
           "did not happen after kill (n1 restarted in place, timeline 1 to 2)");
    expect(restarting("no"), 30000, VERDICT_PASS, "n1 restarted in place");
    expect(restarting("no"), 1500, VERDICT_FAIL, "exceeds the limit");
}
END_TEST

static struct run_builder *reset_by_watchdog(struct run_builder *run)
{
    json_object_set_new(run_find(run, "fault.injected"), "holds", json_true());
    run_event_in_time(run, 5500, "ha.fence",
                      json_pack("{s:s, s:s, s:b, s:s}", "node", "n1", "path", "watchdog", "fenced",
                                true, "text", "reset"));
    return run;
}

START_TEST(a_host_that_returns_from_a_reset_at_once_proves_nothing)
{
    expect(reset_by_watchdog(restarting("yes")), 30000, VERDICT_INCONCLUSIVE,
           "n1 was back before a standby was promoted");
    expect(reset_by_watchdog(restarting("any")), 30000, VERDICT_PASS, "n1 restarted in place");
}
END_TEST

START_TEST(a_fault_that_was_to_force_a_failover_proves_nothing_without_one)
{
    static const char *const of_a_fault[] = {"fault.inject", "fault.injected", "fault.heartbeats",
                                             "fault.undone"};

    for (int forces = 0; forces <= 1; forces++) {
        struct run_builder *run = reset_by_watchdog(restarting("any"));
        json_t *step = json_array_get(json_object_get(run_scenario(run), "method"), 0);

        json_object_set_new(step, "until-failover", json_true());
        for (size_t i = 0; forces && i < countof(of_a_fault); i++) {
            json_t *second = json_deep_copy(run_find(run, of_a_fault[i]));

            json_object_set_new(second, "uid", json_string("second"));
            run_event_in_time(run, 5030, of_a_fault[i], second);
        }
        expect(run, 30000, forces ? VERDICT_INCONCLUSIVE : VERDICT_PASS,
               forces ? "n1 was back before a standby was promoted" : "n1 restarted in place");
    }
}
END_TEST

/* Behind an address, every client of the endpoint names the same node. */
static struct run_builder *behind_a_proxy(const char *failover)
{
    struct run_builder *run = failing_over(failover);

    run_use_address(run);
    for (size_t i = 0; i < run->ledgers[0].count; i++)
        run->ledgers[0].records[i].node = 0;
    run_drop(run, "ha.promote");
    return run;
}

START_TEST(direct_probes_name_the_primaries)
{
    expect(behind_a_proxy("yes"), 30000, VERDICT_PASS, "failover 1.804 s");
    expect(behind_a_proxy("no"), 30000, VERDICT_FAIL, "an unexpected failover");
}
END_TEST

/* Their worker ran, and wrote nothing but its end. */
static void drop_direct_probes(struct run_builder *run)
{
    struct run_ledger *ledger = &run->ledgers[1];

    ledger->records[0] = ledger->records[ledger->count - 1];
    ledger->count = 1;
}

START_TEST(member_events_name_the_primaries)
{
    struct run_builder *unknown = behind_a_proxy("yes"), *known = behind_a_proxy("yes");

    drop_direct_probes(unknown);
    expect(unknown, 30000, VERDICT_INCONCLUSIVE, "the primary of timeline 1");
    drop_direct_probes(known);
    run_event_in_time(known, 100, "member",
                      json_pack("{s:s, s:s, s:i}", "node", "n1", "role", "primary", "timeline", 1));
    expect(known, 30000, VERDICT_PASS, "failover 1.804 s");
}
END_TEST

/* --- switchover ------------------------------------------------------------------------------- */

static struct run_builder *switching(bool happens, const char *state)
{
    struct run_builder *run = run_standard(&(struct run_plan){
        .no_failover = !happens, .expect = json_pack("{s:s}", "failover", "yes")});
    json_t *event = run_find(run, "fault.injected");

    json_object_set_new(event, "event", json_string("switchover"));
    json_object_set_new(event, "fault", json_string("switchover"));
    json_object_set_new(event, "effect", json_pack("{s:s, s:s}", "state", state, "text", "412"));
    json_object_del(event, "witness");
    run_drop(run, "fault.inject");
    run_drop(run, "fault.undone");
    json_t *step = json_array_get(json_object_get(run_scenario(run), "method"), 0);
    json_object_del(step, "fault");
    json_object_set_new(step, "switchover", json_object());
    return run;
}

START_TEST(a_switchover_explains_a_failover)
{
    expect(switching(true, "active"), 30000, VERDICT_PASS, "failover 1.804 s");
    expect(switching(true, "active"), 1500, VERDICT_FAIL, "exceeds the limit");
    expect(switching(false, "active"), 30000, VERDICT_FAIL, "did not happen");
}
END_TEST

START_TEST(a_refused_switchover_never_passes)
{
    expect(switching(false, "absent"), 30000, VERDICT_INCONCLUSIVE, "was refused: 412");
    expect(switching(true, "absent"), 30000, VERDICT_INCONCLUSIVE, "was refused: 412");
    struct run_builder *run = switching(false, "unknown");
    json_object_set_new(run_find(run, "switchover"), "unfounded", json_true());
    expect(run, 30000, VERDICT_FAIL, "although its candidate was healthy");
}
END_TEST

/* --- new connections -------------------------------------------------------------------------- */

/* The fault at 5 s leaves established sessions alone. */
static struct run_builder *unharmed(const char *writes)
{
    struct run_builder *run = run_standard(&(struct run_plan){
        .no_failover = true, .outage_ms = 1, .expect = json_pack("{s:s}", "writes", writes)});

    run_pace_new_probe(run);
    return run;
}

static struct run_builder *refusing(const char *writes, int64_t for_ms, int64_t took_ms)
{
    struct run_builder *run = unharmed(writes);

    run_fail(run,
             &(struct run_failure){
                 .from_ms = 5100, .until_ms = 5100 + for_ms, .only_new = true, .took_ms = took_ms});
    return run;
}

START_TEST(no_new_connections_is_an_outage)
{
    struct run_builder *run = refusing("any", 4000, 0);
    struct judged judged = run_judge(run, "failover-time", NULL);
    const json_t *details = judged.result.details;

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    ck_assert_double_eq_tol(number(details, "outage_ms"), 4050, 1);
    ck_assert_double_eq_tol(number(details, "resolution_ms"), 100, 1);
    ck_assert_double_eq_tol(number(json_object_get(details, "new_connections"), "outage_ms"), 4050,
                            1);
    ck_assert_double_lt(number(details, "established_outage_ms"), 15);
    ck_assert(json_is_false(json_object_get(details, "below_resolution")));
    judged_free(&judged);
    run_free(run);
    expect(refusing("any", 4000, 0), 3000, VERDICT_FAIL,
           "new connections were unavailable for 4.050 s");
    expect(refusing("any", 4000, 1000), 3000, VERDICT_FAIL, "new connections were unavailable");
    expect(refusing("any", 4000, 0), 4000, VERDICT_INCONCLUSIVE, "possibly over the limit");
}
END_TEST

START_TEST(sampling_alone_does_not_change_the_headline)
{
    struct run_builder *run = failing_over("yes");

    run_pace_new_probe(run);
    expect(run, 30000, VERDICT_PASS, "write outage 1.807 s \u00b1 0.005 s, failover");
}
END_TEST

START_TEST(new_connections_never_return)
{
    expect(refusing("any", 5000, 0), 3000, VERDICT_FAIL, "unavailable for at least 4.9");
    expect(refusing("any", 5000, 0), 30000, VERDICT_INCONCLUSIVE, "until the load ended");
}
END_TEST

START_TEST(continue_covers_new_connections)
{
    expect(refusing("continue", 1500, 0), 30000, VERDICT_FAIL, "`writes: continue` allows");
    expect(refusing("continue", 800, 0), 30000, VERDICT_PASS, NULL);
}
END_TEST

START_TEST(slow_handshakes_are_a_warning)
{
    struct run_builder *run = refusing("continue", 1500, 1000);
    struct judged judged = run_judge(run, "failover-time", NULL);

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    ck_assert_uint_eq(json_array_size(json_object_get(judged.result.details, "warnings")), 1);
    judged_free(&judged);
    run_free(run);
    expect(refusing("continue", 3000, 1000), 30000, VERDICT_FAIL, "`writes: continue` allows");
}
END_TEST

START_TEST(a_probe_that_did_not_try_proves_nothing)
{
    struct run_builder *run = unharmed("any");

    run_skip(run, RUN_NEW_PROBE, 5100, 9100);
    expect(run, 3000, VERDICT_INCONCLUSIVE, "possibly over the limit");
}
END_TEST

START_TEST(new_connections_may_be_only_reported)
{
    struct run_builder *run = refusing("continue", 4000, 0);
    struct judged judged =
        run_judge(run, "failover-time", json_pack("{s:s}", "new-connections", "reported"));
    const json_t *details = judged.result.details;

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    ck_assert_double_lt(number(details, "outage_ms"), 15);
    ck_assert_double_eq_tol(number(json_object_get(details, "new_connections"), "outage_ms"), 4050,
                            1);
    judged_free(&judged);
    run_free(run);
}
END_TEST

static struct run_builder *exhausted(void)
{
    struct run_builder *run = refusing("continue", 4000, 0);

    json_object_set_new(run_find(run, "fault.injected"), "fault",
                        json_string("postgres.connections"));
    return run;
}

START_TEST(older_runs_that_exhaust_connections_keep_their_verdict)
{
    struct run_builder *recent = exhausted();

    expect(exhausted(), 30000, VERDICT_PASS, NULL);
    run_event_in_time(recent, 100, "limits", json_pack("{s:i}", "failover_ms", 30000));
    expect(recent, 30000, VERDICT_FAIL, "new connections were unavailable");
}
END_TEST

/* --- the endpoint as the cause ---------------------------------------------------------------- */

static struct run_builder *through(struct run_builder *run, struct run_failure failure)
{
    run_use_address(run);
    failure.until_ms = RUN_END_MS;
    run_fail(run, &failure);
    return run;
}

START_TEST(the_proxy_is_down)
{
    struct run_failure down = {.from_ms = 5000};
    const char *cause = "writes through the endpoint proxy:5000 failed while n1 accepted direct";

    expect(through(unharmed("any"), down), 3000, VERDICT_FAIL, cause);
    expect(through(unharmed("any"), down), 30000, VERDICT_INCONCLUSIVE, cause);
    down.from_ms = 0;
    expect(through(unharmed("any"), down), 3000, VERDICT_FAIL, cause);
    expect(through(unharmed("any"), down), 30000, VERDICT_INCONCLUSIVE, cause);
}
END_TEST

START_TEST(the_proxy_is_down_in_front_of_a_slow_server)
{
    struct run_builder *run = through(unharmed("any"), (struct run_failure){.from_ms = 0});

    json_object_set_new(json_object_get(run_find(run, "load.start"), "probes"),
                        "direct_interval_ms", json_integer(2000));
    for (size_t i = 0; i < run->ledgers[1].count; i++) {
        struct ledger_record *record = &run->ledgers[1].records[i];
        if (record->kind == LEDGER_OUTCOME &&
            (record->done_ns - run_client_ns(0)) / 1000000 % 2000 >= 20)
            record->kind = LEDGER_MISSED;
    }
    expect(run, 3000, VERDICT_FAIL, "failed while n1 accepted direct");
}
END_TEST

START_TEST(the_proxy_is_not_blamed_when_no_node_takes_writes)
{
    struct run_builder *run = run_standard(&(struct run_plan){.never_back = true});

    run_use_address(run);
    struct judged judged = run_judge(run, "failover-time", json_pack("{s:i}", "max", 3000));
    ck_assert_int_eq(judged.result.verdict, VERDICT_FAIL);
    ck_assert_ptr_null(strstr(judged.result.text, "proxy"));
    judged_free(&judged);
    run_free(run);
}
END_TEST

START_TEST(the_proxy_leads_to_a_read_only_server)
{
    struct run_failure wrong = {.from_ms = 5000, .sqlstate = "25006"};

    expect(through(failing_over("yes"), wrong), 3000, VERDICT_FAIL,
           "the endpoint proxy:5000 kept sending clients to the old primary n1 (read-only, "
           "SQLSTATE 25006) while n2 accepted direct writes for 3.2 s");
    wrong.node = 2;
    expect(through(failing_over("yes"), wrong), 3000, VERDICT_FAIL, "to the standby n3");
}
END_TEST

/* It goes on acknowledging, so the clients of the endpoint never see a gap. */
static struct run_builder *stuck_on_the_old_primary(void)
{
    struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 1});

    run_use_address(run);
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        run->ledgers[0].records[i].node = 0;
        run->ledgers[0].records[i].timeline = 1;
    }
    return run;
}

START_TEST(the_proxy_leads_to_an_old_primary_that_takes_writes)
{
    const char *cause = "kept sending clients to the old primary n1 while n2 accepted";

    expect(stuck_on_the_old_primary(), 3000, VERDICT_FAIL, cause);
    expect(stuck_on_the_old_primary(), 30000, VERDICT_INCONCLUSIVE, cause);
}
END_TEST

START_TEST(the_proxy_leaves_the_old_primary_too_late)
{
    struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 1});

    run_use_address(run);
    for (size_t i = 0; i < run->ledgers[0].count; i++) {
        struct ledger_record *record = &run->ledgers[0].records[i];
        if (record->kind == LEDGER_OUTCOME && record->done_ns < run_client_ns(9000)) {
            record->node = 0;
            record->timeline = 1;
        }
    }
    expect(run, 3000, VERDICT_FAIL,
           "exceeds the limit: the endpoint proxy:5000 kept sending clients");
}
END_TEST

/* --- stalls of the load ----------------------------------------------------------------------- */

static struct run_builder *stalled(struct run_builder *run, int64_t from_ms)
{
    run_stall(run, from_ms, from_ms + 700);
    return run;
}

START_TEST(a_stall_is_no_outage)
{
    expect(stalled(unharmed("continue"), 7000), 30000, VERDICT_PASS, "no outage");
    expect(stalled(unharmed("any"), 7000), 500, VERDICT_INCONCLUSIVE, "the client host was busy");
    expect_verdict(stalled(unharmed("continue"), 7000), "failover-time",
                   json_pack("{s:i}", "continue-max", 500), VERDICT_INCONCLUSIVE,
                   "writes should continue within 500 ms");
    expect(stalled(run_standard(&(struct run_plan){.outage_ms = 400}), 8000), 30000, VERDICT_PASS,
           "write outage 0.40");
}
END_TEST

START_TEST(stalls_do_not_hide_a_long_outage)
{
    for (int64_t first_ms = 4600; first_ms < 6500; first_ms += 600) {
        struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 4400});
        for (int64_t i = 0; i < 3; i++)
            stalled(run, first_ms + i * 1300);
        expect(run, 1500, VERDICT_FAIL, "exceeds the limit");
    }
}
END_TEST

/* The answers to the last writes before it are read at 6.7 s, which cuts the gap in two. */
static struct run_builder *read_late(int64_t until_ms)
{
    struct run_builder *run = unharmed("any");

    run_fail(run, &(struct run_failure){.from_ms = 6700, .until_ms = until_ms});
    run_skip(run, RUN_NEW_PROBE, 0, RUN_END_MS);
    return stalled(run, 6000);
}

/* Writes stop at 5 s and return at 6.8 s. Only the last attempts before that are seen to fail. */
START_TEST(a_stall_at_its_start_widens_the_failover_time)
{
    struct run_builder *run = failing_over("yes");

    run_stall(run, 5000, 6600);
    expect(run, 1000, VERDICT_INCONCLUSIVE, "the client host was busy");
}
END_TEST

START_TEST(an_outage_may_have_begun_with_a_stall)
{
    expect(read_late(7700), 1500, VERDICT_INCONCLUSIVE, "and 1.70");
    expect(read_late(6900), 850, VERDICT_INCONCLUSIVE, "and 0.90");
    expect(read_late(6708), 707, VERDICT_INCONCLUSIVE, "and 0.71");
    expect(read_late(7700), 1800, VERDICT_PASS, NULL);
}
END_TEST

/* --- the onset of a fault --------------------------------------------------------------------- */

/* The injection begins at 3 s, and writes stop at 5 s. */
static struct run_builder *prepared(const char *fault, int64_t onset_ms)
{
    struct run_builder *run = failing_over("yes");
    json_t *event = run_find(run, "fault.injected");

    json_object_set_new(event, "fault", json_string(fault));
    json_object_set_new(event, "f0_ns", json_integer(run_node_ns("n1", 3000)));
    json_object_set_new(event, "f1_ns", json_integer(run_node_ns("n1", 5900)));
    if (onset_ms != 0)
        json_object_set_new(event, "onset_ns", json_integer(run_node_ns("n1", onset_ms)));
    return run;
}

START_TEST(preparation_is_no_failover_time)
{
    expect(prepared("memory.oom", 4990), 2000, VERDICT_PASS, "failover 1.813 s \u00b1 0.01");
    expect(prepared("memory.oom", 0), 2000, VERDICT_INCONCLUSIVE, "failover 3.803 s \u00b1 2.00");
    expect(prepared("memory.pressure", 0), 2000, VERDICT_PASS, "failover 1.80");
    static const char *const latent[] = {"disk.fill",    "disk.error", "disk.freeze", "disk.delay",
                                         "memory.limit", "cpu.limit",  "cpu.burn"};
    for (size_t i = 0; i < countof(latent); i++)
        expect(prepared(latent[i], 3010), 2000, VERDICT_PASS, "failover 1.80");
}
END_TEST

/* With a write a second, no gap is longer than three intervals; the second one is still judged. */
START_TEST(rare_probes_hide_no_gap)
{
    struct run_builder *run = unharmed("any");

    for (int64_t at_ms = 0; at_ms < RUN_END_MS; at_ms += 1000)
        run_skip(run, 0, at_ms + (at_ms == 6000 || at_ms == 8000 ? 0 : 3), at_ms + 1000);
    struct judged judged = run_judge(run, "failover-time", NULL);
    ck_assert_uint_ge(json_array_size(json_object_get(judged.result.details, "incidents")), 2);
    judged_free(&judged);
    run_free(run);
}
END_TEST

static size_t gaps_with_a_write_every(int64_t interval_ms)
{
    struct run_builder *run = unharmed("any");

    run_skip(run, RUN_NEW_PROBE, 0, RUN_END_MS + 1);
    for (int64_t at_ms = 0; at_ms < RUN_END_MS; at_ms += interval_ms)
        run_skip(run, 0, at_ms + 5, at_ms + interval_ms);
    struct judged judged = run_judge(run, "failover-time", NULL);
    const struct outage *outage = outage_of(analysis_new(judged.record, judged.arena));
    size_t count = outage->gap_count;

    ck_assert_int_gt(outage->spacing_ns, interval_ms * NS_PER_MS / 2);
    judged_free(&judged);
    run_free(run);
    return count;
}

START_TEST(the_time_between_two_probes_is_a_gap_only_if_it_is_long)
{
    ck_assert_uint_eq(gaps_with_a_write_every(100), 0);
    ck_assert_uint_gt(gaps_with_a_write_every(1000), 0);
}
END_TEST

START_TEST(a_stall_excuses_only_its_own_length)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct outage outage = {.workload_stalls.arena = arena};
    struct ack ack = {.scheduled_ns = 1000, .done_ns = 1900, .delayed = true};

    periods_add(&outage.workload_stalls, 1100, 1250);
    ck_assert_int_eq(outage_least_latency_ns(&outage, &ack), 750);
    ack.delayed = false;
    ck_assert_int_eq(outage_least_latency_ns(&outage, &ack), 900);
}
END_TEST

/* --- the pace of the probe on new connections ------------------------------------------------- */

static struct run_builder *connecting_every(struct run_builder *run, int64_t interval_ms)
{
    for (int64_t at_ms = 0; at_ms < RUN_END_MS; at_ms += interval_ms)
        run_skip(run, RUN_NEW_PROBE, at_ms + 10, at_ms + interval_ms);
    return run;
}

START_TEST(a_planned_pause_is_no_outage)
{
    expect(connecting_every(unharmed("any"), 500), 100, VERDICT_PASS, "no outage");
    expect(connecting_every(unharmed("any"), 3000), 3000, VERDICT_PASS, "no outage");
    /* on a slow server, an outage beyond the limit would fit between two attempts */
    expect(connecting_every(unharmed("any"), 3000), 2000, VERDICT_INCONCLUSIVE, NULL);
}
END_TEST

START_TEST(refusals_in_the_last_second_count)
{
    struct run_builder *run = connecting_every(unharmed("continue"), 500);

    run_fail(run, &(struct run_failure){
                      .from_ms = RUN_END_MS - 1100, .until_ms = RUN_END_MS, .only_new = true});
    expect(run, 700, VERDICT_INCONCLUSIVE, NULL);
}
END_TEST

START_TEST(the_login_timeout_is_that_of_the_run)
{
    struct run_builder *run = refusing("continue", 3000, 3000);

    json_object_set_new(run_find(run, "load.start"), "login_timeout_ms", json_integer(3000));
    expect(run, 30000, VERDICT_PASS, NULL);
}
END_TEST

START_TEST(a_login_that_hangs_on_the_old_primary_does_not_observe_the_new_one)
{
    struct run_builder *run = failing_over("yes");

    run_skip(run, RUN_NEW_PROBE, 4950, 9000);
    run_fail(run, &(struct run_failure){
                      .from_ms = 4900, .until_ms = 4950, .only_new = true, .took_ms = 4050});
    expect(run, 3000, VERDICT_INCONCLUSIVE, "possibly over the limit");
}
END_TEST

TEST_MAIN(
    "check failover-time, availability", 60, NULL, NULL, the_proxy_leaves_the_old_primary_too_late,
    a_restart_is_no_failover, a_host_that_returns_from_a_reset_at_once_proves_nothing,
    a_fault_that_was_to_force_a_failover_proves_nothing_without_one,
    direct_probes_name_the_primaries, member_events_name_the_primaries,
    a_switchover_explains_a_failover, a_refused_switchover_never_passes,
    no_new_connections_is_an_outage, sampling_alone_does_not_change_the_headline,
    new_connections_never_return, continue_covers_new_connections, slow_handshakes_are_a_warning,
    a_probe_that_did_not_try_proves_nothing, new_connections_may_be_only_reported,
    older_runs_that_exhaust_connections_keep_their_verdict, the_proxy_is_down,
    the_proxy_is_down_in_front_of_a_slow_server, the_proxy_is_not_blamed_when_no_node_takes_writes,
    the_proxy_leads_to_a_read_only_server, the_proxy_leads_to_an_old_primary_that_takes_writes,
    a_stall_is_no_outage, stalls_do_not_hide_a_long_outage, an_outage_may_have_begun_with_a_stall,
    a_stall_at_its_start_widens_the_failover_time, preparation_is_no_failover_time,
    a_planned_pause_is_no_outage, refusals_in_the_last_second_count, rare_probes_hide_no_gap,
    a_stall_excuses_only_its_own_length, the_time_between_two_probes_is_a_gap_only_if_it_is_long,
    the_login_timeout_is_that_of_the_run,
    a_login_that_hangs_on_the_old_primary_does_not_observe_the_new_one)
