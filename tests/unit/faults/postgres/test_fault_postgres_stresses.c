/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * Stresses from the inside, but postgres.multixact: each bites on a real server, its neighbour that
 * is too weak does not, and nothing is left.
 */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/postgres/stress_server.h"

static void setup(void)
{
    storm_server_start("postgres.locks");
}

/* Its numbers are at hand until expect_nothing_left(). */
static json_t *begin_of(const char *name, const char *params, enum effect effect)
{
    fault = fault_find(name);
    json_t *record = begin(params);
    expect_settled(record, effect);
    ck_assert_int_eq(drive_number("spoiled"), 0);
    ck_assert_int_eq(drive_number("failed"), 0);
    return record;
}

static void expect_of(const char *name, const char *params, enum effect effect)
{
    OWNED_JSON json_t *record = begin_of(name, params, effect);

    expect_nothing_left(record);
}

/* The server remembers 64 of each session; only beyond that readers have to look them up. */
START_TEST(subtransactions_that_overflow)
{
    expect_of("postgres.subtransactions", "{'clients': 4, 'readers': 4, 'pause': 100}",
              EFFECT_ACTIVE);
    /* as several in step on a server that is idle otherwise: nothing else ends while it is open */
    expect_of("postgres.subtransactions", "{'clients': 1, 'readers': 2, 'pause': 100}",
              EFFECT_ACTIVE);
    expect_of("postgres.subtransactions",
              "{'clients': 4, 'readers': 4, 'pause': 100, 'subtransactions': 20}", EFFECT_PARTIAL);
}
END_TEST

START_TEST(a_table_of_its_own_is_locked)
{
    expect_of("postgres.locks", "{'clients': 5, 'hold': 200, 'pause': 50}", EFFECT_ACTIVE);
    expect_of("postgres.locks", "{'clients': 0, 'hold': 200, 'pause': 50}", EFFECT_PARTIAL);
}
END_TEST

/* Whoever reads it waits, and is counted as somebody else. */
START_TEST(a_table_of_the_application_is_locked)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    ck_assert_int_eq(
        pg_query(admin, "CREATE TABLE orders AS SELECT 1 AS number; ", deadline_ns, NULL, NULL),
        STATUS_OK);
    ck_assert_int_eq(pg_query(admin, "GRANT ALL ON orders TO load", deadline_ns, NULL, NULL),
                     STATUS_OK);
    OWNED_JSON json_t *record =
        begin("{'table': 'public.orders', 'clients': 0, 'hold': 600, 'pause': 1}");
    int64_t until_ns = deadline_in_ms(2000);
    while (!deadline_passed(until_ns))
        ck_assert_int_eq(ask("SELECT number FROM orders"), 1);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("others_most"), 1);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(ask("SELECT count(*) FROM orders"), 1);
}
END_TEST

START_TEST(tables_are_names)
{
    drive_expect_invalid(fault, "{'table': 'orders; DROP TABLE orders'}", "table");
    drive_expect_invalid(fault, "{'table': ''}", "table");
}
END_TEST

START_TEST(wal_is_written)
{
    expect_of("postgres.wal", "{'rate': 8388608}", EFFECT_ACTIVE);
    expect_of("postgres.wal", "{'rate': 1099511627776}", EFFECT_PARTIAL);
}
END_TEST

/* A hundred holders and one who locks: each time 101 members more. */
START_TEST(member_space_is_used_up)
{
    expect_of("postgres.multixact-members", "{'holders': 50}", EFFECT_ACTIVE);
    expect_of("postgres.multixact-members", "{'holders': 2, 'rate': 1000000000}", EFFECT_PARTIAL);
    /* there it stops at once, and has shown nothing */
    expect_of("postgres.multixact-members", "{'holders': 2, 'until': 0}", EFFECT_PARTIAL);
}
END_TEST

/* 43 members: the first turn of a hundred goes beyond that, and there is no second one. */
START_TEST(member_space_is_left_alone_beyond_its_share)
{
    OWNED_JSON json_t *record =
        begin_of("postgres.multixact-members", "{'holders': 4, 'rate': 400, 'until': 0.000001}",
                 EFFECT_ACTIVE);

    ck_assert_int_le(ask("SELECT mxid_age('1')"), 3 + 20); /* of the holders, and of one turn */
    expect_nothing_left(record);
}
END_TEST

static void say(const char *sql)
{
    struct error err = {0};

    ck_assert_msg(pg_query(admin, sql, deadline_in_ms(WAIT_MS), NULL, &err) == STATUS_OK, "%s",
                  err.message);
}

/* Without holders it locks the row all the same, and uses nothing up. */
START_TEST(members_are_counted_by_what_the_server_has)
{
    OWNED_JSON json_t *record =
        begin_of("postgres.multixact-members", "{'holders': 1}", EFFECT_ACTIVE);
    int64_t before = drive_number("members_per_second");
    char rollback[128];

    ck_assert_int_eq(
        pg_query_text(admin, "SELECT format('ROLLBACK PREPARED %L', gid) FROM pg_prepared_xacts",
                      deadline_in_ms(WAIT_MS), rollback, sizeof rollback, NULL),
        STATUS_OK);
    say(rollback);
    expect_settled(record, EFFECT_ACTIVE);
    ck_assert_int_lt(drive_number("members_per_second"), before * 9 / 10);
    expect_nothing_left(record);
}
END_TEST

