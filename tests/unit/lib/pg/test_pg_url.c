/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/owned.h"
#include "lib/pg/pg_url.h"
#include "tests/support/suite.h"

static void setup(void)
{
    clearenv();
    setenv("PGUSER", "me", 1);
}

static void expect_text(const char *given, const char *expected)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_url url = {0};
    struct error err = {0};

    ck_assert_msg(pg_url_parse(arena, given, &url, &err) == STATUS_OK, "%s", err.message);
    ck_assert_str_eq(url.text, expected);
    ck_assert(pg_is_url(given));
}

START_TEST(hosts_and_defaults_are_those_of_libpq)
{
    expect_text("postgres://app:s%40cret@db/shop?sslmode=require", "app@db:5432/shop");
    expect_text("postgresql://a:1,[::1],b:3/shop", "me@a:1,[::1]:5432,b:3/shop");
    expect_text("host=a,b port=7 password='x y'", "me@a:7,b:7/me");
    expect_text(" hostaddr = 127.0.0.1", "me@127.0.0.1:5432/me");
    expect_text("postgres://user%40corp@%2Frun%2Fpg/shop", "user@corp@/run/pg:5432/shop");
    setenv("PGHOST", "far", 1);
    setenv("PGPORT", "6432", 1);
    expect_text("postgres:///shop", "me@far:6432/shop");
}
END_TEST

START_TEST(no_error_quotes_a_password)
{
    static const char *const wrong[] = {"postgres://app:hunter%zz@db/shop",
                                        "postgres://app:a@hunter@db/shop",
                                        "postgres://app:hunter/2@db/shop",
                                        "postgres://app:1/hunter@db/shop",
                                        "postgres://app:1/a?hunter=2@db/shop",
                                        "postgres://app:hunter@[db/shop",
                                        "jdbc:postgresql://db/shop?password=a&hunter=2",
                                        "jdbc:mysql://db/shop?password=hunter",
                                        "postgres://db/shop?password=a&hunter",
                                        "app:hunter://@db",
                                        "host=db password=a hunter",
                                        "host=db password=hunter sslmode=always",
                                        "host=db sslrootcert=system sslmode= password=hunter",
                                        "host=db ssl_min_protocol_version= password=hunter",
                                        "host=a,b,c port=1,2 password=hunter",
                                        "service=absent password=hunter",
                                        "service=absent;password=hunter",
                                        "jdbc:postgresql://db/app?user=app;password=hunter",
                                        "jdbc:postgresql://db/app;user=app;Password=hunter",
                                        "postgres://db/app&password=hunter",
                                        "host=db user= password=hunter",
                                        "dbname=app,pwd=hunter",
                                        "connect_timeout=5;password=hunter",
                                        "Host=db;Password=hunter",
                                        "password=a hunter=2",
                                        "password=a\\ b hunter=2",
                                        "password='a'hunter=2'",
                                        ""};
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_url url;

    for (size_t i = 0; i < countof(wrong); i++) {
        struct error err = {0};

        ck_assert_msg(pg_url_parse(arena, wrong[i], &url, &err) == STATUS_INVALID, "%s", wrong[i]);
        ck_assert_msg(strstr(err.message, "hunter") == NULL, "%s", err.message);
    }
}
END_TEST

START_TEST(the_urls_of_drivers_are_translated_or_the_part_is_named)
{
    static const char *const cases[][2] = {
        {"jdbc:postgresql://a:1,b/shop?password=x+y=&targetServerType=primary&currentSchema=s",
         "postgresql://a:1,b/shop?password=x%20y%3D&target_session_attrs=read-write"},
        {"jdbc:postgresql:shop?ssl=true", "postgresql://localhost/shop?sslmode=verify-full"},
        {"jdbc:postgresql://db/?sslmode=require&ssl",
         "postgresql://db/?sslmode=verify-full&sslmode=require"},
        {"postgresql+asyncpg://app:a+b@db/shop?ssl=require",
         "postgresql://app:a+b@db/shop?sslmode=require"},
        {"postgresql+psycopg://app@/shop?host=a:1&host=b",
         "postgresql://app@/shop?host=a,b&port=1,"},
        {"postgresql://db/shop?pgbouncer=true&schema=public", "postgresql://db/shop"},
        {"postgres://app:a?b@db?password=a+b&host=::1&ssl=true",
         "postgres://app:a?b@db?password=a+b&host=::1&ssl=true"},
        {"jdbc:postgresql://db/?password=x&targetServerType=secondary",
         "parameter targetServerType"},
        {"postgresql://db/shop?sslaccept=strict", "parameter sslaccept"},
        {"postgresql://db/shop?sslcert=ca.pem&schema=public", "parameter sslcert"},
        {"postgresql://app:x@db/shop?sslmod=require", "parameter sslmod "},
        {"postgresql://db/shop?password=x&y=z", "parameter number 2"},
        {"jdbc:postgresql://db/app?user=app;password=X", "value of user "},
        {"Host=db;Port=5432", "form of .NET"},
        {"User ID=app;Password=x;Server=db", "form of .NET"},
        {" Data Source = db; User Id = app;", "form of .NET"},
        {"host=db;port=5432", "form of .NET"},
        {"Driver={PostgreSQL Unicode};Server=db", "form of .NET or ODBC"},
        {"Host=db password=a;b=c", "keyword \"Host\""},
        {"host=db TimeZone=UTC", "keyword \"TimeZone\""},
        {"password=x host=db TimeZone=UTC", "keyword \"TimeZone\""},
        {"password='x y' TimeZone=UTC", "keyword \"TimeZone\""},
        {"password=x y=z", "keyword after the password"},
        {"password=a;password=b", "password=a;password=b"},
        {"prisma+postgres://db/?api_key=x", "scheme prisma+postgres "}};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++) {
        struct pg_url url;
        struct error err = {0};

        if (pg_url_parse(arena, cases[i][0], &url, &err) != STATUS_OK) {
            ck_assert_msg(strstr(err.message, cases[i][1]) != NULL, "%s", err.message);
            continue;
        }
        /* the child agent parses it again */
        ck_assert_int_eq(pg_url_parse(arena, url.secret, &url, &err), STATUS_OK);
        ck_assert_str_eq(url.secret, cases[i][1]);
    }
}
END_TEST

