/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Which sessions a rule of postgres.terminate finds, and what becomes of them, on a real server. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum { SESSIONS = 4, PATIENCE_MS = 10000 };

extern const struct fault fault_postgres_terminate;

static const struct fault *const fault = &fault_postgres_terminate;
static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static const struct fault_database database = {.port = THROWAWAY_PORT,
                                               .superuser = {.user = "postgres"}};
static struct fault_context context = {.node = "n1",
                                       .uid = "test-terminate",
                                       .database_port = THROWAWAY_PORT,
                                       .database = &database,
                                       .peer_count = 1,
                                       .peers = peers};
static struct throwaway server;
static PGconn *sessions[SESSIONS]; /* the oldest first */

static void start(void)
{
    throwaway_start(&server);
    context.data_directory = server.data;
}

static void stop(void)
{
    throwaway_stop(&server);
}

static void connect_all(void)
{
    context.deadline_ns = deadline_in_ms(30000);
    for (size_t i = 0; i < SESSIONS; i++)
        sessions[i] = throwaway_connect(&server);
}

/* Until that many sessions look like that. */
static void await_sessions(int count, const char *condition)
{
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);
    OWNED_PG PGconn *observer = throwaway_connect(&server);
    char sql[256], seen[16] = "";

    snprintf(sql, sizeof sql,
             "SELECT count(*) = %d FROM pg_stat_activity WHERE pid <> pg_backend_pid() AND %s",
             count, condition);
    while (seen[0] != 't') {
        ck_assert_msg(!deadline_passed(deadline_ns), "never: %s", condition);
        ck_assert_int_eq(pg_query_text(observer, sql, deadline_ns, seen, sizeof seen, NULL),
                         STATUS_OK);
    }
}

/* Until they are gone: the next test counts its own. */
static void disconnect_all(void)
{
    drive_done();
    for (size_t i = 0; i < SESSIONS; i++)
        PQfinish(sessions[i]);
    await_sessions(0, "backend_type = 'client backend'");
}

static void run(PGconn *session, const char *sql)
{
    OWNED_PG_RESULT PGresult *result = PQexec(session, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK ||
                      PQresultStatus(result) == PGRES_TUPLES_OK,
                  "%s", PQerrorMessage(session));
}

static void begin(PGconn *session, const char *sql)
{
    ck_assert_msg(PQsendQuery(session, sql) == 1, "%s", PQerrorMessage(session));
}

static bool lives(PGconn *session)
{
    PQclear(PQexec(session, "SELECT 1"));
    return PQstatus(session) == CONNECTION_OK;
}

/* "x" for each session that is gone, "." for each that answers. */
static void expect_gone(const char *pattern)
{
    char seen[SESSIONS + 1] = "";

    for (size_t i = 0; i < SESSIONS; i++)
        seen[i] = lives(sessions[i]) ? '.' : 'x';
    ck_assert_str_eq(seen, pattern);
}

static void terminate(const char *params)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    drive_undo(fault, &context, record);
}

static void expect_nobody(const char *params)
{
    OWNED_JSON json_t *values = drive_params(fault, params);
    json_t *record = NULL;
    struct error err = {0};

    ck_assert_int_eq(fault_call_prepare(fault, &context, values, &record, &err), STATUS_NOT_FOUND);
    ck_assert_ptr_null(record);
}

static const struct {
    const char *params, *complaint;
} wrong[] = {
    {"{'count': 1, 'share': 50}", "count"},
    {"{'action': 'cancel', 'state': 'idle'}", "idle"},
    {"{'action': 'cancel', 'state': 'idle-in-transaction'}", "idle"},
    {"{'share': 101}", "share"},
    {"{'type': 'checkpointer'}", "type"},
};

START_TEST(wrong_parameters_are_refused)
{
    for (size_t i = 0; i < countof(wrong); i++)
        drive_expect_invalid(fault, wrong[i].params, wrong[i].complaint);
}
END_TEST

START_TEST(some_of_many_by_age)
{
    terminate("{'count': 1}");
    ck_assert_int_eq(drive_number("matching"), SESSIONS);
    ck_assert_int_eq(drive_number("ended"), 1);
    expect_gone("x...");
    terminate("{'share': 34, 'first': 'newest'}"); /* of three: two, rounded up */
    ck_assert_int_eq(drive_number("ended"), 2);
    expect_gone("x.xx");
}
END_TEST

START_TEST(by_what_a_session_is_and_does)
{
    run(sessions[0], "SET application_name = 'report'");
    run(sessions[2], "BEGIN; SELECT 1");
    expect_nobody("{'application': 'reports'}");
    expect_nobody("{'database': 'template1'}");
    expect_nobody("{'user': 'clerk'}");
    expect_nobody("{'type': 'walsender'}");
    expect_nobody("{'state': 'lock-wait'}");
    expect_nobody("{'running': 3600000}");
    terminate("{'state': 'idle-in-transaction'}");
    expect_gone("..x.");
    terminate("{'application': 'report', 'user': 'postgres', 'database': 'postgres'}");
    expect_gone("x.x.");
}
END_TEST

START_TEST(the_longest_transaction_first)
{
    run(sessions[3], "BEGIN; SELECT 1");
    run(sessions[1], "BEGIN; SELECT 1");
    terminate("{'count': 1, 'first': 'longest'}");
    expect_gone("...x");
}
END_TEST