/* Each ROLLBACK PREPARED would wait for a standby. */
START_TEST(the_undo_needs_no_standby)
{
    OWNED_JSON json_t *record =
        begin_of("postgres.multixact-members", "{'holders': 3}", EFFECT_ACTIVE);

    say("ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
    say("SELECT pg_reload_conf()");
    while (ask("SELECT length(current_setting('synchronous_standby_names'))") == 0)
        continue;
    context.deadline_ns = deadline_in_ms(WAIT_MS);
    expect_nothing_left(record);
}
END_TEST

START_TEST(a_stress_whose_statements_fail_is_partial)
{
    OWNED_JSON json_t *record = begin("{'table': 'public.misspelt', 'clients': 1}");

    expect_settled(record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "rejects the workload's statements with 42P01") != NULL,
                  "%s", drive_text());
    ck_assert_msg(strstr(drive_text(), "relation \"public.misspelt\" does not exist") != NULL, "%s",
                  drive_text());
    expect_nothing_left(record);
}
END_TEST

START_TEST(a_stress_that_was_thrown_out_is_partial)
{
    OWNED_JSON json_t *record =
        begin_of("postgres.locks", "{'clients': 2, 'hold': 200, 'pause': 50}", EFFECT_ACTIVE);

    say("ALTER ROLE load NOLOGIN");
    say("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'load'");
    expect_settled(record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "has had no session on the primary") != NULL, "%s",
                  drive_text());
    expect_nothing_left(record);
}
END_TEST

START_TEST(a_stress_whose_sessions_are_turned_away_is_partial)
{
    ck_assert_int_eq(
        pg_query(admin, "ALTER ROLE load CONNECTION LIMIT 4", deadline_in_ms(WAIT_MS), NULL, NULL),
        STATUS_OK);
    OWNED_JSON json_t *record = begin("{'clients': 9, 'hold': 200, 'pause': 50}");

    expect_settled(record, EFFECT_PARTIAL);
    ck_assert_msg(strstr(drive_text(), "of the workload's 10 sessions") != NULL, "%s",
                  drive_text());
    /* and none of them could have left anything there for the superuser to run */
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_class WHERE relname = 'wanted' AND NOT"
                         " has_schema_privilege('load', relnamespace, 'CREATE') AND NOT"
                         " has_table_privilege('load', oid, 'TRIGGER')"),
                     1);
    expect_nothing_left(record);
}
END_TEST

START_TEST(queries_take_more_than_they_may)
{
    OWNED_JSON json_t *stale =
        begin_of("postgres.query-memory", "{'rows': 400000, 'clients': 1}", EFFECT_ACTIVE);
    ck_assert_int_gt(drive_number("session_bytes"), 2 * drive_number("allowed_bytes"));
    expect_nothing_left(stale);
    OWNED_JSON json_t *fresh =
        begin_of("postgres.query-memory", "{'rows': 400000, 'clients': 1, 'statistics': 'fresh'}",
                 EFFECT_ACTIVE);
    ck_assert_int_lt(drive_number("session_bytes"), drive_number("allowed_bytes"));
    expect_nothing_left(fresh);
}
END_TEST

/* More than one transaction could drop: it would have no locks for them. */
START_TEST(sessions_remember_tables)
{
    OWNED_JSON json_t *record =
        begin_of("postgres.catalog", "{'relations': 8000, 'clients': 1}", EFFECT_ACTIVE);
    ck_assert_msg(drive_number("cache_bytes") > 8000 * 500, "%s", drive_text());
    ck_assert_int_ge(drive_number("context_bytes"), drive_number("context_used_bytes"));
    expect_nothing_left(record);
}
END_TEST

/* The memory of a VACUUM is seen in one that lasts as long as it takes to look. */
START_TEST(a_table_is_vacuumed)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    OWNED_JSON json_t *record = begin_of("postgres.vacuum", "{'rows': 300000}", EFFECT_ACTIVE);

    ck_assert_int_gt(drive_number("wal_bytes_each"), 300000);
    while (drive_number("session_bytes") == 0 && !deadline_passed(deadline_ns))
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_gt(drive_number("session_bytes"), 0);
    expect_nothing_left(record);
    expect_of("postgres.vacuum", "{'rows': 50000, 'index': false}", EFFECT_ACTIVE);
}
END_TEST

START_TEST(timeouts_publications_and_event_triggers_do_not_stop_a_stress)
{
    OWNED_PG_RESULT PGresult *result =
        PQexec(admin, "CREATE PUBLICATION everything FOR ALL TABLES;"
                      "ALTER ROLE ALL SET statement_timeout = 50;"
                      "ALTER ROLE ALL SET default_transaction_isolation = serializable;"
                      "CREATE FUNCTION forbid() RETURNS event_trigger LANGUAGE plpgsql AS"
                      " 'BEGIN RAISE ''no DDL''; END';"
                      "CREATE EVENT TRIGGER forbid ON ddl_command_start EXECUTE FUNCTION forbid()");

    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK, "%s", PQerrorMessage(admin));
    expect_of("postgres.vacuum", "{'rows': 50000, 'index': false}", EFFECT_ACTIVE);
    expect_of("postgres.locks", "{'clients': 5, 'hold': 200, 'pause': 50}", EFFECT_ACTIVE);
}
END_TEST

