/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* postgres.slot and postgres.logical-lag on a real server, which may be down at the end. */
#include <check.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>

#include "faults/database.h"
#include "faults/postgres/own_slot.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { MIB = 1024 * 1024 };

static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static struct fault_database database = {.port = THROWAWAY_PORT, .superuser = {.user = "postgres"}};
static struct fault_context context;
static struct throwaway server;

static void setup(void)
{
    throwaway_start(&server);
    throwaway_own_group(&server, 0);
    database.version = test_postgres_version();
    context = (struct fault_context){.node = "n1",
                                     .uid = "test-slot",
                                     .deadline_ns = deadline_in_ms(60000),
                                     .data_directory = server.data,
                                     .database_port = THROWAWAY_PORT,
                                     .database = &database,
                                     .peer_count = 1,
                                     .peers = peers};
}

static void teardown(void)
{
    drive_done();
    throwaway_stop(&server);
}

static int ask(const char *sql)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);
    char text[16] = "";

    ck_assert_int_eq(pg_query_text(session, sql, context.deadline_ns, text, sizeof text, NULL),
                     STATUS_OK);
    return atoi(text);
}

static void write_wal(void)
{
    ck_assert_int_eq(ask("SELECT count(pg_logical_emit_message(false, 'x', repeat('x', 1048576)))"
                         " FROM generate_series(1, 8)"),
                     8);
}

static void expect_slots(int count)
{
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_replication_slots"), count);
}

static json_t *begin(const struct fault *fault, const char *params)
{
    json_t *record = drive_prepare(fault, &context, params);

    drive_inject(fault, &context, record);
    expect_slots(1);
    write_wal();
    return record;
}

START_TEST(a_slot_that_nobody_reads_keeps_wal)
{
    static const char *const kinds[] = {"{}", "{'kind': 'logical'}"};
    const struct fault *fault = fault_find("postgres.slot");

    for (size_t i = 0; i < 2; i++) {
        OWNED_JSON json_t *record = begin(fault, kinds[i]);
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
        ck_assert_int_ge(drive_number("held_bytes"), 7 * MIB);
        drive_undo(fault, &context, record);
        drive_undo(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ABSENT);
        expect_slots(0);
    }
}
END_TEST

/* Its folder is removed, and the server starts without it. */
START_TEST(a_server_that_is_down_starts_without_it)
{
    static const char *const names[] = {"postgres.slot", "postgres.logical-lag"};

    for (size_t i = 0; i < 2; i++) {
        const struct fault *fault = fault_find(names[i]);
        OWNED_JSON json_t *record = begin(fault, "{}");
        ck_assert_int_eq(kill(pg_postmaster(server.data), SIGINT), 0);
        while (pg_postmaster(server.data) != 0)
            continue;
        drive_undo(fault, &context, record);
        throwaway_restart(&server);
        expect_slots(0);
    }
}
END_TEST

START_TEST(a_subscriber_stays_behind)
{
    const struct fault *fault = fault_find("postgres.logical-lag");
    int64_t deadline_ns = deadline_in_ms(30000);

    OWNED_JSON json_t *record = begin(fault, "{'behind': 4194304}");
    do { /* until it has read what is older, and no more, although one record holds 1 MiB */
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
        ck_assert_int_ge(drive_number("behind_bytes"), 4 * MIB);
    } while (drive_number("behind_bytes") > 4 * MIB + MIB / 8 && !deadline_passed(deadline_ns));
    ck_assert_int_le(drive_number("behind_bytes"), 4 * MIB + MIB / 8);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_slots(0);
}
END_TEST

START_TEST(a_server_without_logical_wal_is_told)
{
    ck_assert_int_eq(ask("SELECT 1"), 1);
    OWNED_PG PGconn *session = throwaway_connect(&server);
    PQclear(PQexec(session, "ALTER SYSTEM SET wal_level = replica"));
    ck_assert_int_eq(kill(pg_postmaster(server.data), SIGINT), 0);
    while (pg_postmaster(server.data) != 0)
        continue;
    throwaway_restart(&server);
    if (test_postgres_version() >= 19) {
        context.deadline_ns = deadline_in_ms(10000);
        ck_assert_int_eq(own_slot_supported(&context, true, NULL), STATUS_OK);
        return;
    }
    drive_expect_unsupported(fault_find("postgres.logical-lag"), &context, "{}",
                             "wal_level is replica");
    drive_expect_unsupported(fault_find("postgres.slot"), &context, "{'kind': 'logical'}",
                             "wal_level is replica");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_slot_that_nobody_reads_keeps_wal,
                                  a_server_that_is_down_starts_without_it,
                                  a_subscriber_stays_behind, a_server_without_logical_wal_is_told};

    return run_suite_unless(throwaway_isolate(), "postgres slots", 60, setup, teardown, tests,
                            countof(tests));
}
