/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Load through HAProxy and PgBouncer: the ledger names the server that each write reached. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "lib/data/ledger_server.h"
#include "tests/support/agents/endpoint_rig.h"

#define WORKLOAD "{\"clients\": 2, \"rate\": 200}"
#define PROBES "{\"interval_ms\": 20, \"connections\": 2}"

enum { WORKLOAD_WORKER, WARM_WORKER, DIRECT_WORKER, NEW_WORKER };

static const int ports[] = {RIG_HAPROXY_PORT, RIG_PGBOUNCER_PORT};

static bool all_write_to(uint64_t node, uint32_t timeline)
{
    return endpoint_rig_writes_to(WORKLOAD_WORKER, node, timeline) &&
           endpoint_rig_writes_to(WARM_WORKER, node, timeline) &&
           endpoint_rig_writes_to(NEW_WORKER, node, timeline);
}

/* n1 takes writes on timeline 1 and n2 on timeline 2. */
static void check_nodes_against_timelines(size_t worker)
{
    struct ledger ledger = load_rig_open_ledger(worker);

    for (size_t i = 0; i < ledger.count; i++) {
        const struct ledger_record *at = &ledger.records[i];
        if (at->kind == LEDGER_OUTCOME && at->class == LEDGER_ACKED && at->node != RIG_UNKNOWN)
            ck_assert_uint_eq(at->timeline, at->node + 1U);
    }
    ledger_close(&ledger);
}

START_TEST(a_standby_behind_the_endpoint_is_named_and_left)
{
    endpoint_rig_route(RIG_STANDBY_PORT);
    endpoint_rig_plan("127.0.0.1", ports[_i], WORKLOAD, PROBES);
    load_rig_start_workers();
    for (size_t worker = 0; worker <= NEW_WORKER; worker++)
        await(worker == DIRECT_WORKER ||
                  endpoint_rig_outcomes(worker,
                                        worker == NEW_WORKER ? LEDGER_ABORTED : LEDGER_UNSENT,
                                        RIG_N2, LEDGER_READ_ONLY) >= 2,
              10000);
    /* n1 takes writes all along, and only the direct probes go there */
    ck_assert_uint_eq(load_rig_acked(WORKLOAD_WORKER) + load_rig_acked(WARM_WORKER) +
                          load_rig_acked(NEW_WORKER),
                      0);
    await(load_rig_number("SELECT count(*) FROM ordeal.journal") > 0, 10000);
    endpoint_rig_route(THROWAWAY_PORT);
    endpoint_rig_repool();
    await(all_write_to(RIG_N1, 1), 10000);
    load_rig_stop_workers(5000);

    for (size_t worker = 0; worker <= NEW_WORKER; worker++) {
        struct ledger ledger = load_rig_open_ledger(worker);
        load_rig_load_outcomes(&ledger);
        ledger_close(&ledger);
    }
    load_rig_compare_with_table();
}
END_TEST

START_TEST(a_pooled_session_follows_its_server)
{
    endpoint_rig_plan("127.0.0.1", RIG_PGBOUNCER_PORT, WORKLOAD, PROBES);
    load_rig_start_workers();
    await(all_write_to(RIG_N1, 1), 10000);
    endpoint_rig_promote();
    endpoint_rig_route(RIG_STANDBY_PORT);
    endpoint_rig_repool();
    await(all_write_to(RIG_N2, 2), 10000);
    load_rig_stop_workers(5000);

    struct ledger ledger = load_rig_open_ledger(WORKLOAD_WORKER);
    ck_assert_uint_eq(load_rig_count_kind(&ledger, LEDGER_SESSION_END), 2); /* at the end only */
    ledger_close(&ledger);
    for (size_t worker = 0; worker <= NEW_WORKER; worker++)
        check_nodes_against_timelines(worker);
}
END_TEST

START_TEST(a_pooled_session_that_reaches_a_standby_connects_again)
{
    endpoint_rig_plan("127.0.0.1", RIG_PGBOUNCER_PORT, WORKLOAD, PROBES);
    load_rig_start_workers();
    await(all_write_to(RIG_N1, 1) && atomic_load(&load_rig_shared->servers[RIG_N2]) != 0, 10000);
    endpoint_rig_route(RIG_STANDBY_PORT);
    endpoint_rig_repool();
    await(endpoint_rig_outcomes(WORKLOAD_WORKER, LEDGER_UNSENT, RIG_N2, LEDGER_READ_ONLY) >= 4 &&
              endpoint_rig_outcomes(WORKLOAD_WORKER, LEDGER_ABORTED, RIG_N2, LEDGER_READ_ONLY) >= 2,
          10000);
    load_rig_stop_workers(5000);
    ck_assert_uint_eq(
        endpoint_rig_outcomes(WORKLOAD_WORKER, LEDGER_ABORTED, RIG_N2, LEDGER_READ_ONLY), 2);
}
END_TEST

