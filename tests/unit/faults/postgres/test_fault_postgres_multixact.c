/* SPDX-License-Identifier: MIT */
/* tier: full */
/* postgres.multixact: do locks of the same rows make multixacts, and is nothing left of them? */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/postgres/stress.h"
#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/postgres/stress_server.h"

static void setup(void)
{
    storm_server_start("postgres.multixact");
}

static const char *const kinds[] = {"foreign-key", "key-share", "share", "savepoint", "exception"};

START_TEST(each_kind_makes_them)
{
    for (size_t i = 0; i < countof(kinds); i++) {
        char params[160];
        snprintf(params, sizeof params,
                 "{'kind': '%s', 'clients': 6, 'updaters': 2, 'pause': 20, 'reach': 'multixacts'}",
                 kinds[i]);
        OWNED_JSON json_t *record = begin(params);
        expect_settled(record, EFFECT_ACTIVE);
        ck_assert_msg(drive_number("most_members") >= 2, "%s: %s", kinds[i], drive_text());
        ck_assert_int_eq(drive_number("spoiled"), 0);
        ck_assert_int_eq(drive_number("failed"), 0);
        expect_nothing_left(record);
    }
}
END_TEST

/* One after the other needs no list of who holds a row. */
START_TEST(a_single_client_makes_none)
{
    OWNED_JSON json_t *record =
        begin("{'kind': 'key-share', 'clients': 1, 'updaters': 0, 'reach': 'multixacts'}");

    expect_settled(record, EFFECT_PARTIAL);
    expect_nothing_left(record);
}
END_TEST

/* They fit into the server's buffers: nothing is read again. */
START_TEST(a_few_are_not_read_again)
{
    OWNED_JSON json_t *record = begin("{'clients': 2, 'updaters': 0, 'reach': 'reads'}");

    expect_settled(record, EFFECT_PARTIAL);
    ck_assert(!drive_knows("first_offset_reads_ms") && !drive_knows("first_member_reads_ms"));
    expect_nothing_left(record);
}
END_TEST

START_TEST(a_session_holds_the_oldest)
{
    OWNED_JSON json_t *record =
        begin("{'clients': 4, 'updaters': 0, 'oldest': 'session', 'reach': 'multixacts'}");

    expect_settled(record, EFFECT_ACTIVE);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_stat_activity WHERE usename = 'load'"
                         " AND wait_event = 'PgSleep'"),
                     1);
    expect_nothing_left(record);
}
END_TEST

/* A transaction that was prepared outlives its session, and undo knows its name. */
START_TEST(a_prepared_transaction_holds_the_oldest)
{
    OWNED_JSON json_t *record =
        begin("{'clients': 4, 'updaters': 0, 'oldest': 'prepared', 'reach': 'multixacts'}");
    expect_settled(record, EFFECT_ACTIVE);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_prepared_xacts"), 1);
    expect_nothing_left(record);
}
END_TEST

/* The schema is there, and the process never began. */
START_TEST(half_of_an_injection_is_undone)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    OWNED_ARENA struct arena *arena = arena_new();
    const char *sql = arena_printf(arena, "CREATE SCHEMA %s", stress_schema(arena, &context));

    ck_assert_int_eq(pg_query(admin, sql, deadline_in_ms(WAIT_MS), NULL, NULL), STATUS_OK);
    expect_nothing_left(record);
}
END_TEST

/* Nobody knows yet whether something is left: that is for a later attempt to find out. */
START_TEST(without_a_primary_it_is_not_undone)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct fault_context hasty = context;
    struct error err = {0};

    throwaway_stop(&server);
    hasty.deadline_ns = deadline_in_ms(200);
    ck_assert_int_eq(fault_call_undo(fault, &hasty, record, &err), STATUS_UNREACHABLE);
    ck_assert_msg(strstr(err.message, "still exists") != NULL, "%s", err.message);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {each_kind_makes_them,
                                  a_single_client_makes_none,
                                  a_few_are_not_read_again,
                                  a_session_holds_the_oldest,
                                  a_prepared_transaction_holds_the_oldest,
                                  half_of_an_injection_is_undone,
                                  without_a_primary_it_is_not_undone};

    return run_suite_unless(throwaway_isolate(), "postgres.multixact", 60, setup, teardown, tests,
                            countof(tests));
}
