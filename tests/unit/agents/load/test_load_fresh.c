/* SPDX-License-Identifier: MIT */
/* tier: full */
/* The probe on new connections keeps its schedule, within limits, while earlier attempts hang. */
#include <stdlib.h>

#include "lib/base/owned.h"
#include "lib/data/ledger_server.h"
#include "lib/os/process.h"
#include "tests/support/agents/endpoint_rig.h"

enum { WARM_WORKER, DIRECT_WORKER, NEW_WORKER };
enum { INTERVAL_MS = 500 };

static const struct {
    const char *address;
    int port;
} endpoints[] = {{"127.0.0.1", RIG_HAPROXY_PORT}, {NULL, 0}, {"127.0.0.1", RIG_PGBOUNCER_PORT}};

static void start_probes(int endpoint, int64_t commit_timeout_ms, const char *probes)
{
    endpoint_rig_plan(endpoints[endpoint].address, endpoints[endpoint].port, NULL, probes);
    load_rig_plan.commit_timeout_ms = commit_timeout_ms;
    load_rig_start_workers();
    await(endpoint_rig_writes_to(WARM_WORKER, RIG_N1, 1) &&
              endpoint_rig_writes_to(NEW_WORKER, RIG_N1, 1),
          10000);
}

static uint64_t errors(size_t worker)
{
    return atomic_load(&load_rig_shared->workers[worker].errors);
}

/* Time in that span for which the worker did not run, by its beats: a busy host is not its fault.
 */
static int64_t starved_ns(const struct ledger *ledger, int64_t from_ns, int64_t to_ns)
{
    int64_t total_ns = 0;

    for (size_t i = 0; i < ledger->count; i++) {
        const struct ledger_record *at = &ledger->records[i];
        if (at->kind == LEDGER_BEAT && at->done_ns >= from_ns && at->sent_ns <= to_ns)
            total_ns += at->done_ns - at->sent_ns;
    }
    return total_ns;
}

static void check_an_attempt_for_each_tick(int64_t from_ns, int64_t to_ns)
{
    struct ledger ledger = load_rig_open_ledger(NEW_WORKER);
    int64_t attempts = 0;

    for (size_t i = 0; i < ledger.count; i++) {
        const struct ledger_record *at = &ledger.records[i];
        attempts += at->kind == LEDGER_OUTCOME && at->flags == LEDGER_ENDPOINT_NEW &&
                    at->scheduled_ns >= from_ns && at->scheduled_ns < to_ns;
    }
    int64_t ticks =
        (to_ns - from_ns - starved_ns(&ledger, from_ns, to_ns)) / (INTERVAL_MS * NS_PER_MS);
    ck_assert_int_ge(attempts, ticks - 1);
    ledger_close(&ledger);
}

/* An attempt that is scheduled within so long succeeds, or an earlier one after the instant. */
static void check_return_is_seen(int64_t back_ns, int64_t within_ms)
{
    struct ledger ledger = load_rig_open_ledger(NEW_WORKER);
    int64_t first_ns = INT64_MAX;

    for (size_t i = 0; i < ledger.count; i++) {
        const struct ledger_record *at = &ledger.records[i];
        if (at->kind == LEDGER_OUTCOME && at->flags == LEDGER_ENDPOINT_NEW &&
            at->class == LEDGER_ACKED && at->done_ns > back_ns && at->scheduled_ns < first_ns)
            first_ns = at->scheduled_ns;
    }
    ck_assert_int_le(first_ns - back_ns - starved_ns(&ledger, back_ns, first_ns),
                     within_ms * NS_PER_MS);
    ledger_close(&ledger);
}

