/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 40 s */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/database.h"
#include "faults/fault.h"
#include "faults/node/wal_pages.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_version.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_node_torn_write;

static const struct fault *const fault = &fault_node_torn_write;
static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static const struct fault_database database = {
    .port = THROWAWAY_PORT,
    .host_count = 1,
    .hosts = peers,
    .superuser = {.user = "postgres", .database = "postgres"},
    .workload = {.user = "postgres", .database = "postgres"}};
static struct throwaway server;
static struct fault_context context = {.node = "n1",
                                       .uid = "test-torn",
                                       .database_port = THROWAWAY_PORT,
                                       .database = &database,
                                       .peer_count = 1,
                                       .peers = peers};

static void setup(void)
{
    throwaway_start(&server);
    context.data_directory = server.data;
    context.deadline_ns = deadline_in_ms(30000);
}

static void teardown(void)
{
    drive_done();
    throwaway_stop(&server);
}

static void run(const char *sql)
{
    PGconn *connection = throwaway_connect(&server);
    PGresult *result = PQexec(connection, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK, "%s", PQerrorMessage(connection));
    PQclear(result);
    PQfinish(connection);
}

static bool holds(const char *condition)
{
    PGconn *connection = throwaway_connect(&server);
    PGresult *result = PQexec(connection, condition);

    ck_assert_msg(PQresultStatus(result) == PGRES_TUPLES_OK, "%s", PQerrorMessage(connection));
    bool answer = strcmp(PQgetvalue(result, 0, 0), "t") == 0;
    PQclear(result);
    PQfinish(connection);
    return answer;
}

/* From the checkpoint on that says so itself. */
static void leave_images_out(void)
{
    run("ALTER SYSTEM SET full_page_writes = off");
    ck_assert(holds("SELECT pg_reload_conf()"));
    do
        run("CHECKPOINT");
    while (holds("SELECT full_page_writes FROM pg_control_checkpoint()"));
}

/* --- the text of pg_waldump ------------------------------------------------------------------ */

static const char dump[] =
    "rmgr: XLOG        len (rec/tot):     49/  8241, tx: 0, lsn: 0/1, desc: FPI_FOR_HINT , "
    "blkref #0: rel 1663/5/1259 blk 2 FPW\n"
    "rmgr: Heap        len (rec/tot):     54/  1398, tx: 7, lsn: 0/2, desc: INSERT off 5 flags "
    "0x00, blkref #0: rel 1663/5/16384 blk 131073 FPW\n"
    "rmgr: Btree       len (rec/tot):     64/    64, tx: 7, lsn: 0/3, desc: INSERT_LEAF off 5, "
    "blkref #0: rel 1663/5/16390 blk 1\n"
    "rmgr: Heap2       len (rec/tot):     59/    59, tx: 0, lsn: 0/4, desc: VISIBLE cutoff xid 0, "
    "blkref #0: rel 1663/5/16391 fork vm blk 0 FPW, blkref #1: rel 1663/5/16391 blk 0\n"
    "rmgr: Heap        len (rec/tot):     59/  8000, tx: 8, lsn: 0/5, desc: UPDATE off 1, "
    "blkref #0: rel 1663/5/16391 blk 0 FPW, blkref #1: rel 1663/5/1259 blk 2\n"
    "rmgr: Heap        len (rec/tot):     59/  8000, tx: 8, lsn: 0/6, desc: INSERT off 1, "
    "blkref #0: rel 1663/5/16392 blk 0 FPW for WAL verification\n"
    "rmgr: Heap        len (rec/tot):     59/    59, tx: 8, lsn: 0/7, desc: UPDATE+INIT off 1 "
    "xmax 8, blkref #0: rel 1663/5/16392 blk 1, blkref #1: rel 1663/5/16392 blk 2\n"
    "rmgr: Heap        len (rec/tot):     59/  8000, tx: 8, lsn: 0/8, desc: INSERT off 1, "
    "blkref #0: rel 1664/0/1260 blk 0 FPW\n";

