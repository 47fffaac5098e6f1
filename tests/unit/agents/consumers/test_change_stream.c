/* SPDX-License-Identifier: MIT */
/* tier: full */
/* The consumer of a real agent, on a real server that is busy or frozen. */
#include <signal.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { PATIENCE_MS = 1500 };

static struct throwaway server;
static struct agent_peer *peer;
static char problem[400];

static long execute(const char *sql)
{
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    OWNED_PG_RESULT PGresult *result = PQexec(connection, sql);

    ck_assert_str_eq(PQresultErrorMessage(result), "");
    return PQntuples(result) == 1 ? strtol(PQgetvalue(result, 0, 0), NULL, 10) : 0;
}

static bool consumer_is(const char *state, bool catch_up)
{
    sleep_ms(20);
    OWNED_JSON json_t *reply = agent_call(
        peer, "consumers.poll",
        json_pack("{s:s, s:b, s:b}", "run", "run-1", "stop", catch_up, "catch_up", catch_up));

    snprintf(problem, sizeof problem, "%s", json_text(reply, "problem", ""));
    return json_flag(reply, state, false);
}

static void setup(void)
{
    OWNED_ARENA struct arena *arena = arena_new();

    throwaway_start(&server);
    execute("ALTER SYSTEM SET wal_level = logical");
    execute("ALTER SYSTEM SET max_wal_senders = 4");
    const char *const stop[] = {arena_printf(arena, "%s/pg_ctl", test_postgres_bin()), "stop", "-D",
                                server.data, NULL};
    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = stop, .user = "postgres", .timeout_ms = 20000},
                    NULL, NULL),
        STATUS_OK);
    throwaway_restart(&server);
    execute("CREATE USER ordeal_admin SUPERUSER");
    execute("CREATE PUBLICATION changes");
    execute("SELECT pg_create_logical_replication_slot('changes', 'pgoutput')");
    agent_fixture_start();
    peer = agent_peer_new("control");
    json_t *session = agent_session("run-1", 30000, server.data);
    json_object_set_new(json_object_get(session, "endpoint"), "hosts", json_pack("[s]", "n1"));
    json_object_set_new(json_object_get(json_object_get(session, "database"), "workload"),
                        "database", json_string("postgres"));
    json_decref(agent_call(peer, "session.open", session));
    json_decref(agent_call(peer, "consumers.start",
                           json_pack("{s:s, s:i, s:s, s:[]}", "run", "run-1", "patience_ms",
                                     PATIENCE_MS, "slot", "changes", "readers")));
    while (!consumer_is("streaming", false))
        ck_assert_str_eq(problem, "");
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    throwaway_stop(&server);
}

START_TEST(a_large_transaction_on_another_table_does_not_end_the_stream)
{
    execute("CREATE TABLE batch (n int)");
    execute("INSERT INTO batch SELECT generate_series(1, 2000000)");
    long committed = execute("SELECT pg_current_wal_flush_lsn() - '0/0'");
    while (consumer_is("running", true))
        ck_assert_str_eq(problem, "");
    while (execute("SELECT active::int FROM pg_replication_slots") != 0)
        sleep_ms(20);
    ck_assert_int_ge(execute("SELECT confirmed_flush_lsn - '0/0' FROM pg_replication_slots"),
                     committed);
}
END_TEST

START_TEST(a_frozen_wal_sender_is_noticed_in_time)
{
    pid_t sender = (pid_t) execute("SELECT active_pid FROM pg_replication_slots");
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS + 1000);

    ck_assert_int_gt(sender, 0);
    ck_assert_int_eq(kill(sender, SIGSTOP), 0);
    while (consumer_is("streaming", false))
        ck_assert(!deadline_passed(deadline_ns));
    ck_assert_str_ne(problem, "");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_large_transaction_on_another_table_does_not_end_the_stream,
                                  a_frozen_wal_sender_is_noticed_in_time};

    return run_suite_unless(throwaway_isolate(), "change stream", 120, setup, teardown, tests,
                            countof(tests));
}