/* The kernel of n1 accepts connections, and nothing answers on them. */
START_TEST(a_silent_primary_does_not_hide_its_successor)
{
    start_probes(_i, 10000, "{}");
    endpoint_rig_freeze(true);
    int64_t frozen_ns = clock_boot_ns();
    await(errors(NEW_WORKER) >= 5, 10000);
    endpoint_rig_promote();
    if (endpoints[_i].address != NULL)
        endpoint_rig_route(RIG_STANDBY_PORT);
    int64_t back_ns = clock_boot_ns();
    await(endpoint_rig_writes_to(WARM_WORKER, RIG_N2, 2) &&
              endpoint_rig_writes_to(NEW_WORKER, RIG_N2, 2),
          10000);
    /* before the deadline of the warm connections' statements, which is 5 s */
    ck_assert_int_lt(clock_boot_ns() - back_ns, 2 * NS_PER_SECOND);
    await(load_rig_acked(NEW_WORKER) > 0 && deadline_passed(back_ns + 1200 * NS_PER_MS), 10000);
    load_rig_stop_workers(100);
    check_an_attempt_for_each_tick(frozen_ns, back_ns);
    check_return_is_seen(back_ns, 2 * INTERVAL_MS);
}
END_TEST

/* At its usual pace, the probe would need 14 s for these connections. */
START_TEST(a_faster_pace_adds_logins_but_none_that_wait)
{
    start_probes(0, 10000, "{}");
    uint64_t acked = load_rig_acked(NEW_WORKER);
    atomic_store(&load_rig_shared->pace_ns, 50 * NS_PER_MS);
    await(load_rig_acked(NEW_WORKER) >= acked + 30, 8000);
    ck_assert_uint_eq(errors(NEW_WORKER), 0);
    endpoint_rig_sync_set("absent");
    await(load_rig_number("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") > 0,
          10000);
    int64_t from_ns = deadline_in_ms(INTERVAL_MS), to_ns = from_ns + 2 * INTERVAL_MS * NS_PER_MS;
    await(deadline_passed(to_ns), 10000);
    endpoint_rig_sync_set("");
    load_rig_stop_workers(1000);
    struct ledger ledger = load_rig_open_ledger(NEW_WORKER);
    int attempts = 0;
    for (const struct ledger_record *at = ledger.records; at < ledger.records + ledger.count; at++)
        attempts += at->kind == LEDGER_OUTCOME && at->flags == LEDGER_ENDPOINT_NEW &&
                    at->scheduled_ns >= from_ns && at->scheduled_ns < to_ns;
    ck_assert_int_le(attempts, 4); /* the ticks, and the one that shifts the rotation */
    ledger_close(&ledger);
}
END_TEST