static const struct {
    const char *table;
    size_t count;
    struct wal_page pages[3];
} in_dump[] = {
    {"1663/5/1259", 1, {{2, true, true}}},
    {"1663/5/16384", 1, {{131073, true, true}}},
    {"1663/5/16390", 1, {{1, false, false}}},
    {"1663/5/16391", 1, {{0, true, false}}}, /* its image comes too late */
    {"1663/5/16392", 3, {{0, true, false}, {1, true, true} /* it was new */, {2, true, false}}},
    {"1663/5/1638", 0, {{0}}},
    {"1663/6/16384", 0, {{0}}},
};

START_TEST(the_first_record_of_a_page_says_whether_it_is_repaired)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t table = 0; table < countof(in_dump); table++) {
        struct wal_pages pages = {.table = in_dump[table].table};
        wal_pages_parse(arena, dump, &pages);
        ck_assert_uint_eq(pages.count, in_dump[table].count);
        for (size_t i = 0; i < pages.count; i++) {
            const struct wal_page *page = &pages.items[i], *expected = &in_dump[table].pages[i];
            ck_assert_uint_eq(page->block, expected->block);
            ck_assert_msg(page->of_table == expected->of_table && page->anew == expected->anew,
                          "page %zu of %s", i, pages.table);
        }
    }
}
END_TEST

/* --- on a server ----------------------------------------------------------------------------- */

START_TEST(recovery_repairs_the_page_from_its_image)
{
    throwaway_write(&server);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_msg(strstr(drive_text(), "half written, WAL replay repairs it") != NULL, "%s",
                  drive_text());
    throwaway_restart(&server);
    ck_assert(holds("SELECT count(*) = 100 FROM ordeal.journal"));
    run("CHECKPOINT");
    drive_expect(fault, &context, record, EFFECT_UNKNOWN); /* it is whole, and was torn before */
}
END_TEST

START_TEST(without_images_it_must_be_asked_for_and_rows_are_lost)
{
    leave_images_out();
    throwaway_write(&server);
    drive_expect_unsupported(fault, &context, "{}", "full_page_writes");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'irreparable': true}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_msg(strstr(drive_text(), "cannot repair it") != NULL, "%s", drive_text());
    throwaway_restart(&server);
    ck_assert(holds("SELECT count(*) BETWEEN 1 AND 99 FROM ordeal.journal"));
}
END_TEST

/* Whatever pg_control said when the step was planned. */
START_TEST(a_page_without_an_image_is_refused)
{
    OWNED_JSON json_t *params = drive_params(fault, "{}");
    json_t *record = NULL;
    struct error err = {0};

    leave_images_out();
    throwaway_write(&server);
    ck_assert_int_eq(fault_call_prepare(fault, &context, params, &record, &err), STATUS_REFUSED);
    ck_assert_msg(strstr(err.hint, "irreparable: yes") != NULL, "%s", err.hint);
}
END_TEST

START_TEST(with_images_no_page_is_irreparable)
{
    OWNED_JSON json_t *params = drive_params(fault, "{'irreparable': true}");
    json_t *record = NULL;
    struct error err = {0};

    throwaway_write(&server);
    ck_assert_int_eq(fault_call_prepare(fault, &context, params, &record, &err), STATUS_REFUSED);
    ck_assert_msg(strstr(err.message, "would repair every page") != NULL, "%s", err.message);
}
END_TEST

START_TEST(an_idle_server_has_no_page_to_tear)
{
    OWNED_JSON json_t *params = drive_params(fault, "{}");
    json_t *record = NULL;
    struct error err = {0};

    throwaway_write(&server);
    run("CHECKPOINT");
    ck_assert_int_eq(fault_call_prepare(fault, &context, params, &record, &err), STATUS_NOT_FOUND);
    ck_assert_msg(strstr(err.hint, "load") != NULL, "%s", err.hint);
}
END_TEST

