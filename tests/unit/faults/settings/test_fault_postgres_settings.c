/* SPDX-License-Identifier: MIT */
/* tier: full */
/* postgres.settings on a real server: what is changed comes back, also when the server is down. */
#include <check.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "faults/database.h"
#include "faults/settings/auto_conf.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"

extern const struct fault fault_postgres_settings;

static const struct fault *const fault = &fault_postgres_settings;
static const struct fault_peer peers[] = {{.name = "n1", .address = "127.0.0.1"}};
static const struct fault_database database = {.port = THROWAWAY_PORT,
                                               .superuser = {.user = "postgres"}};
static struct fault_context context = {.node = "n1",
                                       .uid = "test-settings",
                                       .database_port = THROWAWAY_PORT,
                                       .database = &database,
                                       .peer_count = 1,
                                       .peers = peers};
static struct throwaway server;

static void start(void)
{
    throwaway_start(&server);
    context.data_directory = server.data;
}

static void stop(void)
{
    throwaway_stop(&server);
}

static void begin(void)
{
    context.deadline_ns = deadline_in_ms(30000);
}

/* --- what a client sees ---------------------------------------------------------------------- */

static void run(const char *sql)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);
    OWNED_PG_RESULT PGresult *result = PQexec(session, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK ||
                      PQresultStatus(result) == PGRES_TUPLES_OK,
                  "%s", PQerrorMessage(session));
}

/* In a new session. */
static const char *value_of(const char *name)
{
    static char value[64];
    OWNED_PG PGconn *session = throwaway_connect(&server);
    char sql[64];

    snprintf(sql, sizeof sql, "SHOW %s", name);
    ck_assert_int_eq(pg_query_text(session, sql, context.deadline_ns, value, sizeof value, NULL),
                     STATUS_OK);
    return value;
}

static void expect_value(const char *name, const char *expected)
{
    ck_assert_str_eq(value_of(name), expected);
}

/* As an administrator does it. */
static void reload_until(const char *name, const char *expected)
{
    run("SELECT pg_reload_conf()");
    while (strcmp(value_of(name), expected) != 0)
        ck_assert_msg(!deadline_passed(context.deadline_ns), "%s is never %s", name, expected);
}

static const char *file_text(struct buffer *text)
{
    buffer_reset(text);
    ck_assert_int_eq(auto_conf_read(server.data, text, NULL), STATUS_OK);
    return buffer_text(text);
}

static void stop_server(void)
{
    struct process_id id;

    ck_assert_int_eq(process_identify(pg_postmaster(server.data), &id, NULL), STATUS_OK);
    ck_assert_int_eq(process_signal(id, SIGINT, NULL), STATUS_OK);
    ck_assert_int_eq(process_wait_gone(id, context.deadline_ns, NULL), STATUS_OK);
}

static json_t *inject(const char *params)
{
    json_t *record = drive_prepare(fault, &context, params);

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
    return record;
}

static void undo(const json_t *record)
{
    struct fault_context bare = {.node = "n1", .deadline_ns = context.deadline_ns};

    drive_undo(fault, &bare, record);
    drive_expect(fault, &bare, record, EFFECT_ABSENT);
}

/* --- parameters ------------------------------------------------------------------------------ */

static const struct {
    const char *params, *complaint;
} wrong[] = {
    {"{}", "settings"},
    {"{'settings': ''}", "1 to 16"},
    {"{'settings': 'work_mem'}", "NAME=VALUE"},
    {"{'settings': 'work mem = 1MB'}", "work mem"},
    {"{'settings': 'a;b=c'}", "NAME=VALUE"},
    {"{'settings': 'jit=off; JIT=on'}", "twice"},
    {"{'settings': 'port=1'}", "port"},
    {"{'settings': 'ssl_key_file=x'}", "ssl_key_file"},
    {"{'settings': 'Shared_Preload_Libraries=x'}", "code"},
    {"{'settings': 'archive_command=/bin/true'}", "code"},
    {"{'settings': 'search_path=a'}", "list"},
    {"{'settings': 'primary_conninfo=x'}", "manager"},
};

