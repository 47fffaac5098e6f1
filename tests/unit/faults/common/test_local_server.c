/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The faults that can be undone on disk, under a server that has a PID namespace of its own. */
#include <check.h>
#include <stdcountof.h>

#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static struct fault_database database = {.port = THROWAWAY_PORT, .superuser = {.user = "postgres"}};
static struct throwaway server;
static struct process container;
static struct fault_context context = {.node = "n1",
                                       .uid = "test-local",
                                       .data_directory = server.data,
                                       .database_port = THROWAWAY_PORT,
                                       .database = &database,
                                       .peer_count = 1,
                                       .peers = peers};

static void shell(const char *script)
{
    const char *const argv[] = {"sh", "-ec", script, test_postgres_program("pg_ctl"), NULL};
    const struct process_spec spec = {
        .argv = argv, .user = "postgres", .directory = server.data, .timeout_ms = 30000};

    ck_assert_msg(process_run(&spec, NULL, NULL) == STATUS_OK, "failed: %s", script);
}

static void setup(void)
{
    throwaway_start(&server);
    shell("$0 stop -D .");
    const char *const argv[] = {"unshare",
                                "--pid",
                                "--fork",
                                "setpriv",
                                "--reuid=postgres",
                                test_postgres_program("postgres"),
                                "-D",
                                server.data,
                                NULL};
    ck_assert_int_eq(process_start(&(struct process_spec){.argv = argv}, &container, NULL),
                     STATUS_OK);
    ck_assert(throwaway_wait_ready(&server, 30000));
    database.version = test_postgres_version();
    context.deadline_ns = deadline_in_ms(30000);
}

static void teardown(void)
{
    drive_done();
    throwaway_stop(&server);
    process_kill(&container);
}

static bool has_rows(const char *sql)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);
    OWNED_PG_RESULT PGresult *result = PQexec(session, sql);

    ck_assert_int_eq(PQresultStatus(result), PGRES_TUPLES_OK);
    return PQntuples(result) > 0;
}

/* `trace` returns a row while the server has the fault, and `on_disk` succeeds while its files do.
 */
static void undo_by_server(const char *name, const char *params, const char *trace,
                           const char *on_disk)
{
    const struct fault *fault = fault_find(name);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    struct fault_context hurried = context;
    struct error err = {0};

    drive_inject(fault, &context, record);
    ck_assert(has_rows(trace));

    OWNED_PG PGconn *session = throwaway_connect(&server);
    PQclear(PQexec(session, "ALTER ROLE postgres NOLOGIN"));
    hurried.deadline_ns = deadline_in_ms(200);
    ck_assert_int_ne(fault_call_undo(fault, &hurried, record, &err), STATUS_OK);
    shell(on_disk);

    PQclear(PQexec(session, "ALTER ROLE postgres LOGIN"));
    drive_undo(fault, &context, record);
    ck_assert(!has_rows(trace));
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}

START_TEST(a_slot_is_dropped_only_by_the_server)
{
    undo_by_server("postgres.slot", "{}", "TABLE pg_replication_slots",
                   "test -e pg_replslot/*/state");
}
END_TEST

START_TEST(a_setting_is_restored_only_by_the_server)
{
    undo_by_server("postgres.settings", "{'settings': 'work_mem=77MB'}",
                   "SELECT WHERE current_setting('work_mem') = '77MB'",
                   "grep 77MB postgresql.auto.conf");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_slot_is_dropped_only_by_the_server,
                                  a_setting_is_restored_only_by_the_server};

    return run_suite_unless(throwaway_isolate(), "local server", 60, setup, teardown, tests,
                            countof(tests));
}