/* What was changed first since the checkpoint is gone, with more records than are read at once. */
START_TEST(a_page_behind_thousands_of_records_is_found)
{
    run("CREATE TABLE gone (row int)");
    throwaway_write(&server);
    run("CHECKPOINT");
    run("INSERT INTO gone SELECT generate_series(1, 5000)");
    run("DROP TABLE gone");
    run("INSERT INTO ordeal.journal VALUES (101, 'later')");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    ck_assert_ptr_nonnull(record);
}
END_TEST

/* Recovery would not come to the page any more, so that it must stay whole. */
START_TEST(a_checkpoint_in_between_leaves_the_page_alone)
{
    throwaway_write(&server);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct error err = {0};

    run("CHECKPOINT");
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_CONFLICT);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    throwaway_restart(&server);
    ck_assert(holds("SELECT count(*) = 100 FROM ordeal.journal"));
}
END_TEST

/* --- the application's data ------------------------------------------------------------------ */

static PGconn *connect_to(const char *name)
{
    PGconn *connection = PQsetdbLogin("127.0.0.1", "5432", NULL, NULL, name, "postgres", NULL);

    ck_assert_msg(PQstatus(connection) == CONNECTION_OK, "%s", PQerrorMessage(connection));
    return connection;
}

static void expect_answer(const char *name, const char *sql, const char *expected)
{
    PGconn *connection = connect_to(name);
    PGresult *result = PQexec(connection, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_TUPLES_OK, "%s", PQerrorMessage(connection));
    ck_assert_str_eq(PQgetvalue(result, 0, 0), expected);
    PQclear(result);
    PQfinish(connection);
}

/* Repeats the statement until the server dies. */
static PGconn *start_load(const char *name, const char *sql)
{
    OWNED_ARENA struct arena *arena = arena_new();
    PGconn *connection = connect_to(name);

    ck_assert(PQsendQuery(
        connection,
        arena_printf(arena, "DO $$BEGIN LOOP %s; COMMIT; PERFORM pg_sleep(0.02); END LOOP; END$$",
                     sql)));
    return connection;
}

START_TEST(without_the_workload_nothing_is_torn)
{
    OWNED_JSON json_t *params = drive_params(fault, "{}");
    json_t *record = NULL;
    struct error err = {0};

    throwaway_write(&server);
    run("COMMENT ON SCHEMA ordeal IS 'of the application'");
    ck_assert_int_eq(fault_call_prepare(fault, &context, params, &record, &err), STATUS_NOT_FOUND);
    ck_assert_str_eq(err.message, "database postgres has no table of Ordeal's workload");
}
END_TEST

START_TEST(a_table_that_is_only_in_memory_is_checkpointed_first)
{
    throwaway_write(&server);
    run("TRUNCATE ordeal.journal");
    PGconn *load = start_load("postgres", "INSERT INTO ordeal.journal VALUES (1, 'new')");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    PQfinish(load);
    throwaway_restart(&server);
    ck_assert(holds("SELECT count(*) > 0 FROM ordeal.journal"));
}
END_TEST

/* With the table that an agent creates for a run. */
START_TEST(a_standby_gets_its_page_from_a_checkpoint_of_the_primary)
{
    struct postgres_fixture *fixture = postgres_fixture_new(2);
    const struct fault_peer both[] = {{.name = "n1", .address = fixture->servers[0].address},
                                      {.name = "n2", .address = fixture->servers[1].address}};
    const struct fault_database cluster = {
        .port = fixture->port,
        .host_count = 2,
        .hosts = both,
        .superuser = {.user = "ordeal_admin", .password_file = fixture->superuser_file},
        .workload = {.database = "ordeal"}};
    const struct fault_context standby = {.node = "n2",
                                          .uid = "test-torn",
                                          .deadline_ns = deadline_in_ms(30000),
                                          .data_directory = fixture->servers[1].data,
                                          .database_port = fixture->port,
                                          .database = &cluster,
                                          .peer_count = 2,
                                          .peers = both};

    json_decref(postgres_fixture_call(fixture, 0, "load.prepare", NULL));
    PGconn *load = postgres_fixture_connect(fixture, 0);
    ck_assert(PQsendQuery(load, "DO $$BEGIN LOOP INSERT INTO ordeal.journal VALUES (1, 1, 1, 1, 1,"
                                " 'x'); COMMIT; PERFORM pg_sleep(0.05); END LOOP; END$$"));
    postgres_fixture_wait(fixture, 1, "SELECT to_regclass('ordeal.journal') IS NOT NULL", "t");
    OWNED_JSON json_t *record = drive_prepare(fault, &standby, "{}");
    ck_assert_str_eq(
        json_text(json_object_get(record, "page"), "file", ""),
        postgres_fixture_query(fixture, 1, "SELECT pg_relation_filepath('ordeal.journal')"));
    drive_inject(fault, &standby, record);
    drive_expect(fault, &standby, record, EFFECT_ACTIVE);
    PQfinish(load);
    postgres_fixture_start(fixture, 1);
    postgres_fixture_wait(fixture, 1, "SELECT count(*) > 0 FROM ordeal.journal", "t");
    postgres_fixture_free(fixture);
}
END_TEST