START_TEST(wrong_parameters_are_refused)
{
    for (size_t i = 0; i < countof(wrong); i++)
        drive_expect_invalid(fault, wrong[i].params, wrong[i].complaint);
    drive_expect_invalid(fault, "{'settings': 'pgrst.jwt_secret=a'}", "may be a secret");
}
END_TEST

/* What no line of a file can bring into force is refused before anything is changed. */
START_TEST(what_outranks_a_file_is_told)
{
    OWNED_JSON json_t *unknown = drive_params(fault, "{'settings': 'no_such_setting=1'}");
    struct error err = {0};

    drive_expect_unsupported(fault, &context, "{'settings': 'server_version=1'}", "cannot be set");
    drive_expect_unsupported(fault, &context, "{'settings': 'shared_buffers=1'}", "start");
    ck_assert_int_eq(fault_call_supported(fault, &context, unknown, &err), STATUS_INVALID);
    ck_assert_ptr_nonnull(strstr(err.message, "no_such_setting"));
    run("ALTER ROLE postgres SET work_mem = '2MB'");
    drive_expect_unsupported(fault, &context, "{'settings': 'work_mem=1MB'}", "user");
    stop_server();
    const char *argv[] = {test_postgres_program("pg_ctl"),
                          "start",
                          "-w",
                          "-s",
                          "-D",
                          server.data,
                          "-l",
                          "/dev/null",
                          "-o",
                          "-c jit=off",
                          NULL};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = 20000};
    ck_assert_int_eq(process_run(&spec, NULL, &err), STATUS_OK);
    drive_expect_unsupported(fault, &context, "{'settings': 'jit=on'}", "command line");
}
END_TEST

/* --- there and back -------------------------------------------------------------------------- */

START_TEST(settings_come_and_go)
{
    OWNED_BUFFER struct buffer before = BUFFER(AUTO_CONF_MAX), after = BUFFER(AUTO_CONF_MAX);

    run("ALTER SYSTEM RESET work_mem"); /* the file in its own form */
    file_text(&before);
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem = \\u002764kB\\u0027 ; jit=off;'}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "work_mem is 64kB, was 4MB; jit is off, was on"));
    ck_assert_int_eq(drive_number("in_force"), 2);
    expect_value("work_mem", "64kB");
    expect_value("jit", "off");
    undo(record);
    expect_value("work_mem", "4MB");
    expect_value("jit", "on");
    ck_assert_str_eq(file_text(&after), buffer_text(&before));
}
END_TEST

