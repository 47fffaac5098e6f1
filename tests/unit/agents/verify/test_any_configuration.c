/* SPDX-License-Identifier: MIT */
/* tier: full */
/* The agent's methods on servers whose settings and objects are legal, and as unhelpful as can be.
 */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "faults/common/server_settings.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

static struct postgres_fixture *fixture;

static const char *query(const char *sql)
{
    return postgres_fixture_query(fixture, 0, sql);
}

static void up(void)
{
    fixture = postgres_fixture_new(2);
    query("CREATE TABLE public.things AS SELECT n, md5(n::text) AS text"
          " FROM generate_series(1, 50000) AS n; CREATE INDEX things_text ON public.things(text)");
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static void wait_replayed(void)
{
    postgres_fixture_wait(fixture, 1,
                          arena_printf(fixture->arena, "SELECT pg_last_wal_replay_lsn() >= '%s'",
                                       query("SELECT pg_current_wal_lsn()")),
                          "t");
}

static json_t *call(size_t server, const char *method, json_t *params)
{
    return json_own(fixture->arena, postgres_fixture_call(fixture, server, method, params));
}

static enum status amcheck(bool restored, json_t **ret_result, struct error *err)
{
    return postgres_check_relations(
        postgres_fixture_session(fixture, 0),
        (struct amcheck_scope){.database = "ordeal", .restored = restored}, deadline_in_ms(60000),
        ret_result, err);
}

static size_t count(const json_t *result, const char *list)
{
    return json_array_size(json_object_get(result, list));
}

static const char *first(const json_t *result, const char *list)
{
    ck_assert_uint_gt(count(result, list), 0);
    return json_string_value(json_array_get(json_object_get(result, list), 0));
}

static void set_everything(void)
{
    static const char *const settings[] = {"statement_timeout = 40",
                                           "lock_timeout = 1",
                                           "temp_file_limit = 0",
                                           "idle_in_transaction_session_timeout = 1",
                                           "default_transaction_isolation = serializable",
                                           "default_transaction_deferrable = on",
                                           "default_transaction_read_only = on",
                                           "DateStyle = 'SQL, DMY'",
                                           "IntervalStyle = iso_8601",
                                           "TimeZone = 'Asia/Kolkata'",
                                           "bytea_output = escape",
                                           "extra_float_digits = -15",
                                           "client_encoding = LATIN1",
                                           "standard_conforming_strings = off",
                                           "quote_all_identifiers = on",
                                           "exit_on_error = on",
                                           "array_nulls = off",
                                           "transform_null_equals = on",
                                           "row_security = off",
                                           "search_path = ''"};
    const char *sql = "ALTER ROLE ordeal_admin SET role = ordeal_load;"
                      "CREATE PUBLICATION everything FOR ALL TABLES;"
                      "CREATE FUNCTION public.forbid() RETURNS event_trigger LANGUAGE plpgsql AS"
                      " 'BEGIN RAISE ''no DDL''; END';"
                      "CREATE EVENT TRIGGER forbid ON ddl_command_start"
                      " EXECUTE FUNCTION public.forbid();";

    for (size_t i = 0; i < countof(settings); i++)
        sql = arena_printf(fixture->arena, "%sALTER ROLE ALL SET %s;", sql, settings[i]);
    query(sql);
    wait_replayed();
}

START_TEST(sessions_tables_and_programs_ignore_the_settings)
{
    set_everything();
    ck_assert_str_eq(query("SELECT concat_ws(' ', to_timestamp(86400), interval '90 s', 'a'::bytea,"
                           " 0.125::float8, chr(233), quote_ident('a'), '\\n', current_user)"),
                     "1970-01-02 00:00:00+00 00:01:30 \\x61 0.125 \xc3\xa9 a \\n ordeal_admin");
    call(0, "load.prepare", NULL);
    wait_replayed();
    for (size_t server = 0; server < 2; server++) {
        const json_t *facts = call(server, "postgres.preflight", NULL);
        ck_assert(json_flag(facts, "superuser", false));
        ck_assert_str_eq(json_text(json_object_get(facts, "workload"), "read_only", ""), "on");
        ck_assert_str_eq(json_text(json_object_get(facts, "publication"), "name", ""),
                         "everything");
        ck_assert_int_eq(json_flag(call(server, "postgres.state", NULL), "in_recovery", !server),
                         server == 1);
        ck_assert(json_flag(call(server, "postgres.tokens", NULL), "agree", false));
    }
    ck_assert_int_eq(json_number(call(0, "postgres.pages", NULL), "bad", -1), 0);
    const json_t *checked = call(0, "postgres.amcheck", json_pack("{s:s}", "database", "ordeal"));
    ck_assert_uint_eq(count(checked, "problems"), 0);
    ck_assert_uint_eq(count(checked, "omitted"), fixture->version < 14);
    ck_assert(json_flag(call(0, "load.prepare", json_pack("{s:b}", "drop", 1)), "dropped", false));
}
END_TEST

START_TEST(a_program_gets_the_settings)
{
    const struct session *session = postgres_fixture_session(fixture, 1);
    const struct fault_peer peer = {.name = "n2", .address = session->address};
    const char *files[] = {session->database.superuser_password_file,
                           session->database.replication_password_file};
    struct error err = {0};

    set_everything();
    const char *logins[] = {
        postgres_conninfo(fixture->arena, session, &peer, SESSION_SUPERUSER, "test", NULL),
        arena_printf(fixture->arena, "host=%s port=%d user=ordeal_replication dbname=postgres",
                     peer.address, fixture->port)};
    for (size_t i = 0; i < 2; i++) {
        OWNED_RESULT struct process_result result = {0};
        const char *argv[] = {postgres_program(fixture->arena, session, "psql"), "-XAtc",
                              "SELECT current_user = session_user, pg_sleep(0.1)", logins[i], NULL};
        ck_assert_msg(postgres_run(session, argv, files[i], deadline_in_ms(20000), &result, &err) ==
                          STATUS_OK,
                      "%s", err.message);
        ck_assert_str_eq(buffer_text(&result.output), "t|\n");
    }
}
END_TEST

START_TEST(the_configured_value_of_a_setting_is_still_seen)
{
    OWNED_JSON json_t *list = json_pack("[{s:s}]", "name", "lock_timeout"), *seen = NULL;

    query("ALTER DATABASE ordeal SET lock_timeout = '7s'");
    OWNED_PG PGconn *connection = postgres_fixture_connect(fixture, 0);
    ck_assert_int_eq(server_settings_read(connection, list, deadline_in_ms(20000), &seen, NULL),
                     STATUS_OK);
    const json_t *setting = json_array_get(json_object_get(seen, "settings"), 0);
    ck_assert_str_eq(json_text(setting, "shown", ""), "7s");
    ck_assert_str_eq(json_text(setting, "source", ""), "database");
    OWNED_PG_RESULT PGresult *own = PQexec(connection, "SHOW lock_timeout");
    ck_assert_str_eq(PQgetvalue(own, 0, 0), "0");
}
END_TEST

START_TEST(a_check_that_is_cancelled_or_ended_is_no_finding)
{
    static const char *const functions[] = {"pg_cancel_backend", "pg_terminate_backend"};

    query("CREATE FUNCTION public.key(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS"
          " 'BEGIN RETURN 1; END'; CREATE INDEX ON public.things(public.key(n))");
    for (size_t i = 0; i < 2; i++) {
        OWNED_JSON json_t *result = NULL;
        struct error err = {0};
        query(arena_printf(fixture->arena,
                           "CREATE OR REPLACE FUNCTION public.key(int) RETURNS int IMMUTABLE"
                           " LANGUAGE plpgsql AS 'BEGIN PERFORM %s(pg_backend_pid());"
                           " PERFORM pg_sleep(5); RETURN 1; END'",
                           functions[i]));
        ck_assert_int_ne(amcheck(false, &result, &err), STATUS_OK);
        ck_assert_msg(strstr(err.message, "things_key_idx") != NULL, "%s", err.message);
        ck_assert_ptr_null(query("SELECT 1 FROM pg_extension WHERE extname = 'amcheck'"));
    }
}
END_TEST

/* The index is sorted by bytes and claims a collation that sorts otherwise, as after an upgrade. */
START_TEST(another_collation_version_is_damage_only_in_the_cluster)
{
    OWNED_JSON json_t *same = NULL, *restored = NULL, *live = NULL;

    if (query("SELECT 1 FROM pg_collation WHERE collprovider = 'i'") == NULL) {
        puts("not run: this PostgreSQL was built without ICU");
        return;
    }
    query("CREATE COLLATION public.numeric (provider = icu, locale = 'en-u-kn-true');"
          "UPDATE pg_index SET indcollation = (SELECT oid::text::oidvector FROM pg_collation"
          " WHERE collname = 'numeric') WHERE indexrelid = 'public.things_text'::regclass");
    ck_assert_int_eq(amcheck(true, &same, NULL), STATUS_OK);
    ck_assert_ptr_nonnull(strstr(first(same, "problems"), "things_text"));
    query("UPDATE pg_collation SET collversion = '1.0' WHERE collname = 'numeric'");
    ck_assert_int_eq(amcheck(false, &live, NULL), STATUS_OK);
    ck_assert_uint_gt(count(live, "problems"), 0);
    ck_assert_int_eq(amcheck(true, &restored, NULL), STATUS_OK);
    ck_assert_uint_eq(count(restored, "problems"), 0);
    ck_assert_uint_eq(count(restored, "omitted"), count(live, "omitted") + 1);
    query("UPDATE pg_collation SET collversion = NULL WHERE collname = 'numeric'");
    OWNED_JSON json_t *from_musl = NULL;
    ck_assert_int_eq(amcheck(true, &from_musl, NULL), STATUS_OK);
    ck_assert_uint_eq(count(from_musl, "problems"), 0);
    ck_assert_uint_eq(count(from_musl, "omitted"), count(restored, "omitted"));
}
END_TEST

/* amcheck 1.2 stays after pg_upgrade. It has no verify_heapam(), so any role can take that name. */
START_TEST(an_installed_amcheck_is_not_used)
{
    query("CREATE EXTENSION amcheck SCHEMA public VERSION '1.2'; SET ROLE ordeal_load;"
          "CREATE FUNCTION public.verify_heapam(regclass, check_toast bool)"
          " RETURNS TABLE (blkno int, offnum int, attnum int, msg text) LANGUAGE sql"
          " AS 'SELECT 1, 1, 1, current_user::text'; RESET ROLE");
    const json_t *result = call(0, "postgres.amcheck", json_pack("{s:s}", "database", "ordeal"));

    ck_assert_int_gt(json_number(result, "relations", 0), 50);
    ck_assert_uint_eq(count(result, "problems"), 0);
    ck_assert_uint_eq(count(result, "omitted"), strcmp(query("SHOW server_version_num"), "14") < 0);
}
END_TEST

/* The planner evaluates the constant part of an index's predicate, as the reader of the table. */
START_TEST(the_superuser_reads_no_table_of_an_ordinary_role)
{
    OWNED_JSON json_t *result = NULL;
    struct error err = {0};

    call(0, "load.prepare", json_object());
    ck_assert_str_eq(
        query("SELECT concat(relowner::regrole, nspowner::regrole) FROM pg_class"
              " JOIN pg_namespace AS n ON n.oid = relnamespace WHERE relname = 'journal'"),
        "ordeal_adminordeal_admin");
    query(
        "ALTER SCHEMA ordeal OWNER TO ordeal_load; ALTER TABLE ordeal.journal OWNER TO ordeal_load;"
        "SET ROLE ordeal_load; CREATE FUNCTION public.note() RETURNS int IMMUTABLE LANGUAGE plpgsql"
        " AS $$ BEGIN ASSERT current_user = 'ordeal_load'; RETURN 0; END $$;"
        "CREATE INDEX ON ordeal.journal (row) WHERE seq > public.note(); RESET ROLE");
    ck_assert_int_eq(postgres_read_tokens(postgres_fixture_session(fixture, 0), true,
                                          deadline_in_ms(60000), &result, &err),
                     STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "not a superuser"));
    /* the run's comment does not make it the run's schema */
    ck_assert_ptr_nonnull(json_object_get(call(0, "load.prepare", json_object()), "kept"));
    ck_assert(json_flag(call(0, "postgres.tokens", json_object()), "agree", false));
}
END_TEST

