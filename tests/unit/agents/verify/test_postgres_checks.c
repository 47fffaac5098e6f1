/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 20 s */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_methods.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"
#include "lib/pg/pg_version.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"

enum { PAGE = 8192 };

static struct postgres_fixture *fixture;

static void up(void)
{
    fixture = postgres_fixture_new(2);
    postgres_fixture_query(fixture, 0,
                           "CREATE TABLE public.things AS SELECT n, repeat('x', 200) AS text"
                           " FROM generate_series(1, 1000) AS n");
    postgres_fixture_query(fixture, 0, "CREATE INDEX things_n ON public.things(n)");
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static json_t *call(size_t server, const char *method, json_t *params)
{
    return postgres_fixture_call(fixture, server, method, params);
}

static enum status try(size_t server, const char *method, json_t *params, struct error *err)
{
    json_t *result = NULL;
    enum status status = postgres_fixture_try(fixture, server, method, params, &result, err);

    json_decref(result);
    return status;
}

static const char *query(size_t server, const char *sql)
{
    return postgres_fixture_query(fixture, server, sql);
}

static void wait_replayed(void)
{
    const char *lsn = query(0, "SELECT pg_current_wal_lsn()");

    postgres_fixture_wait(
        fixture, 1, arena_printf(fixture->arena, "SELECT pg_last_wal_replay_lsn() >= '%s'", lsn),
        "t");
}

/* --- preflight -------------------------------------------------------------------------------- */

static const json_t *find(const json_t *list, const char *key, const char *value)
{
    size_t i;
    const json_t *item;

    json_array_foreach(list, i, item)
    {
        if (strcmp(json_text(item, key, ""), value) == 0)
            return item;
    }
    return NULL;
}

START_TEST(test_preflight_of_a_clean_primary)
{
    OWNED_JSON json_t *facts = call(0, "postgres.preflight", NULL);
    const json_t *settings = json_object_get(facts, "settings");
    const json_t *sources = json_object_get(facts, "setting_sources");
    const json_t *volume = json_array_get(json_object_get(facts, "volumes"), 0);
    const json_t *logins = json_object_get(facts, "logins");
    const json_t *workload = json_object_get(facts, "workload");

    ck_assert_str_eq(json_text(settings, "fsync", ""), "off");
    ck_assert_str_eq(json_text(sources, "fsync", ""), "configuration file");
    ck_assert_str_eq(json_text(settings, "full_page_writes", ""), "on");
    ck_assert_str_eq(json_text(settings, "data_checksums", ""), "on");
    ck_assert_str_eq(json_text(settings, "synchronous_commit", ""), "on");
    ck_assert_str_eq(json_text(sources, "synchronous_commit", ""), "default");
    ck_assert_str_eq(json_text(settings, "synchronous_standby_names", "none"), "");
    ck_assert_str_eq(json_text(settings, "max_connections", ""), "40");
    ck_assert(json_flag(facts, "superuser", false));
    ck_assert_int_ge(json_number(facts, "version_number", 0), 130000);
    ck_assert_uint_eq(json_array_size(json_object_get(facts, "own_settings")), 0);
    ck_assert_uint_eq(json_array_size(json_object_get(facts, "prepared_transactions")), 0);
    ck_assert(json_is_null(json_object_get(facts, "leftover")));
    ck_assert_int_gt(json_number(volume, "free_bytes", 0), 0);
    ck_assert_int_ge(json_number(volume, "total_bytes", 0), json_number(volume, "free_bytes", 0));
    ck_assert_int_gt(json_number(facts, "data_bytes", 0), 0);
    ck_assert_uint_eq(json_array_size(logins), 2);
    ck_assert_str_eq(json_text(json_array_get(logins, 0), "user", ""), "ordeal_load");
    ck_assert(json_flag(json_array_get(logins, 0), "ok", false));
    ck_assert_str_eq(json_text(json_array_get(logins, 1), "user", ""), "ordeal_replication");
    ck_assert(json_flag(json_array_get(logins, 1), "ok", false));
    ck_assert_str_eq(json_text(workload, "synchronous_commit", ""), "on");
    ck_assert(json_flag(workload, "may_create", false));
    ck_assert(json_is_null(json_object_get(facts, "replay_pause")));
}
END_TEST

START_TEST(test_preflight_finds_what_was_planted)
{
    static const char *const plants[] = {
        "ALTER ROLE ordeal_load SET synchronous_commit = local",
        "ALTER ROLE ordeal_load IN DATABASE ordeal SET client_min_messages = error",
        "ALTER DATABASE ordeal SET synchronous_commit = off",
        ("CREATE FUNCTION public.careless() RETURNS int LANGUAGE sql SET synchronous_commit = off"
         " AS 'SELECT 1'"),
        "CREATE SCHEMA ordeal",
        "COMMENT ON SCHEMA ordeal IS 'ordeal run long-ago'",
    };
    static const char *const removals[] = {
        "ROLLBACK PREPARED 'forgotten'",
        "DROP SCHEMA ordeal",
        "DROP FUNCTION public.careless",
        "ALTER DATABASE ordeal RESET synchronous_commit",
        "ALTER ROLE ordeal_load IN DATABASE ordeal RESET client_min_messages",
        "ALTER ROLE ordeal_load RESET synchronous_commit",
    };
    OWNED_PG PGconn *connection = postgres_fixture_connect(fixture, 0);

    for (size_t i = 0; i < countof(plants); i++)
        query(0, plants[i]);
    PQclear(PQexec(connection, "BEGIN; SELECT txid_current()"));
    PQclear(PQexec(connection, "PREPARE TRANSACTION 'forgotten'"));
    OWNED_JSON json_t *facts = call(0, "postgres.preflight", NULL);
    for (size_t i = 0; i < countof(removals); i++)
        query(0, removals[i]);

    const json_t *own = json_object_get(facts, "own_settings");
    ck_assert_uint_eq(json_array_size(own), 4);
    const json_t *role = find(own, "scope", "role");
    ck_assert_str_eq(json_text(role, "name", ""), "ordeal_load");
    ck_assert_str_eq(json_text(role, "setting", ""), "synchronous_commit");
    ck_assert_str_eq(json_text(role, "value", ""), "local");
    const json_t *both = find(own, "scope", "role-in-database");
    ck_assert_str_eq(json_text(both, "name", ""), "ordeal_load in ordeal");
    ck_assert_str_eq(json_text(both, "setting", ""), "client_min_messages");
    const json_t *database = find(own, "scope", "database");
    ck_assert_str_eq(json_text(database, "value", ""), "off");
    const json_t *function = find(own, "scope", "function");
    ck_assert_str_eq(json_text(function, "name", ""), "public.careless()");
    ck_assert_str_eq(json_text(function, "value", ""), "off");
    const json_t *workload = json_object_get(facts, "workload");
    ck_assert_str_eq(json_text(workload, "synchronous_commit", ""), "local");
    ck_assert_str_eq(json_text(json_object_get(facts, "leftover"), "comment", ""),
                     "ordeal run long-ago");
    ck_assert_ptr_nonnull(
        find(json_object_get(facts, "prepared_transactions"), "gid", "forgotten"));
}
END_TEST

START_TEST(test_preflight_of_a_paused_standby)
{
    query(1, "SELECT pg_wal_replay_pause()");
    postgres_fixture_wait(fixture, 1, "SELECT pg_get_wal_replay_pause_state()", "paused");
    OWNED_JSON json_t *facts = call(1, "postgres.preflight", NULL);
    query(1, "SELECT pg_wal_replay_resume()");

    ck_assert(json_flag(facts, "in_recovery", false));
    ck_assert_str_eq(json_text(facts, "replay_pause", ""), "paused");
}
END_TEST

START_TEST(test_preflight_when_the_workload_cannot_log_in)
{
    query(0, "ALTER ROLE ordeal_load NOLOGIN");
    OWNED_JSON json_t *facts = call(0, "postgres.preflight", NULL);
    query(0, "ALTER ROLE ordeal_load LOGIN");

    const json_t *login = json_array_get(json_object_get(facts, "logins"), 0);
    ck_assert(json_is_null(json_object_get(facts, "workload")));
    ck_assert(!json_flag(login, "ok", true));
    ck_assert_ptr_nonnull(strstr(json_text(login, "error", ""), "28000"));
    ck_assert_ptr_null(strstr(json_text(login, "error", ""), "secret"));
}
END_TEST

/* --- amcheck and verify ----------------------------------------------------------------------- */

static json_t *amcheck(size_t server)
{
    return call(server, "postgres.amcheck", json_pack("{s:s}", "database", "ordeal"));
}

static const char *extensions(void)
{
    return query(0, "SELECT count(*) FROM pg_extension WHERE extname = 'amcheck'");
}

START_TEST(test_amcheck_of_sound_data)
{
    struct error err = {0};
    OWNED_JSON json_t *result = amcheck(0);

    ck_assert_int_gt(json_number(result, "relations", 0), 10);
    ck_assert_uint_eq(json_array_size(json_object_get(result, "problems")), 0);
    ck_assert_str_eq(extensions(), "0");
    postgres_fixture_wait(fixture, 0, "SELECT count(*) FROM pg_proc WHERE probin ~ 'amcheck'", "0");
    wait_replayed();
    ck_assert_int_eq(try(1, "postgres.amcheck", json_pack("{s:s}", "database", "ordeal"), &err),
                     STATUS_UNSUPPORTED);
    ck_assert_int_eq(try(0, "postgres.amcheck", json_pack("{s:s}", "database", "nowhere"), &err),
                     STATUS_DATABASE);
}
END_TEST

START_TEST(test_amcheck_of_an_index_that_misses_rows)
{
    query(0,
          "UPDATE pg_index SET indisready = false WHERE indexrelid = 'public.things_n'::regclass");
    query(0, "INSERT INTO public.things SELECT 5000, 'unseen'");
    query(0,
          "UPDATE pg_index SET indisready = true WHERE indexrelid = 'public.things_n'::regclass");
    query(0, "CREATE EXTENSION amcheck SCHEMA public");
    OWNED_JSON json_t *result = amcheck(0);
    ck_assert_str_eq(extensions(), "1"); /* it is not ours to drop */
    query(0, "DROP EXTENSION amcheck");
    query(0, "REINDEX INDEX public.things_n");

    const json_t *problems = json_object_get(result, "problems");
    ck_assert_uint_gt(json_array_size(problems), 0);
    ck_assert_ptr_nonnull(strstr(json_string_value(json_array_get(problems, 0)), "things_n"));
}
END_TEST

START_TEST(test_amcheck_quotes_no_row)
{
    OWNED_JSON json_t *result = NULL;
    struct error err = {0};

    query(0, "CREATE TABLE public.people AS SELECT 'alice' AS name;"
             "CREATE FUNCTION public.age_of(text) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1';"
             "CREATE INDEX ON public.people (public.age_of(name));"
             "CREATE OR REPLACE FUNCTION public.age_of(text) RETURNS int IMMUTABLE LANGUAGE sql"
             " AS 'SELECT $1::int'");
    enum status status = postgres_check_relations(postgres_fixture_session(fixture, 0),
                                                  (struct amcheck_scope){.all_databases = true},
                                                  deadline_in_ms(60000), &result, &err);
    query(0, "DROP TABLE public.people; DROP FUNCTION public.age_of");
    ck_assert_int_ne(status, STATUS_OK);
    ck_assert_msg(strstr(err.message, "22P02") != NULL && strstr(err.message, "alice") == NULL,
                  "%s", err.message);
}
END_TEST

/* The index seems large, and its expression keeps the backend busy for 4 s without any I/O. */
START_TEST(test_amcheck_reports_progress_within_an_index)
{
    OWNED_FILE FILE *reports = tmpfile();
    OWNED_JSON json_t *result = NULL;
    struct error err = {0};
    int count = 0;

    query(0,
          "CREATE FUNCTION public.slow(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN"
          " IF current_query() ~ ''^SELECT'' THEN PERFORM pg_sleep(0.004); END IF; RETURN n; END';"
          "CREATE INDEX things_slow ON public.things(public.slow(n));"
          "UPDATE pg_class SET relpages = 100000 WHERE relname = 'things_slow'");
    work_report_to(fileno(reports));
    ck_assert_int_eq(postgres_check_relations(postgres_fixture_session(fixture, 0),
                                              (struct amcheck_scope){.database = "ordeal"},
                                              deadline_in_ms(50000), &result, &err),
                     STATUS_OK);
    work_report_to(-1);
    query(0, "DROP FUNCTION public.slow CASCADE");
    ck_assert_int_eq(fseek(reports, 0, SEEK_SET), 0);
    for (char line[WORK_TEXT_SIZE]; fgets(line, sizeof line, reports) != NULL;)
        count += strstr(line, "things_slow") != NULL && strstr(line, "CPU time") != NULL;
    ck_assert_int_ge(count, 2);
}
END_TEST

START_TEST(test_verify_of_sound_data)
{
    for (size_t server = 0; server < 2; server++) {
        OWNED_JSON json_t *result = call(server, "postgres.pages", NULL);
        ck_assert_int_eq(json_number(result, "bad", -1), 0);
        ck_assert_int_gt(json_number(result, "blocks", 0), 100);
    }
}
END_TEST

START_TEST(test_verify_gives_up_on_a_stuck_server)
{
    const char *checkpointer =
        query(0, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'");
    struct error err = {0};

    must_shell("kill -STOP %s", checkpointer);
    enum status status = try(0, "postgres.pages", json_pack("{s:i}", "timeout_ms", 2000), &err);
    must_shell("kill -CONT %s", checkpointer);
    ck_assert_int_eq(status, STATUS_TIMEOUT);
}
END_TEST

START_TEST(test_state_has_what_a_checkpoint_wrote)
{
    OWNED_JSON json_t *before = call(0, "postgres.state", NULL);

    query(0, "CREATE TABLE public.dirty AS SELECT g, repeat('x', 1000) FROM generate_series(1, "
             "3000) AS g");
    query(0, "CHECKPOINT");
    OWNED_JSON json_t *after = call(0, "postgres.state", NULL);
    query(0, "DROP TABLE public.dirty");
    ck_assert_int_gt(
        json_number(after, "written_bytes", 0) - json_number(before, "written_bytes", 0), 1000000);
}
END_TEST

/* --- a page that rotted ----------------------------------------------------------------------- */

/* Flips a byte of the second page of "things" on one server; the same call flips it back. */
static void bend(size_t server, const char *relation)
{
    unsigned char byte;
    const char *path =
        arena_printf(fixture->arena, "%s/%s", fixture->servers[server].data, relation);
    OWNED_FD int fd = open(path, O_RDWR | O_CLOEXEC);

    ck_assert_int_eq(pread(fd, &byte, 1, PAGE + 4000), 1);
    byte ^= 0x40;
    ck_assert_int_eq(pwrite(fd, &byte, 1, PAGE + 4000), 1);
}

START_TEST(test_verify_finds_a_rotten_page)
{
    const char *relation = query(0, "SELECT pg_relation_filepath('public.things')");

    query(0, "CHECKPOINT");
    bend(0, relation);
    OWNED_JSON json_t *result = call(0, "postgres.pages", NULL);
    bend(0, relation);
    ck_assert_int_eq(json_number(result, "bad", -1), 1);
    const char *problem = json_string_value(json_array_get(json_object_get(result, "problems"), 0));
    ck_assert_ptr_nonnull(strstr(problem, relation));
}
END_TEST

START_TEST(test_verify_refuses_an_unknown_format)
{
    struct session newer = *postgres_fixture_session(fixture, 1);
    OWNED_JSON json_t *result = NULL;
    struct error err = {0};

    newer.database.version = PG_NEWEST_FORMAT + 1;
    ck_assert_int_eq(postgres_pages(&(struct method_call){.session = &newer}, &result, &err),
                     STATUS_UNSUPPORTED);
}
END_TEST

int main(void)
{
    postgres_fixture_reap();
    Suite *suite = suite_create("postgres checks");
    TCase *servers = tcase_create("servers");

    tcase_add_unchecked_fixture(servers, up, down);
    tcase_set_timeout(servers, 60);
    tcase_add_test(servers, test_preflight_of_a_clean_primary);
    tcase_add_test(servers, test_preflight_finds_what_was_planted);
    tcase_add_test(servers, test_preflight_of_a_paused_standby);
    tcase_add_test(servers, test_preflight_when_the_workload_cannot_log_in);
    tcase_add_test(servers, test_amcheck_of_sound_data);
    tcase_add_test(servers, test_amcheck_of_an_index_that_misses_rows);
    tcase_add_test(servers, test_amcheck_quotes_no_row);
    tcase_add_test(servers, test_amcheck_reports_progress_within_an_index);
    tcase_add_test(servers, test_verify_of_sound_data);
    tcase_add_test(servers, test_verify_gives_up_on_a_stuck_server);
    tcase_add_test(servers, test_state_has_what_a_checkpoint_wrote);
    tcase_add_test(servers, test_verify_finds_a_rotten_page);
    tcase_add_test(servers, test_verify_refuses_an_unknown_format);
    suite_add_tcase(suite, servers);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