START_TEST(the_prior_value_comes_back)
{
    run("ALTER SYSTEM SET log_line_prefix = 'it''s \\ %p '");
    reload_until("log_line_prefix", "it's \\ %p ");
    OWNED_JSON json_t *record = inject("{'settings': 'log_line_prefix=fault'}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    undo(record);
    expect_value("log_line_prefix", "it's \\ %p ");
}
END_TEST

/* It had that value before: nobody feels the fault. */
START_TEST(what_changes_nothing_is_partial)
{
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=4096kB; jit=off'}");

    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ck_assert_int_eq(drive_number("in_file"), 2);
    ck_assert_int_eq(drive_number("in_force"), 1);
    undo(record);
}
END_TEST

START_TEST(what_somebody_else_set_since_is_theirs)
{
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB; jit=off'}");

    run("ALTER SYSTEM SET work_mem = '7MB'");
    undo(record);
    expect_value("work_mem", "7MB");
    expect_value("jit", "on");
}
END_TEST

/* Whoever undid it died between the file and the reload. */
START_TEST(half_an_undo_is_ended)
{
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB'}");

    run("ALTER SYSTEM RESET work_mem");
    expect_value("work_mem", "64kB");
    undo(record);
    expect_value("work_mem", "4MB");
}
END_TEST

/* Also the session that undoes it begins with the fault's setting. */
START_TEST(a_timeout_does_not_stop_its_own_undo)
{
    OWNED_JSON json_t *record = inject("{'settings': 'statement_timeout=100ms'}");
    OWNED_PG PGconn *client = throwaway_connect(&server);
    OWNED_PG_RESULT PGresult *result = PQexec(client, "SELECT pg_sleep(60)");

    ck_assert_str_eq(PQresultErrorField(result, PG_DIAG_SQLSTATE), "57014");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    undo(record);
    expect_value("statement_timeout", "0");
}
END_TEST

/* --- a server that is down ------------------------------------------------------------------- */

START_TEST(a_server_that_is_down_starts_without_it)
{
    OWNED_BUFFER struct buffer before = BUFFER(AUTO_CONF_MAX), after = BUFFER(AUTO_CONF_MAX);

    run("ALTER SYSTEM RESET work_mem"); /* the file in its own form */
    file_text(&before);
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB; jit=off'}");
    stop_server();
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(drive_number("over"), 1); /* what was seen before that counts */
    undo(record);
    ck_assert_str_eq(file_text(&after), buffer_text(&before));
    undo(record);
    throwaway_restart(&server);
    expect_value("work_mem", "4MB");
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_restart_keeps_it_until_its_undo)
{
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB'}");

    stop_server();
    throwaway_restart(&server);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    undo(record);
    expect_value("work_mem", "4MB");
}
END_TEST

/* --- a restart ------------------------------------------------------------------------------- */

static enum status restart_server(void *restarts, int64_t, struct error *)
{
    ++*(int *) restarts;
    if (pg_postmaster(server.data) != 0) {
        stop_server();
        throwaway_restart(&server);
    }
    return STATUS_OK;
}

START_TEST(a_setting_of_the_start_takes_a_restart)
{
    int restarts = 0;

    drive_expect_unsupported(fault, &context, "{'settings': 'max_connections=15', 'restart': true}",
                             "does not restart");
    context.restart = restart_server;
    context.restart_argument = &restarts;
    drive_expect_unsupported(fault, &context, "{'settings': 'max_connections=21', 'restart': true}",
                             "raised");
    OWNED_JSON json_t *record = inject("{'settings': 'max_connections=15', 'restart': true}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    expect_value("max_connections", "15");
    ck_assert_int_eq(restarts, 1);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_value("max_connections", "20");
    ck_assert_int_eq(restarts, 2);
    drive_undo(fault, &context, record); /* nothing waits for it any more */
    ck_assert_int_eq(restarts, 2);
}
END_TEST

/* Ours would bring it into force. */
START_TEST(what_waits_for_a_restart_is_left_waiting)
{
    int restarts = 0;

    context.restart = restart_server;
    context.restart_argument = &restarts;
    run("ALTER SYSTEM SET max_worker_processes = 9");
    run("ALTER SYSTEM SET work_mem = '5MB'");
    reload_until("work_mem", "5MB"); /* both are read at once */
    drive_expect_unsupported(fault, &context, "{'settings': 'max_connections=15', 'restart': true}",
                             "max_worker_processes");
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB'}");
    undo(record);
    ck_assert_int_eq(restarts, 0);
}
END_TEST

/* PostgreSQL still reports it as pending. */
START_TEST(a_reverted_change_waits_for_no_restart)
{
    int restarts = 0;

    context.restart = restart_server;
    context.restart_argument = &restarts;
    run("ALTER SYSTEM SET max_files_per_process = 900");
    run("ALTER SYSTEM SET work_mem = '5MB'");
    reload_until("work_mem", "5MB");
    run("ALTER SYSTEM RESET max_files_per_process");
    run("ALTER SYSTEM SET work_mem = '6MB'");
    reload_until("work_mem", "6MB");
    OWNED_JSON json_t *record = inject("{'settings': 'max_connections=15', 'restart': true}");
    drive_undo(fault, &context, record);
    ck_assert_int_eq(restarts, 2);
}
END_TEST

/* A copy from another node puts the files back that it found: undone before, it would return. */
START_TEST(the_end_of_a_copy_is_waited_for)
{
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB'}");
    struct error err = {0};
    int lock = -1;

    stop_server();
    ck_assert_int_eq(auto_conf_lock(server.data, context.deadline_ns, &lock, &err), STATUS_OK);
    context.deadline_ns = deadline_in_ms(100);
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_CONFLICT);
    close(lock);
    context.deadline_ns = deadline_in_ms(10000);
    undo(record);
}
END_TEST

/* A folder that is not mounted, or erased: nobody knows what it will hold. */
START_TEST(without_its_data_nothing_is_called_undone)
{
    OWNED_JSON json_t *record = inject("{'settings': 'work_mem=64kB'}");
    struct error err = {0};
    char moved[128];

    stop_server();
    snprintf(moved, sizeof moved, "%s.moved", server.data);
    ck_assert_int_eq(rename(server.data, moved), 0);
    context.deadline_ns = deadline_in_ms(100);
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_NOT_FOUND);
    ck_assert_int_eq(rename(moved, server.data), 0);
    context.deadline_ns = deadline_in_ms(10000);
    undo(record);
}
END_TEST