/* Each commit that is given up leaves its backend waiting; here that happens every 200 ms. */
START_TEST(a_stall_does_not_use_up_max_connections)
{
    int64_t most = 0;

    if (_i == 3) /* the first endpoint again, where nobody sees a session's statement */
        load_rig_execute("ALTER ROLE app SET track_activities = off");
    start_probes(_i % 3, 200, "{}");
    endpoint_rig_sync_set("absent");
    int64_t stalled_ns = clock_boot_ns(), until_ns = deadline_in_ms(20000);
    while (endpoint_rig_outcomes(NEW_WORKER, LEDGER_ABORTED, RIG_N1, LEDGER_BACKLOG) < 15) {
        int64_t waiting =
            load_rig_number("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
        most = waiting > most ? waiting : most;
        ck_assert(!deadline_passed(until_ns));
        usleep(50000);
    }
    /* limits: 8 warm, 8 new, 4 direct; writes that ask at the same moment may all go ahead */
    ck_assert_int_ge(most, 16);
    ck_assert_int_le(most, 32);
    uint64_t acked = load_rig_acked(NEW_WORKER), warm = load_rig_acked(WARM_WORKER);
    endpoint_rig_sync_set("");
    await(load_rig_number("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") ==
              0,
          10000);
    int64_t back_ns = clock_boot_ns();
    await(load_rig_acked(NEW_WORKER) >= acked + 5 && load_rig_acked(WARM_WORKER) > warm, 10000);
    load_rig_stop_workers(5000);
    load_rig_execute("ALTER ROLE app RESET track_activities");
    check_an_attempt_for_each_tick(stalled_ns, back_ns);
    check_return_is_seen(back_ns, 2 * INTERVAL_MS);
    for (size_t worker = 0; worker <= NEW_WORKER; worker++) {
        struct ledger ledger = load_rig_open_ledger(worker);
        load_rig_load_outcomes(&ledger);
        ledger_close(&ledger);
    }
    load_rig_compare_with_table();
}
END_TEST

START_TEST(probes_write_where_they_may_not_count_their_backlog)
{
    load_rig_execute("REVOKE EXECUTE ON FUNCTION pg_stat_get_activity FROM PUBLIC");
    /* without their backlog limit, faster probes would use up max_connections first */
    start_probes(0, 100, "{\"interval_ms\": 250, \"direct_interval_ms\": 250}");
    endpoint_rig_sync_set("absent");
    await(endpoint_rig_outcomes(NEW_WORKER, LEDGER_IN_DOUBT, RIG_N1, "") >= 9, 10000);
    uint64_t acked = load_rig_acked(NEW_WORKER);
    endpoint_rig_sync_set("");
    await(load_rig_acked(NEW_WORKER) >= acked + 5, 10000);
    load_rig_stop_workers(5000);
    load_rig_execute("GRANT EXECUTE ON FUNCTION pg_stat_get_activity TO PUBLIC");
}
END_TEST

/* With fewer clients than attempts that hang, the oldest makes room. */
START_TEST(the_oldest_attempt_is_given_up_when_no_client_is_free)
{
    endpoint_rig_plan("127.0.0.1", RIG_HAPROXY_PORT, NULL, "{}");
    load_rig_plan.workers[NEW_WORKER].groups[0].clients = 2;
    load_rig_start_workers();
    await(load_rig_acked(NEW_WORKER) > 0, 10000);
    endpoint_rig_freeze(true);
    int64_t frozen_ns = clock_boot_ns();
    await(errors(NEW_WORKER) >= 6, 10000);
    int64_t to_ns = clock_boot_ns();
    await(errors(NEW_WORKER) >= 9, 10000);
    load_rig_stop_workers(100);
    check_an_attempt_for_each_tick(frozen_ns, to_ns);
}
END_TEST

/* Otherwise a node that is off would go unprobed for a slow server's login time or interval. */
START_TEST(a_slow_server_gets_no_more_time_to_accept_a_connection)
{
    const char *const drop[] = {"nft",
                                "table inet off { chain in { type filter hook input priority 0; "
                                "tcp dport 5433 drop; }; }",
                                NULL};
    const char *const undo[] = {"nft", "delete table inet off", NULL};
    OWNED_RESULT struct process_result dropped = {0}, undone = {0};
    size_t attempts = 0;

    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = drop, .timeout_ms = 10000}, &dropped, NULL),
        STATUS_OK);
    endpoint_rig_plan(NULL, 0, NULL, _i == 0 ? "{}" : "{\"direct_interval_ms\": 60000}");
    load_rig_plan.login_timeout_ms = 30000;
    load_rig_start_workers();
    await(load_rig_acked(WARM_WORKER) >= 70, 20000);
    load_rig_stop_workers(100);
    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = undo, .timeout_ms = 10000}, &undone, NULL),
        STATUS_OK);
    struct ledger ledger = load_rig_open_ledger(DIRECT_WORKER);
    for (size_t i = 0; i < ledger.count; i++)
        attempts += ledger.records[i].kind == LEDGER_OUTCOME && ledger.records[i].node == RIG_N2;
    ledger_close(&ledger);
    ck_assert_uint_ge(attempts, 2);
}
END_TEST

static void add(TCase *cases)
{
    tcase_add_loop_test(cases, a_silent_primary_does_not_hide_its_successor, 0, 2);
    tcase_add_loop_test(cases, a_stall_does_not_use_up_max_connections, 0, 4);
    tcase_add_loop_test(cases, a_slow_server_gets_no_more_time_to_accept_a_connection, 0, 2);
    tcase_add_test(cases, the_oldest_attempt_is_given_up_when_no_client_is_free);
    tcase_add_test(cases, a_faster_pace_adds_logins_but_none_that_wait);
    tcase_add_test(cases, probes_write_where_they_may_not_count_their_backlog);
}

int main(void)
{
    return endpoint_rig_main("probe on new connections", add);
}