/* Without full-page images every torn page loses rows, so a wrong one shows. */
START_TEST(the_application_is_intact_after_twenty_torn_writes)
{
    static const char *const names[] = {"shop", "postgres"};
    static const char update[] =
        "UPDATE orders SET value = value + 1 WHERE id % 50 = 0 RETURNING 1";

    run("CREATE DATABASE shop");
    for (size_t i = 0; i < 2; i++)
        expect_answer(names[i],
                      "CREATE TABLE orders AS SELECT g AS id, 0 AS value"
                      " FROM generate_series(1, 1000) g; SELECT 1",
                      "1");
    leave_images_out();
    throwaway_write(&server);
    for (int round = 0; round < 20; round++) {
        PGconn *loads[2];
        run("TRUNCATE ordeal.journal; INSERT INTO ordeal.journal VALUES (1, 'first')");
        run("CHECKPOINT");
        for (size_t i = 0; i < 2; i++) { /* their records come first in the WAL */
            expect_answer(names[(i + (size_t) round) % 2], update, "1");
            loads[i] = start_load(names[i], "UPDATE orders SET value = value + 1 WHERE id = 7");
        }
        run("INSERT INTO ordeal.journal VALUES (2, 'second')");
        OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'irreparable': true}");
        drive_inject(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
        throwaway_restart(&server);
        for (size_t i = 0; i < 2; i++) {
            PQfinish(loads[i]);
            expect_answer(names[i], "SELECT count(*) || ' ' || sum(id) FROM orders", "1000 500500");
        }
        expect_answer("postgres", "SELECT pg_relation_filepath('ordeal.journal')",
                      json_text(json_object_get(record, "page"), "file", ""));
    }
}
END_TEST

START_TEST(pages_of_an_unknown_version_are_not_torn)
{
    struct fault_database newer = database;
    struct fault_context there = context;

    newer.version = PG_NEWEST_FORMAT + 1;
    there.database = &newer;
    drive_expect_unsupported(fault, &there, "{}", "format of data pages");
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {the_first_record_of_a_page_says_whether_it_is_repaired,
                                  recovery_repairs_the_page_from_its_image,
                                  without_images_it_must_be_asked_for_and_rows_are_lost,
                                  a_page_without_an_image_is_refused,
                                  with_images_no_page_is_irreparable,
                                  an_idle_server_has_no_page_to_tear,
                                  pages_of_an_unknown_version_are_not_torn,
                                  a_page_behind_thousands_of_records_is_found,
                                  a_checkpoint_in_between_leaves_the_page_alone,
                                  without_the_workload_nothing_is_torn,
                                  a_table_that_is_only_in_memory_is_checkpointed_first,
                                  the_application_is_intact_after_twenty_torn_writes,
                                  a_standby_gets_its_page_from_a_checkpoint_of_the_primary};

    return run_suite_unless(why, "fault node.torn-write", 60, setup, teardown, tests,
                            countof(tests));
}
