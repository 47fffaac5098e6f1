/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 20 s */
/* Faults through a connection string, as the user nobody and a role that may create a schema. */
#include <check.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "agents/sampler/views.h"
#include "faults/connections/storm.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_fixture.h"

enum { NOBODY = 65534, CONNECTIONS = 7, WAIT_MS = 15000 };

#define TEXT(...) arena_printf(fixture->arena, __VA_ARGS__)
#define APP "user=app password=app-secret"

static struct postgres_fixture *fixture;

static void write_file(const char *path, const char *text)
{
    OWNED_FILE FILE *file = fopen(path, "we");

    ck_assert(file != NULL && fputs(text, file) >= 0 && chmod(path, 0600) == 0);
}

static const char *sql(const char *text)
{
    return postgres_fixture_query(fixture, 0, text);
}

/* The server's self-signed certificate for "ordeal-test" also serves as a client's. */
static void up(void)
{
    signal(SIGPIPE, SIG_IGN);
    fixture = postgres_fixture_new(1);
    write_file(TEXT("%s/pg_hba.conf", fixture->servers[0].data),
               "local all all scram-sha-256\n"
               "hostssl all token 127.0.0.0/8 password\n"
               "hostssl all ordeal-test 127.0.0.0/8 cert\n"
               "host all all 127.0.0.0/8 scram-sha-256\n");
    sql("CREATE ROLE app LOGIN PASSWORD 'app-secret'; GRANT CREATE ON DATABASE ordeal TO app;"
        "CREATE ROLE token LOGIN PASSWORD 'first'; CREATE ROLE \"ordeal-test\" LOGIN;"
        "REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_current_wal_insert_lsn,"
        " pg_control_checkpoint, pg_stat_get_wal_senders FROM public");
    sql(TEXT("ALTER SYSTEM SET ssl_ca_file = '%s'", fixture->ssl_root));
    sql("ALTER SYSTEM SET listen_addresses = '127.0.0.11,127.0.0.12'");
    postgres_fixture_stop(fixture, 0, "fast");
    postgres_fixture_start(fixture, 0);
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static const struct pg_url *inherit(const char *more)
{
    ck_assert_int_eq(chdir(fixture->folder), 0);
    setenv("HOME", fixture->folder, 1);
    setenv(PG_URL_VARIABLE, TEXT("host=127.0.0.11 port=%d dbname=ordeal %s", fixture->port, more),
           1);
    setenv(PG_URL_RUN_VARIABLE, "r1", 1);
    return pg_url_inherited();
}

/* --- parameters ------------------------------------------------------------------------------ */

struct use {
    const char *fault, *params, *unknown;
};

static const struct use refused[] = {
    {"postgres.connect-storm", .params = "{'query': 'DELETE FROM orders'}"},
    {"postgres.connect-storm", .params = "{'kind': 'half-done'}"},
    {"postgres.connect-storm", .params = "{'tls': 'off'}"},
    {"postgres.connections", .params = "{'reach': 'crash'}"},
    {"postgres.connections", .params = "{'port': 6432}"},
    {"postgres.multixact", .params = "{'oldest': 'prepared'}"},
    {"postgres.long-transaction", .params = "{'holder': 'prepared'}"},
    {"postgres.locks", .params = "{'table': 'public.orders'}"},
    {"postgres.update", .params = "{'size': 1073741824}"},
    {"postgres.vacuum", .params = "{'case': 7}"},
};

START_TEST(harmful_parameters_are_refused)
{
    const struct fault *fault = fault_find(refused[_i].fault);
    OWNED_JSON json_t *values = drive_params(fault, refused[_i].params);

    ck_assert_int_eq(fault_fit_url(fault, values, 1000, NULL), STATUS_UNSUPPORTED);
}
END_TEST

START_TEST(parameters_change_only_if_they_must_and_stay_valid)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        if ((*fault)->fit_url == NULL)
            continue;
        OWNED_JSON json_t *values = drive_params(*fault, "{}");
        OWNED_JSON json_t *before = json_deep_copy(values);
        ck_assert_int_eq(fault_fit_url(*fault, values, 1000, NULL), STATUS_OK);
        ck_assert(json_equal(values, before));
        ck_assert_int_eq(fault_fit_url(*fault, values, 2, NULL), STATUS_UNSUPPORTED);
        ck_assert_int_eq(fault_fit_url(*fault, values, 5, NULL), STATUS_OK);
        ck_assert_int_eq(fault_validate(*fault, values, NULL), STATUS_OK);
    }
}
END_TEST

