/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The description of pg_hosts.conf. A server of any version can read the files for it. */
#include <stdcountof.h>
#include <string.h>

#include "agents/postgres/describe/describe.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define LINES "logins.pg_hosts.conf"

static struct throwaway server;
static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
    throwaway_start(&server);
    must_shell("cd %s; openssl req -x509 -newkey ed25519 -nodes -subj /CN=a.test -keyout a.key"
               " -out a.crt 2>/dev/null; cp a.crt 'b #.crt'; chown postgres *.crt a.key",
               server.data);
}

static void teardown(void)
{
    throwaway_stop(&server);
    arena_free(arena);
}

static const json_t *facts_of(const char *content)
{
    OWNED_PG PGconn *connection = throwaway_connect(&server);
    const struct session session = {.node = "n1", .address = "n1", .database.data = server.data};
    const struct describing self = {arena,
                                    &session,
                                    &(struct postgres_describe_request){.secret = "key"},
                                    deadline_in_ms(10000),
                                    connection,
                                    json_own(arena, json_object()),
                                    .roles = {}};

    must_shell("cd %s; printf %%s '%s' >hosts; chmod 644 hosts", server.data, content);
    describe_hosts_file(&self, "hosts");
    return self.facts;
}

static const char *lines_of(const char *content)
{
    return json_text(facts_of(content), LINES, "unknown");
}

START_TEST(a_line_is_described_by_what_its_files_hold)
{
    const char *usual = lines_of("a.test a.crt a.key\n* a.crt a.key a.crt\n");

    ck_assert_str_eq(usual, "*: certificate valid, key present, client CA present\n"
                            "a.test: certificate valid, key present");
    ck_assert_str_eq(usual, lines_of("# other paths\n\n* a.crt \\\n a.key\ta.crt # last\r\n"
                                     "\"a.test\" \"b #.crt\" a.key \"\""));
    ck_assert_str_eq(lines_of("a.test c.crt c.key c.crt"),
                     "a.test: certificate missing, key missing, client CA missing");
    ck_assert_str_eq(lines_of("a.test, b.test a.crt a.key"),
                     "a.test,b.test: certificate for another name, key present");
    ck_assert_str_eq(lines_of("a.test a.crt"), "a line with an error");
    ck_assert_str_eq(lines_of(""), "");
}
END_TEST

START_TEST(an_expired_certificate_is_wrong_in_itself)
{
    must_shell("cd %s; openssl x509 -in a.crt -signkey a.key -days -1 -out old.crt 2>/dev/null;"
               " chmod 644 old.crt",
               server.data);
    ck_assert_str_eq(json_text(facts_of("a.test old.crt a.key"), "tls.certificate", ""), "expired");
    ck_assert_ptr_null(json_object_get(facts_of("a.test a.crt a.key"), "tls.certificate"));
}
END_TEST

START_TEST(a_passphrase_command_is_compared_but_not_shown)
{
    const char *one = lines_of("a.test a.crt a.key \"\" \"echo \"\"Secret 1\"\"\" on");

    ck_assert_ptr_nonnull(strstr(one, "passphrase command " MEMBER_HIDDEN));
    ck_assert_ptr_null(strstr(one, "Secret"));
    ck_assert_str_ne(one, lines_of("a.test a.crt a.key \"\" \"echo \"\"Secret 2\"\"\" on"));
    ck_assert_ptr_null(strstr(lines_of("a.test a.crt a.key \"echo Secret\""), "Secret"));
    ck_assert_ptr_null(
        strstr(lines_of("a.test a.crt a.key \"\" echo Secret\nSecret on"), "Secret"));
}
END_TEST

START_TEST(what_was_not_read_is_unknown)
{
    ck_assert(json_is_null(json_object_get(facts_of("include_dir more"), LINES)));
    must_shell("cd %s; install -m 600 a.crt private.crt", server.data);
    ck_assert(json_is_null(json_object_get(facts_of("a.test private.crt a.key"), LINES)));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        a_line_is_described_by_what_its_files_hold, an_expired_certificate_is_wrong_in_itself,
        a_passphrase_command_is_compared_but_not_shown, what_was_not_read_is_unknown};

    return run_suite_unless(throwaway_isolate(), "pg_hosts.conf", 60, setup, teardown, tests,
                            countof(tests));
}
