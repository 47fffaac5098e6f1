/* SPDX-License-Identifier: MIT */
/* tier: full */
/* What PostgreSQL 17 and later spell or forbid differently, on a server of version 18. */
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/suite.h"

static struct postgres_fixture *fixture;

static void up(void)
{
    fixture = postgres_fixture_new(1);
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

/* No test can make these writes hang, so a view shows a session in each of the server's waits. */
START_TEST(hung_writes_are_counted_by_the_servers_own_names)
{
    struct pg_target target = postgres_fixture_target(fixture, 0, "ordeal_admin", "postgres");
    OWNED_PG PGconn *connection = NULL;

    ck_assert_int_eq(pg_connect(&target, INT64_MAX, &connection, NULL), STATUS_OK);
    OWNED_PG_RESULT PGresult *result = PQexec(
        connection,
        "SET allow_system_table_mods = on; SET synchronous_commit = local;"
        "ALTER VIEW pg_stat_activity RENAME TO activity;"
        "CREATE VIEW pg_catalog.pg_stat_activity AS SELECT a.* FROM pg_wait_events,"
        " json_populate_record(NULL::activity, json_build_object('backend_type', 'client backend',"
        " 'wait_event', name, 'state_change', now() - interval '1 minute')) AS a");
    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK, "%s", PQerrorMessage(connection));
    OWNED_JSON json_t *state = postgres_fixture_call(fixture, 0, "postgres.state", NULL);
    ck_assert_int_eq(json_number(state, "hung_writes", -1), 3);
}
END_TEST

static const char *alter_system_problem(void)
{
    OWNED_JSON json_t *facts = postgres_fixture_call(fixture, 0, "postgres.preflight", NULL);

    return arena_strdup(fixture->arena,
                        json_text(json_object_get(facts, "alter_system_error"), "message", ""));
}

START_TEST(the_preflight_tells_why_alter_system_would_fail)
{
    const char *data = fixture->servers[0].data;
    const char *auto_conf = arena_printf(fixture->arena, "%s/postgresql.auto.conf", data);

    ck_assert_str_eq(alter_system_problem(), "");
    ck_assert_int_eq(chmod(auto_conf, 0400), 0);
    OWNED_PG PGconn *connection = postgres_fixture_connect(fixture, 0);
    OWNED_PG_RESULT PGresult *result = PQexec(connection, "ALTER SYSTEM SET work_mem = '5MB'");
    ck_assert_int_eq(PQresultStatus(result), PGRES_FATAL_ERROR);
    ck_assert_ptr_nonnull(strstr(alter_system_problem(), "postgresql.auto.conf is not writable"));
    ck_assert_int_eq(chmod(auto_conf, 0600), 0);

    FILE *file = fopen(arena_printf(fixture->arena, "%s/postgresql.conf", data), "ae");
    fputs("allow_alter_system = off\n", file);
    fclose(file);
    postgres_fixture_query(fixture, 0, "SELECT pg_reload_conf()");
    postgres_fixture_wait(fixture, 0, "SHOW allow_alter_system", "off");
    ck_assert_ptr_nonnull(strstr(alter_system_problem(), "allow_alter_system = off"));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {hung_writes_are_counted_by_the_servers_own_names,
                                  the_preflight_tells_why_alter_system_would_fail};

    postgres_fixture_reap();
    return run_suite_unless(test_postgres_use(18), "postgres versions", 120, up, down, tests,
                            countof(tests));
}
