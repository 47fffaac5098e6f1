/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The small client of storms against a real server: TLS, every way to log in, queries, ends. */
#include "lib/pgwire/wire.h"

#include <arpa/inet.h>
#include <check.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/pgwire/scram.h"
#include "tests/support/postgres/postgres_fixture.h"

enum { WAIT_MS = 20000 };

static struct postgres_fixture *fixture;

/* Users of every way, and of none. */
static void set_rules(void)
{
    static const char rules[] = "hostssl all ordeal_md5 127.0.0.0/8 md5\n"
                                "hostssl all ordeal_clear 127.0.0.0/8 password\n"
                                "hostnossl all ordeal_load 127.0.0.0/8 scram-sha-256\n"
                                "hostnossl all ordeal_trust 127.0.0.0/8 trust\n"
                                "hostssl all all 127.0.0.0/8 scram-sha-256\n";
    const char *path = arena_printf(fixture->arena, "%s/pg_hba.conf", fixture->servers[0].data);

    OWNED_FD int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
    ck_assert_int_eq(write(fd, rules, strlen(rules)), (ssize_t) strlen(rules));
    postgres_fixture_query(fixture, 0, "CREATE ROLE ordeal_trust LOGIN");
    postgres_fixture_query(fixture, 0, "CREATE ROLE ordeal_clear LOGIN PASSWORD 'clear-secret'");
    postgres_fixture_query(fixture, 0,
                           "CREATE FUNCTION pg_temp.f() RETURNS void LANGUAGE plpgsql AS $$BEGIN "
                           "SET password_encryption = md5; "
                           "CREATE ROLE ordeal_md5 LOGIN PASSWORD 'md5-secret'; END$$; "
                           "SELECT pg_temp.f()");
    postgres_fixture_query(fixture, 0, "SELECT pg_reload_conf()");
    postgres_fixture_wait(fixture, 0, "SELECT count(*) FROM pg_hba_file_rules", "5");
}

static void up(void)
{
    signal(SIGPIPE, SIG_IGN);
    fixture = postgres_fixture_new(1);
    set_rules();
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static struct wire_client *client_of(const char *user, const char *password,
                                     enum wire_encryption encryption)
{
    struct wire_login login = {.user = user,
                               .password = password,
                               .database = "ordeal",
                               .application = "wire",
                               .encryption = encryption,
                               .ssl_root = encryption == WIRE_PLAIN ? NULL : fixture->ssl_root};
    struct wire_client *client = NULL;
    struct error err = {0};

    ck_assert_msg(wire_client_new(&login, &client, &err) == STATUS_OK, "%s", err.message);
    return client;
}

static struct wire *open_to(struct wire_client *client, int port)
{
    struct sockaddr_storage server = {0}, source = {0};
    struct sockaddr_in *to = (struct sockaddr_in *) &server, *from = (struct sockaddr_in *) &source;

    *to = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t) port)};
    inet_pton(AF_INET, fixture->servers[0].address, &to->sin_addr);
    *from = (struct sockaddr_in){.sin_family = AF_INET};
    inet_pton(AF_INET, "127.0.0.77", &from->sin_addr);
    return wire_open(client, &server, &source);
}

/* As long as it is at work. */
static enum wire_state settle(struct wire *wire)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    enum wire_state state;

    while ((state = wire_advance(wire)) == WIRE_OPENING || state == WIRE_BUSY) {
        struct pollfd ready = {.fd = wire_fd(wire), .events = POLLIN};
        ck_assert_msg(!deadline_passed(deadline_ns), "nothing comes");
        poll(&ready, 1, 1);
    }
    return state;
}

static void must_be_ready(struct wire *wire)
{
    const struct wire_failure *failure = wire_failure(wire);

    ck_assert_msg(settle(wire) == WIRE_READY, "%s: %s %s", wire_phase_name(failure->phase),
                  failure->sqlstate, failure->text);
}

static const char *ask(struct wire *wire, const char *sql)
{
    wire_query(wire, sql);
    must_be_ready(wire);
    return wire_answer(wire)->first;
}

/* The server has closed its end: nothing else comes. */
static void part(struct wire *wire)
{
    OWNED_FD int fd = wire_part(wire);
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    char rest[256];
    ssize_t count;

    do
        ck_assert_int_eq(poll(&ready, 1, WAIT_MS), 1);
    while ((count = read(fd, rest, sizeof rest)) > 0);
    ck_assert_int_eq(count, 0);
}