/* --- faults ---------------------------------------------------------------------------------- */

static const struct use uses[] = {
    {"postgres.connect-storm", "{'rate': 100}", "admin_logins"},
    {"postgres.connect-storm", "{'kind': 'in-transaction'}", "server_sessions"},
    {"postgres.connections", "{'hold': 1}", ""},
    {"postgres.multixact", "{'reach': 'multixacts', 'oldest': 'session'}", "replay_lag_bytes"},
    {"postgres.subtransactions", "{'pause': 50}", "standby_lookups_per_second"},
    {"postgres.locks", "{}", "others_most"},
    {"postgres.long-transaction", "{}", ""},
    {"postgres.update", "{'size': 50331648, 'rows-a-page': 1}", ""},
    {"postgres.vacuum", "{'rows': 1000}", "wal_bytes_each"},
};

static struct fault_context context_of_nobody(void)
{
    static const struct fault_peer node = {.name = "endpoint", .address = ""};
    static struct fault_database database = {
        .host_count = 1, .hosts = &node, .workload = {.user = "app", .database = "ordeal"}};

    database.version = fixture->version;
    inherit(APP);
    ck_assert(setgid(NOBODY) == 0 && setuid(NOBODY) == 0 && prctl(PR_SET_DUMPABLE, 1) == 0);
    return (struct fault_context){.node = node.name,
                                  .uid = TEXT("url-%d", getpid()),
                                  .deadline_ns = deadline_in_ms(40000),
                                  .database = &database};
}

static long number(PGconn *connection, const char *query)
{
    char text[24] = "";

    ck_assert_int_eq(
        pg_query_text(connection, query, deadline_in_ms(WAIT_MS), text, sizeof text, NULL),
        STATUS_OK);
    return strtol(text, NULL, 10);
}