START_TEST(who_waits_for_a_lock)
{
    run(sessions[0], "CREATE TABLE t ()");
    run(sessions[0], "BEGIN; LOCK t");
    begin(sessions[2], "SELECT * FROM t");
    await_sessions(1, "wait_event_type = 'Lock'");
    terminate("{'state': 'lock-wait'}");
    expect_gone("..x.");
}
END_TEST

/* The session goes on, and whoever runs nothing is no target. */
START_TEST(a_statement_is_cancelled)
{
    begin(sessions[1], "SELECT pg_sleep(60)");
    await_sessions(1, "wait_event = 'PgSleep'");
    terminate("{'action': 'cancel'}");
    ck_assert_int_eq(drive_number("matching"), 1);
    OWNED_PG_RESULT PGresult *result = PQgetResult(sessions[1]);
    ck_assert_str_eq(PQresultErrorField(result, PG_DIAG_SQLSTATE), "57014");
    expect_gone("....");
    expect_nobody("{'action': 'cancel'}");
}
END_TEST

static bool is_so(const char *condition)
{
    OWNED_PG PGconn *observer = throwaway_connect(&server);
    char sql[256], seen[16] = "";

    snprintf(sql, sizeof sql, "SELECT count(*) > 0 FROM pg_stat_activity WHERE %s", condition);
    ck_assert_int_eq(pg_query_text(observer, sql, context.deadline_ns, seen, sizeof seen, NULL),
                     STATUS_OK);
    return seen[0] == 't';
}

/* Until the server knows that it has to wait for a standby, its commits do not. */
static void commit_until_it_waits(PGconn *session)
{
    char condition[96];

    snprintf(condition, sizeof condition, "pid = %d AND wait_event = 'SyncRep'",
             PQbackendPID(session));
    do {
        PQclear(PQgetResult(session));
        PQclear(PQgetResult(session));
        begin(session, "SELECT pg_logical_emit_message(true, '', '')");
        while (!is_so(condition) && PQconsumeInput(session) == 1 && PQisBusy(session))
            ck_assert(!deadline_passed(context.deadline_ns));
    } while (!PQisBusy(session));
}

/* Committed here, on no standby: cancelled, the client is told so with a warning only. */
START_TEST(a_commit_that_waits_for_a_standby)
{
    run(sessions[0], "ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
    run(sessions[0], "SELECT pg_reload_conf()");
    commit_until_it_waits(sessions[1]);
    commit_until_it_waits(sessions[2]);
    terminate("{'state': 'sync-wait', 'action': 'cancel', 'count': 1}");
    OWNED_PG_RESULT PGresult *result = PQgetResult(sessions[1]);
    ck_assert_int_eq(PQresultStatus(result), PGRES_TUPLES_OK);
    terminate("{'state': 'sync-wait'}");
    expect_gone("..x.");
}
END_TEST

START_TEST(our_own_sessions_are_spared_unless_asked)
{
    run(sessions[0], "SET application_name = 'ordeal-load'");
    run(sessions[1], "SET application_name = 'ordeal-sampler'");
    run(sessions[2], "SET application_name = 'ordeal-control'");
    terminate("{}");
    expect_gone("...x");
    expect_nobody("{}");
    terminate("{'workload': true}");
    expect_gone("x..x");
}
END_TEST

START_TEST(the_application_is_spared_if_asked)
{
    run(sessions[0], "SET application_name = 'ordeal-shop'");
    run(sessions[1], "SET application_name = 'ordeal-load'");
    run(sessions[2], "SET application_name = 'ordeal r1a2-3'");
    terminate("{'sessions': 'ordeal'}");
    expect_gone(".xx.");
    expect_nobody("{'sessions': 'ordeal', 'workload': true}");
}
END_TEST

/* Between the look and the signal a session may end, and its pid be given to another one. */
START_TEST(whoever_came_later_is_left_alone)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'count': 2}");
    json_t *first = json_array_get(json_object_get(record, "sessions"), 0);
    struct error err = {0};

    json_array_set_new(first, 1, json_integer(json_integer_value(json_array_get(first, 1)) - 1));
    drive_inject(fault, &context, record);
    expect_gone(".x..");
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_NOT_FOUND);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    Suite *suite = suite_create("fault postgres.terminate");
    TCase *pure = tcase_create("parameters");
    TCase *real = tcase_create("sessions");

    tcase_add_test(pure, wrong_parameters_are_refused);
    suite_add_tcase(suite, pure);
    tcase_set_timeout(real, 60);
    tcase_add_unchecked_fixture(real, start, stop);
    tcase_add_checked_fixture(real, connect_all, disconnect_all);
    tcase_add_test(real, some_of_many_by_age);
    tcase_add_test(real, by_what_a_session_is_and_does);
    tcase_add_test(real, the_longest_transaction_first);
    tcase_add_test(real, who_waits_for_a_lock);
    tcase_add_test(real, a_statement_is_cancelled);
    tcase_add_test(real, whoever_came_later_is_left_alone);
    tcase_add_test(real, our_own_sessions_are_spared_unless_asked);
    tcase_add_test(real, the_application_is_spared_if_asked);
    tcase_add_test(real, a_commit_that_waits_for_a_standby); /* the last: others would wait, too */
    if (why == NULL)
        suite_add_tcase(suite, real);
    else
        printf("not run: %s\n", why);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