START_TEST(every_way_to_log_in)
{
    static const struct {
        const char *user, *password;
        enum wire_encryption encryption;
    } ways[] = {{"ordeal_load", "ordeal_load-secret", WIRE_TLS},
                {"ordeal_load", "ordeal_load-secret", WIRE_PLAIN},
                {"ordeal_trust", NULL, WIRE_PLAIN},
                {"ordeal_md5", "md5-secret", WIRE_TLS},
                {"ordeal_clear", "clear-secret", WIRE_TLS}};

    for (size_t i = 0; i < countof(ways); i++) {
        struct wire_client *client = client_of(ways[i].user, ways[i].password, ways[i].encryption);
        for (int time = 0; time < 3; time++) {
            struct wire *wire = open_to(client, fixture->port);
            must_be_ready(wire);
            ck_assert_str_eq(ask(wire, "SELECT current_user"), ways[i].user);
            ck_assert_str_eq(ask(wire, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"),
                             ways[i].encryption == WIRE_TLS ? "t" : "f");
            ck_assert_str_eq(ask(wire, "SELECT host(inet_client_addr())"), "127.0.0.77");
            ck_assert_int_eq(atoi(ask(wire, "SELECT pg_backend_pid()")), wire_backend(wire));
            ck_assert(!wire_on_standby(wire));
            part(wire);
        }
        wire_client_free(client);
    }
}
END_TEST

/* The password itself never comes to the server. */
START_TEST(a_secret_made_here_is_the_servers)
{
    char secret[SCRAM_SECRET_SIZE];
    struct wire_client *client = client_of("ordeal_secret", "made-here", WIRE_TLS);

    ck_assert_int_eq(scram_secret("made-here", SCRAM_ITERATIONS, secret, NULL), STATUS_OK);
    ck_assert(scram_secret_matches(secret, "made-here"));
    ck_assert(!scram_secret_matches(secret, "other") && !scram_secret_matches("md5", "made-here"));
    postgres_fixture_query(
        fixture, 0,
        arena_printf(fixture->arena, "CREATE ROLE ordeal_secret LOGIN PASSWORD '%s'", secret));
    struct wire *wire = open_to(client, fixture->port);
    must_be_ready(wire);
    part(wire);
    wire_client_free(client);
}
END_TEST

START_TEST(an_error_leaves_the_session)
{
    struct wire_client *client = client_of("ordeal_load", "ordeal_load-secret", WIRE_TLS);
    struct wire *wire = open_to(client, fixture->port);

    must_be_ready(wire);
    ask(wire, "SELECT 1 / 0");
    ck_assert_str_eq(wire_answer(wire)->sqlstate, "22012");
    ck_assert_str_eq(ask(wire, "SELECT repeat('x', 300000) FROM generate_series(1, 0)"), "");
    ck_assert_str_eq(ask(wire, "SELECT g FROM generate_series(7, 9000) g"), "7");
    ck_assert_int_eq(wire_answer(wire)->rows, 8994);
    postgres_fixture_query(fixture, 0,
                           "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                           " WHERE application_name = 'wire'");
    while (wire_advance(wire) == WIRE_READY)
        poll(&(struct pollfd){.fd = wire_fd(wire), .events = POLLIN}, 1, WAIT_MS);
    ck_assert_str_eq(wire_failure(wire)->sqlstate, "57P01");
    ck_assert_int_eq(wire_failure(wire)->phase, WIRE_SESSION);
    wire_free(wire);
    wire_client_free(client);
}
END_TEST

/* Fails in that phase, with that code, and never says the password. */
static void expect_failure(struct wire_client *client, int port, enum wire_phase phase,
                           const char *sqlstate)
{
    struct wire *wire = open_to(client, port);
    const struct wire_failure *failure = wire_failure(wire);

    ck_assert_int_eq(settle(wire), WIRE_FAILED);
    ck_assert_msg(failure->phase == phase && strcmp(failure->sqlstate, sqlstate) == 0, "%s %s: %s",
                  wire_phase_name(failure->phase), failure->sqlstate, failure->text);
    ck_assert_ptr_null(strstr(failure->text, "secret"));
    wire_free(wire);
    wire_client_free(client);
}

START_TEST(failures_say_where_and_why)
{
    int port = fixture->port;

    expect_failure(client_of("ordeal_load", "x-secret", WIRE_TLS), port, WIRE_AUTHENTICATE,
                   "28P01");
    expect_failure(client_of("ordeal_load", NULL, WIRE_TLS), port, WIRE_AUTHENTICATE, "");
    expect_failure(client_of("nobody", "x-secret", WIRE_PLAIN), port, WIRE_AUTHENTICATE, "28000");
    expect_failure(client_of("ordeal_load", "x-secret", WIRE_TLS), 1, WIRE_CONNECT, "");
    if (fixture->version < 17) /* it knows no TLS before its first message */
        expect_failure(client_of("ordeal_load", "x-secret", WIRE_TLS_DIRECT), port, WIRE_ENCRYPT,
                       "");
    postgres_fixture_query(fixture, 0, "ALTER ROLE ordeal_load CONNECTION LIMIT 0");
    expect_failure(client_of("ordeal_load", "ordeal_load-secret", WIRE_TLS), port, WIRE_START,
                   "53300");
    postgres_fixture_query(fixture, 0, "ALTER ROLE ordeal_load CONNECTION LIMIT -1");
}
END_TEST

START_TEST(a_foreign_certificate_is_refused)
{
    const char *path = arena_printf(fixture->arena, "%s/foreign.crt", fixture->folder);
    const char *key = arena_printf(fixture->arena, "%s/foreign.key", fixture->folder);
    const char *argv[] = {
        "openssl", "req",     "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
        "-nodes",  "-keyout", key,     "-out",    path, "-subj",    "/CN=foreign",
        "-days",   "1",       NULL};
    struct error err = {0};
    struct wire_client *client = NULL;
    struct wire_login login = {.user = "ordeal_load",
                               .password = "ordeal_load-secret",
                               .database = "ordeal",
                               .encryption = WIRE_TLS,
                               .ssl_root = path};

    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = WAIT_MS}, NULL, &err),
        STATUS_OK);
    ck_assert_int_eq(wire_client_new(&login, &client, &err), STATUS_OK);
    expect_failure(client, fixture->port, WIRE_ENCRYPT, "");
    login.ssl_root = NULL; /* nobody asks: as sslmode=require */
    ck_assert_int_eq(wire_client_new(&login, &client, &err), STATUS_OK);
    struct wire *wire = open_to(client, fixture->port);
    must_be_ready(wire);
    wire_free(wire);
    wire_client_free(client);
    login.ssl_root = key;
    ck_assert_int_eq(wire_client_new(&login, &client, &err), STATUS_INVALID);
}
END_TEST