/* No direct probe runs, and the server's own address is a loopback address. */
START_TEST(a_server_that_nobody_identified_is_unknown)
{
    endpoint_rig_plan("127.0.0.1", RIG_HAPROXY_PORT, WORKLOAD, NULL);
    load_rig_start_workers();
    await(load_rig_acked(0) >= 10, 10000);
    load_rig_stop_workers(5000);
    ck_assert_uint_eq(endpoint_rig_outcomes(0, LEDGER_ACKED, RIG_UNKNOWN, ""), load_rig_acked(0));
    ck_assert(endpoint_rig_writes_to(0, RIG_UNKNOWN, 1));
}
END_TEST

START_TEST(a_role_cannot_hide_a_cancelled_wait_behind_a_pooler)
{
    load_rig_execute("ALTER ROLE app SET client_min_messages = error");
    endpoint_rig_plan("127.0.0.1", RIG_PGBOUNCER_PORT, WORKLOAD, NULL);
    load_rig_start_workers();
    await(load_rig_acked(0) >= 10, 10000);
    endpoint_rig_sync_set("absent");
    await(load_rig_number("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") ==
              2,
          10000);
    load_rig_execute(
        "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
    await(endpoint_rig_outcomes(0, LEDGER_WEAK, RIG_UNKNOWN, "01000") == 2, 10000);
    endpoint_rig_sync_set("");
    load_rig_stop_workers(5000);

    /* and the pool's sessions are as they were */
    OWNED_PG PGconn *other = PQconnectdb("host=127.0.0.1 port=6432 dbname=postgres user=app");
    OWNED_PG_RESULT PGresult *result = PQexec(other, "SHOW client_min_messages");
    ck_assert_str_eq(PQgetvalue(result, 0, 0), "error");
}
END_TEST

static int standby_says(const char *sql)
{
    OWNED_PG PGconn *standby =
        PQconnectdb("host=127.0.0.1 port=5433 dbname=postgres user=postgres");
    OWNED_PG_RESULT PGresult *result = PQexec(standby, sql);

    ck_assert_int_eq(PQntuples(result), 1);
    return atoi(PQgetvalue(result, 0, 0));
}

/* Through HAProxy and PgBouncer, first to a standby, which refuses `serializable`. */
START_TEST(the_settings_of_the_role_do_not_stop_the_workload)
{
    load_rig_execute("ALTER ROLE app SET default_transaction_isolation = serializable;"
                     "ALTER ROLE app SET role = pg_monitor; GRANT pg_monitor TO app");
    await(standby_says("SELECT count(*) FROM pg_db_role_setting"
                       " WHERE 'role=pg_monitor' = ANY (setconfig)") == 1,
          10000);
    endpoint_rig_route(RIG_STANDBY_PORT);
    endpoint_rig_plan("127.0.0.1", ports[_i], WORKLOAD, NULL);
    load_rig_start_workers();
    await(endpoint_rig_outcomes(0, LEDGER_UNSENT, RIG_UNKNOWN, LEDGER_READ_ONLY) >= 2, 10000);
    endpoint_rig_route(THROWAWAY_PORT);
    endpoint_rig_repool();
    await(load_rig_acked(0) >= 10, 10000);
    load_rig_stop_workers(5000);
    load_rig_execute("REVOKE pg_monitor FROM app");
}
END_TEST

START_TEST(idle_connections_outlast_the_idle_timeout_behind_a_proxy)
{
    load_rig_execute("ALTER ROLE app SET idle_session_timeout = '300ms'");
    endpoint_rig_plan("127.0.0.1", RIG_HAPROXY_PORT, NULL,
                      "{\"interval_ms\": 200, \"connections\": 8}");
    load_rig_start_workers();
    await(load_rig_number("SELECT count(*) FROM pg_stat_activity WHERE usename = 'app' AND state ="
                          " 'idle' AND state_change < clock_timestamp() - interval '600 ms'") >= 4,
          10000);
    load_rig_stop_workers(5000);
}
END_TEST

static void await_more_acks(void)
{
    uint64_t before = load_rig_acked(0);

    await(load_rig_acked(0) >= before + 20, 10000);
}

/* A trigger stores the server's own view of the setting in each row's transaction. */
START_TEST(each_commit_has_the_sync_set_that_its_transaction_saw)
{
    enum ledger_sync_set seen[3] = {LEDGER_SYNC_UNKNOWN};
    size_t commits[3] = {0};
    char sql[128];

    load_rig_execute(
        "CREATE FUNCTION ordeal.meddle() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN"
        " NEW.payload := current_setting('synchronous_standby_names'); RETURN NEW; END $$;"
        "CREATE TRIGGER note BEFORE INSERT ON ordeal.journal FOR EACH ROW EXECUTE FUNCTION "
        "ordeal.meddle()");
    endpoint_rig_plan("127.0.0.1", RIG_PGBOUNCER_PORT, WORKLOAD, NULL);
    load_rig_start_workers();
    await_more_acks();
    endpoint_rig_sync_set("*");
    await_more_acks();
    endpoint_rig_sync_set("");
    await_more_acks();
    load_rig_stop_workers(5000);

    struct ledger ledger = load_rig_open_ledger(0);
    for (size_t i = 0; i < ledger.count; i++) {
        const struct ledger_record *at = &ledger.records[i];
        if (at->kind == LEDGER_SESSION)
            seen[at->client] = (enum ledger_sync_set) at->seq;
        if (at->kind != LEDGER_OUTCOME || at->class != LEDGER_ACKED)
            continue;
        snprintf(sql, sizeof(sql),
                 "SELECT length(payload) FROM ordeal.journal WHERE client = %u AND seq = %llu",
                 at->client, (unsigned long long) at->seq);
        ck_assert_int_eq(seen[at->client],
                         load_rig_number(sql) > 0 ? LEDGER_SYNC_NAMED : LEDGER_SYNC_EMPTY);
        commits[seen[at->client]]++;
    }
    ck_assert(commits[LEDGER_SYNC_NAMED] > 0 && commits[LEDGER_SYNC_EMPTY] > 20);
    ledger_close(&ledger);
}
END_TEST

/* In the program's own mount namespace; no name server is asked. */
static void use_own_hosts_file(void)
{
    endpoint_rig_write("/tmp/hosts", "");
    endpoint_rig_write("/tmp/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n");
    endpoint_rig_write("/tmp/host.conf", "multi on\n");
    ck_assert_int_eq(mount("/tmp/hosts", "/etc/hosts", NULL, MS_BIND, NULL), 0);
    ck_assert_int_eq(mount("/tmp/nsswitch.conf", "/etc/nsswitch.conf", NULL, MS_BIND, NULL), 0);
    setenv("RESOLV_HOST_CONF", "/tmp/host.conf", 1);
}

/* HAProxy listens on 127.0.0.1 only. */
START_TEST(a_name_is_resolved_for_each_connection)
{
    use_own_hosts_file();
    endpoint_rig_plan("db.test", RIG_HAPROXY_PORT, NULL, PROBES);
    load_rig_start_workers();
    await(endpoint_rig_outcomes(2, LEDGER_UNSENT, RIG_UNKNOWN, LEDGER_UNRESOLVED) >= 2, 10000);
    endpoint_rig_write("/tmp/hosts", "::1 db.test\n127.0.0.2 db.test\n127.0.0.1 db.test\n");
    await(load_rig_acked(2) >= 2, 10000);
    size_t refused = endpoint_rig_outcomes(2, LEDGER_UNSENT, RIG_UNKNOWN, "");
    endpoint_rig_write("/tmp/hosts", "127.0.0.2 db.test\n");
    await(endpoint_rig_outcomes(2, LEDGER_UNSENT, RIG_UNKNOWN, "") >= refused + 2, 10000);
    load_rig_stop_workers(5000);
}
END_TEST

/* Opening a FIFO that has no writer blocks, as a lookup does whose name server is silent. */
START_TEST(a_lookup_that_hangs_stalls_no_other_client)
{
    use_own_hosts_file();
    ck_assert_int_eq(mkfifo("/tmp/silent", 0644), 0);
    ck_assert_int_eq(mount("/tmp/silent", "/etc/hosts", NULL, MS_BIND, NULL), 0);
    endpoint_rig_plan("db.test", RIG_HAPROXY_PORT, NULL, PROBES);
    load_rig_start_workers();
    /* direct probes on new connections, once a second, share a worker with the lookups */
    const struct load_group *direct = &load_rig_plan.workers[2].groups[1];
    char query[128];
    snprintf(query, sizeof(query),
             "SELECT count(*) FROM ordeal.journal WHERE client - %u BETWEEN 0 AND %zu",
             direct->first_client, direct->clients - 1);
    await(load_rig_number(query) >= 2, 10000);
    load_rig_stop_workers(5000);
    ck_assert_int_eq(umount2("/etc/hosts", MNT_DETACH), 0);
    ck_assert_uint_eq(load_rig_acked(2), 0);
    struct ledger ledger = load_rig_open_ledger(2);
    ck_assert_uint_ge(load_rig_count_kind(&ledger, LEDGER_BEAT), 10);
    ledger_close(&ledger);
}
END_TEST

static void add(TCase *cases)
{
    tcase_add_loop_test(cases, a_standby_behind_the_endpoint_is_named_and_left, 0, 2);
    tcase_add_test(cases, a_pooled_session_follows_its_server);
    tcase_add_test(cases, a_pooled_session_that_reaches_a_standby_connects_again);
    tcase_add_test(cases, a_server_that_nobody_identified_is_unknown);
    tcase_add_test(cases, a_role_cannot_hide_a_cancelled_wait_behind_a_pooler);
    tcase_add_loop_test(cases, the_settings_of_the_role_do_not_stop_the_workload, 0, 2);
    tcase_add_test(cases, idle_connections_outlast_the_idle_timeout_behind_a_proxy);
    tcase_add_test(cases, each_commit_has_the_sync_set_that_its_transaction_saw);
    tcase_add_test(cases, a_name_is_resolved_for_each_connection);
    tcase_add_test(cases, a_lookup_that_hangs_stalls_no_other_client);
}

int main(void)
{
    return endpoint_rig_main("load through an endpoint address", add);
}