static bool seeks_primary(const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_url url = {0};

    ck_assert_int_eq(pg_url_parse(arena, text, &url, NULL), STATUS_OK);
    return url.seeks_primary;
}

START_TEST(each_driver_has_its_own_way_to_ask_for_the_primary)
{
    ck_assert(seeks_primary("postgres://a,b/?target_session_attrs=read-write"));
    ck_assert(seeks_primary("host=a,b target_session_attrs=primary"));
    ck_assert(seeks_primary("jdbc:postgresql://a,b/?targetServerType=preferPrimary"));
    ck_assert(!seeks_primary("postgres://a,b/"));
    ck_assert(!seeks_primary("host=a,b target_session_attrs=prefer-standby"));
    ck_assert(!seeks_primary("postgres://a,b/?targetServerType=primary"));
    ck_assert(!seeks_primary("jdbc:postgresql://a,b/?targetServerType=any"));
    ck_assert(!seeks_primary("jdbc:postgresql://a,b/?target_session_attrs=read-write"));
    setenv("PGTARGETSESSIONATTRS", "read-write", 1);
    ck_assert(seeks_primary("postgres://a,b/"));
    ck_assert(!seeks_primary("jdbc:postgresql://a,b/"));
}
END_TEST

/* A libpq older than `since` refuses it, and the error has the name and the version. */
static void expect_since(const char *given, int since, const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int version = PQlibVersion() / 10000;
    struct pg_url url;
    struct error err = {0};

    ck_assert_msg((pg_url_parse(arena, given, &url, &err) == STATUS_OK) == (version >= since),
                  "%s: %s", given, err.message);
    if (version >= since)
        return;
    ck_assert_msg(strstr(err.message, name) != NULL && strstr(err.message, "hunter") == NULL, "%s",
                  err.message);
    ck_assert_ptr_nonnull(strstr(err.message, arena_printf(arena, "libpq %d", version)));
}

static void expect_option(const char *name, const char *value, const char *variable, int since)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int file = memfd_create("services", MFD_CLOEXEC);

    expect_since(arena_printf(arena, "postgres://a:hunter@db?%s=%s", name, value), since, name);
    expect_since(arena_printf(arena, "password=hunter %s=%s", name, value), since, name);
    dprintf(file, "[s]\npassword=hunter\n\n  %s=%s\n", name, value);
    setenv("PGSERVICEFILE", arena_printf(arena, "/proc/self/fd/%d", file), 1);
    expect_since("service=s", since, name);
    if (variable == NULL)
        return;
    setenv(variable, value, 1);
    expect_since("host=db", since, name);
    unsetenv(variable);
}

START_TEST(an_option_is_known_or_refused_by_name)
{
    enum { NEVER = 1000 };

    setenv("PGSSLMODE", "require", 1);
    expect_option("require_auth", "md5", "PGREQUIREAUTH", 16);
    expect_option("sslcertmode", "disable", "PGSSLCERTMODE", 16);
    expect_option("gssdelegation", "1", "PGGSSDELEGATION", 16);
    expect_option("load_balance_hosts", "random", NULL, 16);
    expect_option("sslnegotiation", "direct", "PGSSLNEGOTIATION", 17);
    expect_option("min_protocol_version", "3.2", "PGMINPROTOCOLVERSION", 18);
    expect_option("oauth_client_secret", "hunter", NULL, 18);
    expect_option("ssl_min_protocol_version", "hunter", "PGSSLMINPROTOCOLVERSION", NEVER);
    expect_option("sslrootcert", "system", "PGSSLROOTCERT", NEVER); /* with this sslmode */
    setenv("SSL_CERT_FILE", "/nonexistent", 1);
    expect_since("sslrootcert=system sslmode=verify-full", NEVER, "CA bundle");
    setenv("PGSSLNEGOTIATION", "postgres", 1);
    expect_text("host=db", "me@db:5432/me");
}
END_TEST

START_TEST(a_member_is_a_host_with_an_optional_port)
{
    static const char *const names[][2] = {
        {"db", "db:7"},      {"db:8", "db:8"},   {"::1", "[::1]:7"},     {"[::1]:8", "[::1]:8"},
        {"db:x", "invalid"}, {"a,b", "invalid"}, {"db:70000", "invalid"}};
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_host host;

    for (size_t i = 0; i < countof(names); i++)
        ck_assert_str_eq(pg_host_parse(arena, names[i][0], 7, &host) ? host.name : "invalid",
                         names[i][1]);
    ck_assert(!pg_is_url("site/topology.yaml"));
}
END_TEST

TEST_MAIN("pg_url", 10, setup, NULL, hosts_and_defaults_are_those_of_libpq,
          no_error_quotes_a_password, each_driver_has_its_own_way_to_ask_for_the_primary,
          the_urls_of_drivers_are_translated_or_the_part_is_named,
          an_option_is_known_or_refused_by_name, a_member_is_a_host_with_an_optional_port)
