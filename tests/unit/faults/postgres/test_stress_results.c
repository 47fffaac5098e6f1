/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* takes: 25 s */
/* A storm fills a real server's slots, and row locks overflow its caches. Each says so. */
#include <stdcountof.h>

#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/postgres/stress_server.h"

/* Waits until the fault is active, and its result has these words. */
static void await_result(const json_t *record, const char *words)
{
    int64_t deadline_ns = deadline_in_ms(50000);

    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct observation seen = {0};

        ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
        struct fault_outcome outcome = {.arena = arena,
                                        .params = json_object_get(record, "params"),
                                        .numbers = json_own(arena, seen.numbers),
                                        .active = seen.effect == EFFECT_ACTIVE};
        fault->metrics->summarize(&outcome);
        if (outcome.active && outcome.text != NULL && strstr(outcome.text, words) != NULL)
            return;
        if (wait_more(deadline_ns, 200))
            continue;
        drive_undo(fault, &context, record);
        ck_abort_msg("no \"%s\" in: %s", words, outcome.text != NULL ? outcome.text : seen.text);
    }
}

static bool admits(const char *user)
{
    OWNED_PG PGconn *connection =
        PQsetdbLogin("127.0.0.1", "5432", NULL, NULL, "postgres", user, NULL);

    return PQstatus(connection) == CONNECTION_OK;
}

/* Nothing listens at the endpoint. */
START_TEST(a_storm_past_the_endpoint_takes_all_slots)
{
    database.endpoint_address = "127.0.0.1";
    database.endpoint_port = THROWAWAY_PORT + 1;
    storm_server_start("postgres.connect-storm");
    OWNED_JSON json_t *record =
        begin("{'kind': 'hold', 'to': 'primary', 'clients': 20, 'rate': 25.0}");

    await_result(record, "more were refused by a connection limit (53300)");
    ck_assert_int_ge(ask("SELECT count(*) FROM pg_stat_activity WHERE usename = 'load'"), 15);
    drive_undo(fault, &context, record);
    for (int64_t deadline_ns = deadline_in_ms(WAIT_MS); !admits("load");)
        ck_assert(wait_more(deadline_ns, 50));
}
END_TEST

START_TEST(a_role_with_a_limit_cannot_fill_the_slots)
{
    storm_server_start("postgres.connect-storm");
    PQclear(PQexec(admin, "ALTER ROLE load CONNECTION LIMIT 5"));
    drive_expect_unsupported(fault, &context, "{'kind': 'hold', 'to': 'primary', 'clients': 20}",
                             "CONNECTION LIMIT of 5");
}
END_TEST

START_TEST(old_row_versions_overflow_the_caches)
{
    storm_server_start("postgres.multixact");
    OWNED_JSON json_t *record =
        begin("{'clients': 8, 'updaters': 4, 'oldest': 'session', 'pause': 200}");

    await_result(record, "/s; the MultiXact caches overflowed");
    await_result(record, "Row locks went from");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert(drive_knows("first_member_reads_ms") || drive_knows("first_offset_reads_ms"));
    expect_nothing_left(record);
}
END_TEST

START_TEST(without_old_versions_the_caches_hold)
{
    storm_server_start("postgres.multixact");
    OWNED_JSON json_t *record = begin("{'clients': 4, 'updaters': 0, 'reach': 'multixacts'}");

    await_result(record, "the MultiXact caches held");
    expect_nothing_left(record);
}
END_TEST

START_TEST(the_sessions_can_wait_for_the_quorum)
{
    storm_server_start("postgres.multixact");
    PQclear(PQexec(admin, "ALTER SYSTEM SET synchronous_standby_names = 'absent'"));
    PQclear(PQexec(admin, "SELECT pg_reload_conf()"));
    OWNED_JSON json_t *record = begin("{'clients': 4, 'updaters': 0, 'commit': 'cluster'}");

    for (int64_t deadline_ns = deadline_in_ms(WAIT_MS);
         ask("SELECT count(*) FROM pg_stat_activity WHERE usename = 'load' AND wait_event = "
             "'SyncRep'") < 4;)
        ck_assert(wait_more(deadline_ns, 50));
    expect_nothing_left(record);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        a_storm_past_the_endpoint_takes_all_slots, a_role_with_a_limit_cannot_fill_the_slots,
        old_row_versions_overflow_the_caches, without_old_versions_the_caches_hold,
        the_sessions_can_wait_for_the_quorum};

    return run_suite_unless(throwaway_isolate(), "results of stresses", 120, NULL, teardown, tests,
                            countof(tests));
}
