/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Faults that use ALTER SYSTEM are refused beforehand by a server that forbids it. */
#include <stdio.h>
#include <string.h>

#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_postgres_settings, fault_archive_command, fault_archive_store;

static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static const struct fault_database database = {.port = THROWAWAY_PORT,
                                               .superuser = {.user = "postgres"}};
static struct throwaway server;

static void start(void)
{
    throwaway_start(&server);
}

static void stop(void)
{
    throwaway_stop(&server);
}

static void forbid_alter_system(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *session = throwaway_connect(&server);
    FILE *file = fopen(arena_printf(arena, "%s/postgresql.conf", server.data), "ae");
    char value[8] = "";

    fputs("allow_alter_system = off\n", file);
    fclose(file);
    PQclear(PQexec(session, "SELECT pg_reload_conf()"));
    while (strcmp(value, "off") != 0)
        ck_assert_int_eq(pg_query_text(session, "SHOW allow_alter_system", deadline_in_ms(20000),
                                       value, sizeof value, NULL),
                         STATUS_OK);
}

START_TEST(each_names_the_setting)
{
    const struct fault_context context = {.node = "n1",
                                          .uid = "test-alter-system",
                                          .data_directory = server.data,
                                          .database_port = THROWAWAY_PORT,
                                          .database = &database,
                                          .peer_count = 1,
                                          .peers = peers,
                                          .deadline_ns = deadline_in_ms(60000)};
    const char *setting = "allow_alter_system = off";

    forbid_alter_system();
    drive_expect_unsupported(&fault_postgres_settings, &context, "{'settings': 'work_mem=1MB'}",
                             setting);
    drive_expect_unsupported(&fault_archive_command, &context, "{'kind': 'fail'}", setting);
    drive_expect_unsupported(&fault_archive_store, &context, "{'kind': 'error'}", setting);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {each_names_the_setting};
    const char *why = test_postgres_use(18);

    return run_suite_unless(why != NULL ? why : throwaway_isolate(), "ALTER SYSTEM", 120, start,
                            stop, tests, 1);
}