/* A table that the server has in its buffers waits for nothing. */
START_TEST(pages_are_read_for_each_change)
{
    expect_of("postgres.update", "{'size': 67108864, 'clients': 4}", EFFECT_ACTIVE);
    expect_of("postgres.update", "{'size': 67108864, 'clients': 4, 'kind': 'read'}", EFFECT_ACTIVE);
    expect_of("postgres.update", "{'size': 67108864, 'clients': 4, 'kind': 'upsert'}",
              EFFECT_ACTIVE);
    expect_of("postgres.update", "{'size': 1048576, 'clients': 4}", EFFECT_PARTIAL);
}
END_TEST

START_TEST(checkpoints_come_often)
{
    expect_of("postgres.checkpoint", "{'every': 300, 'size': 8388608}", EFFECT_ACTIVE);
    expect_of("postgres.checkpoint", "{'every': 3600000, 'size': 8388608}", EFFECT_PARTIAL);
}
END_TEST

/* What nobody may remove piles up: a hundred rows of now and thousands of before. */
START_TEST(a_transaction_stays_open)
{
    static const char *const holders[] = {"{'holder': 'session'}", "{'holder': 'prepared'}"};

    for (size_t i = 0; i < 2; i++) {
        OWNED_JSON json_t *record =
            begin_of("postgres.long-transaction", holders[i], EFFECT_ACTIVE);
        int64_t deadline_ns = deadline_in_ms(WAIT_MS);
        while (drive_number("table_bytes") <= 100000 && !deadline_passed(deadline_ns))
            drive_expect(fault, &context, record, EFFECT_ACTIVE);
        ck_assert_int_gt(drive_number("table_bytes"), 100000);
        expect_nothing_left(record);
    }
    expect_of("postgres.long-transaction", "{'holder': 'none'}", EFFECT_ACTIVE);
}
END_TEST

/* Nobody waits for a standby that is not wanted; then somebody does, and there is none. */
START_TEST(commits_are_cancelled)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    expect_of("postgres.cancel-commit", "{}", EFFECT_PARTIAL);
    ck_assert_int_eq(pg_query(admin, "ALTER SYSTEM SET synchronous_standby_names = 'nobody'",
                              deadline_ns, NULL, NULL),
                     STATUS_OK);
    ck_assert_int_eq(ask("SELECT pg_reload_conf()::int"), 1);
    fault = fault_find("postgres.cancel-commit");
    OWNED_JSON json_t *record = begin("{'sessions': 'all'}");
    for (int i = 0; i < 3; i++) /* each would wait for ever */
        ck_assert_int_eq(pg_query(admin, "SELECT pg_logical_emit_message(true, 'x', 'y')",
                                  deadline_in_ms(WAIT_MS), NULL, NULL),
                         STATUS_OK);
    expect_settled(record, EFFECT_ACTIVE);
    ck_assert_int_ge(drive_number("struck"), 3);
    expect_nothing_left(record);
}
END_TEST

START_TEST(the_commits_of_the_application_keep_waiting)
{
    static const char commit[] = "SELECT pg_logical_emit_message(true, 'x', 'y')";
    OWNED_PG PGconn *application = throwaway_connect(&server);

    say("ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
    say("SELECT pg_reload_conf()");
    fault = fault_find("postgres.cancel-commit");
    OWNED_JSON json_t *record = begin("{}");
    ck_assert_int_eq(PQsendQuery(application, commit), 1);
    expect_settled(record, EFFECT_PARTIAL);
    say("SET application_name = 'ordeal-load'");
    say(commit);
    expect_settled(record, EFFECT_ACTIVE);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"), 1);
    expect_nothing_left(record);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {subtransactions_that_overflow,
                                  a_table_of_its_own_is_locked,
                                  a_table_of_the_application_is_locked,
                                  tables_are_names,
                                  wal_is_written,
                                  member_space_is_used_up,
                                  member_space_is_left_alone_beyond_its_share,
                                  a_stress_whose_sessions_are_turned_away_is_partial,
                                  members_are_counted_by_what_the_server_has,
                                  the_undo_needs_no_standby,
                                  a_stress_whose_statements_fail_is_partial,
                                  a_stress_that_was_thrown_out_is_partial,
                                  queries_take_more_than_they_may,
                                  sessions_remember_tables,
                                  a_table_is_vacuumed,
                                  timeouts_publications_and_event_triggers_do_not_stop_a_stress,
                                  pages_are_read_for_each_change,
                                  checkpoints_come_often,
                                  a_transaction_stays_open,
                                  commits_are_cancelled,
                                  the_commits_of_the_application_keep_waiting};

    return run_suite_unless(throwaway_isolate(), "postgres stresses", 60, setup, teardown, tests,
                            countof(tests));
}