/* The standby shares the host, and so must not replay it. Returns the table's file. */
static const char *move_to_a_tablespace(void)
{
    const char *folder = arena_printf(fixture->arena, "%s/a=b c", fixture->servers[0].home);

    postgres_fixture_stop(fixture, 1, "fast");
    must_shell("install -d -o postgres '%s'", folder);
    query(arena_printf(fixture->arena, "CREATE TABLESPACE other LOCATION '%s'", folder));
    query("ALTER TABLE public.things SET TABLESPACE other");
    query("CHECKPOINT");
    return arena_printf(fixture->arena, "%s/%s", fixture->servers[0].data,
                        query("SELECT pg_relation_filepath('public.things')"));
}

static void damage(const char *path)
{
    OWNED_FD int fd = open(path, O_WRONLY | O_CLOEXEC);

    ck_assert_int_eq(pwrite(fd, "damage", 6, 8192 + 4000), 6);
}

START_TEST(the_pages_of_a_tablespace_are_verified)
{
    const char *path = move_to_a_tablespace();

    ck_assert_int_eq(json_number(call(0, "postgres.pages", NULL), "bad", -1), 0);
    damage(path);
    ck_assert_int_eq(json_number(call(0, "postgres.pages", NULL), "bad", -1), 1);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {sessions_tables_and_programs_ignore_the_settings,
                                  a_program_gets_the_settings,
                                  the_configured_value_of_a_setting_is_still_seen,
                                  a_check_that_is_cancelled_or_ended_is_no_finding,
                                  another_collation_version_is_damage_only_in_the_cluster,
                                  an_installed_amcheck_is_not_used,
                                  the_superuser_reads_no_table_of_an_ordinary_role,
                                  the_pages_of_a_tablespace_are_verified};

    postgres_fixture_reap();
    return run_suite("any configuration", 120, up, down, tests, countof(tests));
}
