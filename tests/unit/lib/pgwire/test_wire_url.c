/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The security options of a connection string, in the client of storms, against a self-signed
 * server. LD_PRELOAD gives it another libpq.
 */
#include <check.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "lib/base/owned.h"
#include "lib/pgwire/wire.h"
#include "tests/support/postgres/postgres_fixture.h"

#define TEXT(...) arena_printf(fixture->arena, __VA_ARGS__)
#define CERTIFICATE "sslcertmode=require sslcert=n1/tls.crt sslkey=n1/tls.key"

static struct postgres_fixture *fixture;
static struct wire_client *client;
static struct error err;

static void configure(const char *method, const char *client_ca)
{
    OWNED_FILE FILE *file = fopen(TEXT("%s/pg_hba.conf", fixture->servers[0].data), "we");
    const char *loaded = postgres_fixture_query(fixture, 0, "SELECT pg_conf_load_time()");

    ck_assert_ptr_nonnull(file);
    fprintf(file, "local all all trust\nhost all all 127.0.0.0/8 %s\n", method);
    fflush(file);
    postgres_fixture_query(fixture, 0, TEXT("ALTER SYSTEM SET ssl_ca_file = '%s'", client_ca));
    postgres_fixture_query(fixture, 0, "SELECT pg_reload_conf()");
    postgres_fixture_wait(fixture, 0, TEXT("SELECT pg_conf_load_time() > '%s'", loaded), "t");
}

static void up(void)
{
    fixture = postgres_fixture_new(1);
    configure("scram-sha-256", fixture->ssl_root);
}

static void down(void)
{
    postgres_fixture_free(fixture);
}

static enum status log_in(const char *more)
{
    static struct pg_url url;

    ck_assert_int_eq(chdir(fixture->folder), 0);
    TRY(pg_url_parse(fixture->arena,
                     TEXT("host=ordeal-test hostaddr=%s port=%d dbname=ordeal user=ordeal_load "
                          "password=ordeal_load-secret %s",
                          fixture->servers[0].address, fixture->port, more),
                     &url, &err));
    struct wire_login login = {.user = url.user, .database = url.database, .url = &url};
    TRY(wire_client_new(&login, &client, &err));
    return wire_client_try(client, &err);
}

/* `failure` is part of the message; NULL: it succeeds. */
static void expect(enum status status, const char *failure)
{
    ck_assert_msg((status == STATUS_OK) == (failure == NULL), "status %d: %s", status, err.message);
    ck_assert_msg(failure == NULL || strstr(err.message, failure) != NULL, "%s", err.message);
}

static const struct {
    const char *options, *variable, *failure;
} logins[] = {
    {"sslrootcert=system", .failure = "certificate verify failed"},
    {"", "PGSSLROOTCERT=system", "certificate verify failed"},
    {"sslrootcert=system", "SSL_CERT_FILE=ca.crt", NULL},
    {"sslrootcert=system sslmode=verify-full", "SSL_CERT_FILE=ca.crt", NULL},
    {"sslrootcert=system host=other", "SSL_CERT_FILE=ca.crt", "does not match host name"},
    {"", "PGREQUIREAUTH=md5", "require"},
    {"sslkeylogfile=/dev/null", .failure = "sslkeylogfile"},
};

START_TEST(an_option_is_honored_or_refused)
{
    if (logins[_i].variable != NULL)
        putenv(TEXT("%s", logins[_i].variable));
    expect(log_in(logins[_i].options), logins[_i].failure);
}
END_TEST

static const struct {
    const char *options, *name, *new_method;
    int since; /* version of libpq */
} changes[] = {
    {"channel_binding=require", "channel_binding", "password", 13},
    {"channel_binding=require", "channel_binding", "trust", 13},
    {"require_auth=scram-sha-256", "require_auth", "password", 16},
    {"require_auth=!none sslmode=disable", "require_auth", "trust", 16},
    {CERTIFICATE, "sslcertmode", "scram-sha-256", 16},
    {CERTIFICATE " ssl_max_protocol_version=TLSv1.2", "sslcertmode", "scram-sha-256", 16},
};

START_TEST(an_option_still_holds_after_the_server_has_changed)
{
    if (PQlibVersion() / 10000 < changes[_i].since) {
        expect(log_in(changes[_i].options), changes[_i].name);
        return;
    }
    configure("scram-sha-256", fixture->ssl_root);
    expect(log_in(changes[_i].options), NULL);
    configure(changes[_i].new_method, "");
    expect(wire_client_try(client, &err), changes[_i].name);
}
END_TEST

START_TEST(requirepeer_refuses_the_socket_of_another_user)
{
    OWNED_FD int other = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const char *link = TEXT("%s/socket", fixture->folder);

    ck_assert_int_eq(symlink(fixture->servers[0].home, link), 0);
    expect(log_in(TEXT("hostaddr='' host=%s requirepeer=postgres", link)), NULL);
    snprintf(address.sun_path, sizeof address.sun_path, ".s.PGSQL.%d", fixture->port);
    ck_assert(bind(other, (struct sockaddr *) &address, sizeof address) == 0 &&
              listen(other, 1) == 0);
    ck_assert(unlink(link) == 0 && symlink(".", link) == 0);
    expect(wire_client_try(client, &err), "requirepeer");
}
END_TEST

int main(void)
{
    const char *why = NULL;
    Suite *suite = suite_create("wire_url");
    TCase *cases = tcase_create("server");

    postgres_fixture_reap();
    tcase_set_timeout(cases, 60);
    tcase_add_unchecked_fixture(cases, up, down);
    if (postgres_fixture_possible(&why)) {
        tcase_add_loop_test(cases, an_option_is_honored_or_refused, 0, (int) countof(logins));
        tcase_add_loop_test(cases, an_option_still_holds_after_the_server_has_changed, 0,
                            (int) countof(changes));
        tcase_add_test(cases, requirepeer_refuses_the_socket_of_another_user);
    } else
        printf("not run: %s\n", why);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