START_TEST(a_fault_takes_effect_within_its_connections)
{
    OWNED_PG PGconn *admin = postgres_fixture_connect(fixture, 0);
    struct fault_context context = context_of_nobody();
    const struct fault *fault = fault_find(uses[_i].fault);
    OWNED_JSON json_t *values = drive_params(fault, uses[_i].params);

    ck_assert_int_eq(fault_fit_url(fault, values, CONNECTIONS, NULL), STATUS_OK);
    OWNED_MEMORY char *params = json_dumps(values, 0);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    OWNED_MEMORY char *stored = json_dumps(record, 0);
    ck_assert_ptr_null(strstr(stored, "secret"));
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert(!drive_knows(uses[_i].unknown) && drive_number("failed") == 0);
    ck_assert_int_lt(number(admin, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'"),
                     CONNECTIONS);
    ck_assert_int_eq(
        number(admin,
               "SELECT count(*) FROM pg_description WHERE description = 'ordeal run r1 stress'"),
        drive_knows("spoiled"));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(number(admin, "SELECT count(*) FROM pg_namespace WHERE nspname ~ 'ordeal'"),
                     0);
}
END_TEST

START_TEST(a_fault_ends_with_its_agent)
{
    OWNED_PG PGconn *admin = postgres_fixture_connect(fixture, 0);
    struct fault_context context = context_of_nobody();
    const struct fault *fault = fault_find("postgres.connect-storm");
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    int status = 0;

    if (fork() == 0) { /* the agent */
        if (fork() != 0)
            _exit(wait(&status) < 0 || status != 0);
        json_t *record = drive_prepare(fault, &context, "{'kind': 'hold', 'clients': 1}");
        drive_inject(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
        _exit(0);
    }
    ck_assert(wait(&status) > 0 && status == 0);
    while (number(admin, "SELECT count(*) FROM pg_stat_activity WHERE usename = 'app'") > 0)
        ck_assert(wait_more(deadline_ns, 10));
}
END_TEST

/* --- clients --------------------------------------------------------------------------------- */

static struct storm_plan plan = {
    .clients = 1, .timeout_ms = WAIT_MS, .retry_ms = 50, .host_count = 1, .routed = true};

/* Its query fails unless the condition holds. */
static struct storm *storm_of(const char *more, const char *condition)
{
    const struct pg_url *url = inherit(more);
    struct storm *storm = NULL;
    struct error err = {0};

    plan.sql =
        TEXT("SELECT 1 / count(*) FROM pg_stat_ssl WHERE pid = pg_backend_pid() AND %s", condition);
    plan.login = (struct wire_login){
        .user = url->user, .database = url->database, .options = " -c jit=off", .url = url};
    ck_assert_msg(storm_new(&plan, &storm, &err) == STATUS_OK, "%s", err.message);
    return storm;
}

static void await_count(struct storm *storm, const int64_t *count, int64_t more)
{
    int64_t wanted = *count + more, deadline_ns = deadline_in_ms(WAIT_MS);

    while (*count < wanted && !deadline_passed(deadline_ns))
        storm_turn(storm, deadline_in_ms(10));
    ck_assert_msg(*count >= wanted, "%s", storm_counts(storm)->errors[0].text);
}

/* The first login may have begun earlier. */
static void expect_logins(struct storm *storm)
{
    await_count(storm, &storm_counts(storm)->done, 2);
    storm_free(storm);
}

static const char *const logins[][2] = {
    {APP " sslmode=disable", "NOT ssl"},
    {APP " channel_binding=require ssl_max_protocol_version=TLSv1.2", "version = 'TLSv1.2'"},
    {APP " host=ordeal-test hostaddr=127.0.0.11 sslmode=verify-full sslrootcert=ca.crt", "ssl"},
    {APP " host=/nonexistent,127.0.0.11", "ssl"},
    {APP " options='-c work_mem=77MB'", "current_setting('work_mem') = '77MB'"},
    {"user=app passfile=pgpass", "ssl"},
    {"user=ordeal-test sslcert=n1/tls.crt sslkey=n1/tls.key", "client_dn IS NOT NULL"},
};

START_TEST(clients_log_in_as_libpq_does)
{
    write_file(TEXT("%s/pgpass", fixture->folder), "*:*:*:app:app-secret\n");
    expect_logins(storm_of(logins[_i][0], logins[_i][1]));
}
END_TEST

START_TEST(clients_use_a_unix_socket)
{
    expect_logins(
        storm_of(TEXT(APP " host=%s", fixture->servers[0].home), "inet_server_addr() IS NULL"));
}
END_TEST

START_TEST(clients_take_a_renewed_token)
{
    const char *file = TEXT("%s/token", fixture->folder), *token = TEXT("%0900d", 7);

    write_file(file, "first");
    setenv(PG_URL_PASSWORD_VARIABLE, file, 1);
    struct storm *storm = storm_of("user=token", "ssl");
    sql(TEXT("ALTER ROLE token PASSWORD '%s'", token));
    write_file(file, token);
    expect_logins(storm);
}
END_TEST

/* The old address still answers. */
START_TEST(clients_follow_a_name)
{
    const char *hosts = TEXT("%s/hosts", fixture->folder);

    write_file(hosts, "127.0.0.11 ordeal-test\n");
    ck_assert(unshare(CLONE_NEWNS) == 0 &&
              mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
              mount(hosts, "/etc/hosts", NULL, MS_BIND, NULL) == 0);
    struct storm *storm = storm_of(APP " host=ordeal-test", "inet_server_addr() = '127.0.0.12'");
    write_file(hosts, "127.0.0.12 ordeal-test\n");
    expect_logins(storm);
}
END_TEST

START_TEST(a_client_that_timed_out_waits_for_its_backend)
{
    OWNED_PG PGconn *admin = postgres_fixture_connect(fixture, 0);

    number(admin, "SELECT pg_advisory_lock(1)");
    plan.rate = 100;
    struct storm *storm = storm_of(APP, "pg_advisory_lock(1)::text = ''");
    while (number(admin, "SELECT count(*) FROM pg_locks WHERE NOT granted") == 0)
        storm_turn(storm, deadline_in_ms(10));
    plan.timeout_ms = 1;
    await_count(storm, &storm_counts(storm)->failed, 1);
    storm_turn(storm, deadline_in_ms(300));
    ck_assert_int_eq(storm_counts(storm)->started, 1);
    plan.timeout_ms = WAIT_MS;
    number(admin, "SELECT pg_advisory_unlock(1)");
    expect_logins(storm);
}
END_TEST

/* It replaces the server's certificate, and so runs last. */
START_TEST(clients_accept_only_certificates_that_libpq_accepts)
{
    struct storm *storm = storm_of(APP " sslmode=verify-ca sslrootcert=ca.crt", "ssl");
    const char *argv[] = {"openssl", "req",        "-x509", "-key",      "n1/tls.key",
                          "-out",    "n1/tls.crt", "-subj", "/CN=other", NULL};
    struct process_spec spec = {.argv = argv, .directory = fixture->folder, .timeout_ms = WAIT_MS};

    ck_assert_int_eq(process_run(&spec, NULL, NULL), STATUS_OK);
    postgres_fixture_stop(fixture, 0, "fast");
    postgres_fixture_start(fixture, 0);
    await_count(storm, &storm_counts(storm)->failed, 25); /* beyond the next login by libpq */
    ck_assert_int_eq(storm_counts(storm)->done, 0);
    ck_assert_ptr_nonnull(strstr(storm_counts(storm)->errors[0].text, "certificate"));
    ck_assert(unlink("ca.crt") == 0 && symlink("n1/tls.crt", "ca.crt") == 0);
    expect_logins(storm);
}
END_TEST

START_TEST(the_sampler_leaves_out_a_view_that_is_refused)
{
    OWNED_BUFFER struct buffer query = BUFFER(16384);
    OWNED_PG PGconn *connection = NULL;
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    char text[16384];

    ck_assert_int_eq(pg_url_connect(inherit(APP), "test", deadline_ns, &connection, NULL),
                     STATUS_OK);
    ck_assert_int_eq(views_url_query(connection, deadline_ns, &query, NULL), STATUS_OK);
    ck_assert_int_eq(
        pg_query_text(connection, buffer_text(&query), deadline_ns, text, sizeof text, NULL),
        STATUS_OK);
    ck_assert(strstr(text, "\"slru\": {") != NULL && strstr(text, "\"standbys\": null") != NULL);
}
END_TEST

int main(void)
{
    const char *why = NULL;

    postgres_fixture_reap();
    Suite *suite = suite_create("faults by a connection string");
    TCase *pure = tcase_create("parameters");
    tcase_add_loop_test(pure, harmful_parameters_are_refused, 0, (int) countof(refused));
    tcase_add_test(pure, parameters_change_only_if_they_must_and_stay_valid);
    suite_add_tcase(suite, pure);
    if (postgres_fixture_possible(&why)) {
        TCase *cases = tcase_create("server");
        tcase_set_timeout(cases, 60);
        tcase_add_unchecked_fixture(cases, up, down);
        tcase_add_loop_test(cases, a_fault_takes_effect_within_its_connections, 0,
                            (int) countof(uses));
        tcase_add_test(cases, a_fault_ends_with_its_agent);
        tcase_add_loop_test(cases, clients_log_in_as_libpq_does, 0, (int) countof(logins));
        tcase_add_test(cases, clients_use_a_unix_socket);
        tcase_add_test(cases, clients_take_a_renewed_token);
        tcase_add_test(cases, clients_follow_a_name);
        tcase_add_test(cases, a_client_that_timed_out_waits_for_its_backend);
        tcase_add_test(cases, the_sampler_leaves_out_a_view_that_is_refused);
        tcase_add_test(cases, clients_accept_only_certificates_that_libpq_accepts);
        suite_add_tcase(suite, cases);
    } else
        printf("not run: %s\n", why);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
