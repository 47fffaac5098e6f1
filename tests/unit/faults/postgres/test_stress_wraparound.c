/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Stresses on a real server whose counters pg_resetwal has placed shortly before a wraparound. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/connections/id_space.h"
#include "lib/base/owned.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/postgres/stress_server.h"

enum { STOP_LIMIT = 2147483647 - 3000000 };

#define FEW_SESSIONS "{'clients': 4, 'updaters': 2, 'pause': 50, 'reach': 'multixacts'}"

static void setup(void)
{
    storm_server_start("postgres.multixact");
}

static void say(const char *sql)
{
    struct error err = {0};

    ck_assert_msg(pg_query(admin, sql, deadline_in_ms(WAIT_MS), NULL, &err) == STATUS_OK, "%s",
                  err.message);
}

/* The server expects the file that has the page of its next ID. */
static void reset_wal(const char *options, const char *directory, long segment)
{
    PQfinish(admin);
    must_shell("cd %s && as='setpriv --reuid postgres --regid postgres --init-groups' &&"
               " $as %s stop -s -D . && $as truncate -s 256K %s/%04lX",
               server.data, test_postgres_program("pg_ctl"), directory, segment);
    must_shell("cd %s && setpriv --reuid postgres --regid postgres --init-groups %s %s -D .",
               server.data, test_postgres_program("pg_resetwal"), options);
    throwaway_restart(&server);
    admin = throwaway_connect(&server);
    say("SET client_min_messages = error"); /* each new ID comes with a warning */
}

/* A forgotten prepared transaction keeps vacuum from freeing any. */
static void leave_multixacts(long left)
{
    long next = 1L + STOP_LIMIT - left;
    char options[64];

    say("CREATE TABLE orders AS SELECT 1 AS id");
    say("BEGIN; SELECT FROM orders FOR KEY SHARE; PREPARE TRANSACTION 'forgotten'");
    snprintf(options, sizeof options, "-m %ld,1", next);
    reset_wal(options, "pg_multixact/offsets", next / (database.version >= 19 ? 32768 : 65536));
    ck_assert_int_eq(ask("SELECT " MULTIXACT_IDS_LEFT), left);
}

/* An abandoned slot does the same for transaction IDs. */
static void leave_transactions(long left)
{
    long next = STOP_LIMIT - left;
    char options[64];

    say("SELECT pg_create_logical_replication_slot('abandoned', 'pgoutput')");
    snprintf(options, sizeof options, "-x %ld", next);
    reset_wal(options, "pg_xact", next / 1048576);
    ck_assert_int_lt(labs(ask("SELECT " TRANSACTION_IDS_LEFT) - left), 1000);
}

static void expect_refused(const char *name, const char *params, const char *words)
{
    drive_expect_unsupported(fault_find(name), &context, params, words);
}

static void expect_accepted(const char *name, const char *params)
{
    json_decref(drive_prepare(fault_find(name), &context, params));
}

START_TEST(a_fresh_cluster_takes_the_largest_stresses)
{
    expect_accepted("postgres.multixact", "{'clients': 400, 'kind': 'exception'}");
    expect_accepted("postgres.subtransactions",
                    "{'clients': 400, 'subtransactions': 10000, 'pause': 0}");
    expect_accepted("postgres.long-transaction", "{'clients': 400}");
}
END_TEST

START_TEST(the_last_multixacts_are_left_to_the_application)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, FEW_SESSIONS);
    struct error err = {0};

    leave_multixacts(2000);
    expect_refused("postgres.multixact", FEW_SESSIONS, "only 2000 MultiXact IDs are left");
    if (database.version < 19)
        expect_refused("postgres.multixact-members", "{}", "MultiXact IDs");
    expect_accepted("postgres.subtransactions", "{}");
    /* The injection looks for itself, since the server may not have answered before. */
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_UNSUPPORTED);
    ck_assert_int_eq(ask("SELECT " MULTIXACT_IDS_LEFT), 2000);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'ordeal%'"), 0);
}
END_TEST

START_TEST(each_load_that_takes_many_transaction_ids_is_refused)
{
    static const char *const greedy[][2] = {
        {"postgres.multixact", "{}"},
        {"postgres.subtransactions", "{'subtransactions': 10000}"},
        {"postgres.long-transaction", "{}"},
        {"postgres.checkpoint", "{}"},
        {"postgres.update", "{}"},
        {"postgres.write-load", "{}"},
        {"postgres.connect-storm", "{'query': 'SELECT txid_current()'}"},
        {"postgres.connections", "{'query': 'SELECT txid_current()'}"},
    };

    leave_transactions(10000000);
    for (size_t i = 0; i < countof(greedy); i++)
        expect_refused(greedy[i][0], greedy[i][1], "transaction IDs are left");
    expect_accepted("postgres.subtransactions", "{'subtransactions': 100}");
    expect_accepted("postgres.update", "{'kind': 'read'}");
    expect_accepted("postgres.connect-storm", "{}");
    expect_accepted("postgres.query-memory", "{}");
}
END_TEST

START_TEST(a_stress_stops_at_its_share)
{
    leave_transactions(1000000);
    fault = fault_find("postgres.subtransactions");
    OWNED_JSON json_t *record = begin("{'clients': 1, 'readers': 1}");

    expect_settled(record, EFFECT_ACTIVE);
    say("DO $$ BEGIN FOR i IN 1..9000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$");
    expect_settled(record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "1% of the transaction IDs") != NULL, "%s", drive_text());
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    while (ask("SELECT count(*) FROM pg_stat_activity WHERE usename = 'load'") > 0)
        ck_assert(wait_more(deadline_ns, 50));
    expect_nothing_left(record);
}
END_TEST

/* The server's limit follows pg_control, which here is behind what pg_database says. */
START_TEST(a_stress_that_meets_the_limit_is_partial)
{
    leave_multixacts(200);
    say("UPDATE pg_database SET datminmxid = (2147483647 - 3000000 - 1000)::text::xid");
    OWNED_JSON json_t *record = begin(FEW_SESSIONS);

    expect_settled(record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "with 54000") != NULL, "%s", drive_text());
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(the_last_members_are_left_too)
{
    const struct id_use use = {.per_second = {[MULTIXACT_MEMBERS] = 1e9}};
    struct ids_left left = {0};
    struct error err = {0};

    ck_assert_int_eq(id_space_read(admin, &use, context.deadline_ns, &left, &err), STATUS_OK);
    ck_assert(left.of[MULTIXACT_MEMBERS].known == (database.version < 19));
    ck_assert_int_eq(id_space_check(&use, &left, &err), STATUS_OK);
    if (database.version >= 19)
        return;
    must_shell("cd %s/pg_multixact/members && seq 10000 59999 | xargs touch", server.data);
    context.in_advance = true;
    expect_accepted("postgres.multixact", "{}"); /* 61% are used */
    must_shell("cd %s/pg_multixact/members && seq 60000 69999 | xargs touch", server.data);
    expect_refused("postgres.multixact", "{}", "MultiXact members");
    expect_accepted("postgres.multixact-members", "{'until': 90}");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_fresh_cluster_takes_the_largest_stresses,
                                  the_last_multixacts_are_left_to_the_application,
                                  each_load_that_takes_many_transaction_ids_is_refused,
                                  a_stress_stops_at_its_share,
                                  a_stress_that_meets_the_limit_is_partial,
                                  the_last_members_are_left_too};

    return run_suite_unless(throwaway_isolate(), "stresses before a wraparound", 60, setup,
                            teardown, tests, countof(tests));
}