/* A file that is wrong elsewhere is not loaded at all. */
START_TEST(a_file_that_cannot_be_loaded_is_named)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'settings': 'work_mem=64kB'}");
    struct error err = {0};
    char path[128];

    snprintf(path, sizeof path, "%s/postgresql.conf", server.data);
    OWNED_FILE FILE *file = fopen(path, "ae");
    ck_assert_ptr_nonnull(file);
    fputs("this is no setting\n", file);
    fflush(file);
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_FAILED);
    ck_assert_msg(strstr(err.message, "postgresql.conf line") != NULL, "%s", err.message);
}
END_TEST

static TCase *add_case(Suite *suite, const char *name)
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 60);
    suite_add_tcase(suite, cases);
    return cases;
}

/* They leave the server as it was, and have one together. */
static void add_sharing(TCase *cases)
{
    tcase_add_unchecked_fixture(cases, start, stop);
    tcase_add_checked_fixture(cases, begin, drive_done);
    tcase_add_test(cases, settings_come_and_go);
    tcase_add_test(cases, what_changes_nothing_is_partial);
    tcase_add_test(cases, half_an_undo_is_ended);
    tcase_add_test(cases, a_timeout_does_not_stop_its_own_undo);
    tcase_add_test(cases, the_prior_value_comes_back);
    tcase_add_test(cases, what_somebody_else_set_since_is_theirs);
}

static void add_alone(TCase *cases)
{
    tcase_add_checked_fixture(cases, start, stop);
    tcase_add_checked_fixture(cases, begin, drive_done);
    tcase_add_test(cases, what_outranks_a_file_is_told);
    tcase_add_test(cases, a_server_that_is_down_starts_without_it);
    tcase_add_test(cases, a_restart_keeps_it_until_its_undo);
    tcase_add_test(cases, a_setting_of_the_start_takes_a_restart);
    tcase_add_test(cases, what_waits_for_a_restart_is_left_waiting);
    tcase_add_test(cases, a_reverted_change_waits_for_no_restart);
    tcase_add_test(cases, the_end_of_a_copy_is_waited_for);
    tcase_add_test(cases, without_its_data_nothing_is_called_undone);
    tcase_add_test(cases, a_file_that_cannot_be_loaded_is_named);
}

int main(void)
{
    const char *why = throwaway_isolate();
    Suite *suite = suite_create("fault postgres.settings");

    tcase_add_test(add_case(suite, "parameters"), wrong_parameters_are_refused);
    if (why == NULL) {
        add_sharing(add_case(suite, "on one server"));
        add_alone(add_case(suite, "each on its own"));
    } else
        printf("not run: %s\n", why);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