static const struct {
    const char *user, *password;
    enum wire_encryption encryption;
    struct wire_rules rules;
    const char *failure;
} ruled[] = {
    {"ordeal_load", "ordeal_load-secret", WIRE_PLAIN, {.require_auth = "md5,scram-sha-256"}, ""},
    {"ordeal_load", "", WIRE_TLS, {.require_auth = "md5"}, "require_auth"},
    {"ordeal_md5", "md5-secret", WIRE_TLS, {.require_auth = "!password,!none"}, ""},
    {"ordeal_md5", "", WIRE_TLS, {.require_auth = "!password,!md5"}, "require_auth"},
    {"ordeal_clear", "", WIRE_TLS, {.require_auth = "scram-sha-256"}, "require_auth"},
    {"ordeal_trust", NULL, WIRE_PLAIN, {.require_auth = "!password"}, ""},
    {"ordeal_trust", NULL, WIRE_PLAIN, {.require_auth = "password"}, "require_auth"},
    {"ordeal_trust", NULL, WIRE_PLAIN, {.needs_binding = true}, "channel_binding"},
    {"ordeal_load", "", WIRE_PLAIN, {.needs_binding = true}, "channel_binding"},
    {"ordeal_load", "ordeal_load-secret", WIRE_TLS, {.never_binds = true}, ""},
    {"ordeal_md5", "md5-secret", WIRE_TLS, {.needs_certificate = true}, "sslcertmode"},
};

START_TEST(a_login_meets_its_rules)
{
    struct wire_login login = {.user = ruled[_i].user,
                               .password = ruled[_i].password,
                               .database = "ordeal",
                               .encryption = ruled[_i].encryption,
                               .ssl_root = fixture->ssl_root,
                               .rules = ruled[_i].rules};
    struct wire_client *client = NULL;

    ck_assert_int_eq(wire_client_new(&login, &client, NULL), STATUS_OK);
    struct wire *wire = open_to(client, fixture->port);
    ck_assert_int_eq(settle(wire), ruled[_i].failure[0] == '\0' ? WIRE_READY : WIRE_FAILED);
    ck_assert_ptr_nonnull(strstr(wire_failure(wire)->text, ruled[_i].failure));
    wire_free(wire);
    wire_client_free(client);
}
END_TEST

int main(void)
{
    const char *why = NULL;
    Suite *suite = suite_create("wire");
    TCase *cases = tcase_create("server");

    postgres_fixture_reap();
    tcase_set_timeout(cases, 60);
    tcase_add_unchecked_fixture(cases, up, down);
    if (postgres_fixture_possible(&why)) {
        tcase_add_test(cases, every_way_to_log_in);
        tcase_add_loop_test(cases, a_login_meets_its_rules, 0, countof(ruled));
        tcase_add_test(cases, a_secret_made_here_is_the_servers);
        tcase_add_test(cases, an_error_leaves_the_session);
        tcase_add_test(cases, failures_say_where_and_why);
        tcase_add_test(cases, a_foreign_certificate_is_refused);
    } else
        printf("not run: %s\n", why);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
