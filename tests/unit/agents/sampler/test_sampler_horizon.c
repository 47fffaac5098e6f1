/* SPDX-License-Identifier: MIT */
/* tier: full */
/* Who holds vacuum back, as the sampler asks a real server. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "agents/sampler/views.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

enum { BYSTANDERS = 5 };

static struct postgres_fixture *fixture;

static void setup(void)
{
    fixture = postgres_fixture_new(1);
}

static void teardown(void)
{
    postgres_fixture_free(fixture);
}

static void say(PGconn *session, const char *sql)
{
    OWNED_PG_RESULT PGresult *result = PQexec(session, sql);

    ck_assert_msg(PQresultErrorMessage(result)[0] == '\0', "%s", PQresultErrorMessage(result));
}

static json_t *horizon(void)
{
    OWNED_BUFFER struct buffer query = BUFFER(65536);
    OWNED_JSON json_t *views = NULL;

    views_query(fixture->version * 10000, &query);
    const char *text = postgres_fixture_query(fixture, 0, buffer_text(&query));
    ck_assert_int_eq(json_parse_text(text, strlen(text), &views, NULL), STATUS_OK);
    return json_incref(json_object_get(views, "horizon"));
}

/* Each snapshot that is taken meanwhile is as old as the transaction that was forgotten. */
static void expect_named(const char *forgetting, const char *kind)
{
    PGconn *bystanders[BYSTANDERS];

    for (size_t i = 0; i < BYSTANDERS; i++) {
        bystanders[i] = postgres_fixture_connect(fixture, 0);
        say(bystanders[i], "BEGIN ISOLATION LEVEL REPEATABLE READ");
    }
    OWNED_PG PGconn *holder = postgres_fixture_connect(fixture, 0);
    say(holder, forgetting);
    for (size_t i = 0; i < BYSTANDERS; i++)
        say(bystanders[i], "SELECT pg_current_xact_id()");
    OWNED_JSON json_t *seen = horizon();
    const json_t *first = json_array_get(json_object_get(seen, "holders"), 0);
    ck_assert_str_eq(json_string_value(json_array_get(first, 0)), kind);
    ck_assert_ptr_nonnull(strstr(json_string_value(json_array_get(first, 1)), "forgotten"));
    for (size_t i = 0; i < BYSTANDERS; i++)
        PQfinish(bystanders[i]);
}

START_TEST(a_prepared_transaction_among_bystanders)
{
    expect_named("BEGIN; SELECT pg_current_xact_id(); PREPARE TRANSACTION 'forgotten'",
                 "prepared transaction");
}
END_TEST

START_TEST(a_session_among_bystanders)
{
    expect_named("SET application_name = forgotten; BEGIN; SELECT pg_current_xact_id()", "session");
}
END_TEST

START_TEST(autovacuum_needs_the_counts)
{
    postgres_fixture_query(fixture, 0, "ALTER SYSTEM SET autovacuum = on");
    postgres_fixture_query(fixture, 0, "SELECT pg_reload_conf()");
    postgres_fixture_wait(fixture, 0, "SHOW autovacuum", "on");
    OWNED_JSON json_t *with = horizon();
    ck_assert_str_eq(json_text(with, "autovacuum", ""), "on");
    postgres_fixture_query(fixture, 0, "ALTER SYSTEM SET track_counts = off");
    postgres_fixture_query(fixture, 0, "SELECT pg_reload_conf()");
    postgres_fixture_wait(fixture, 0, "SHOW track_counts", "off");
    OWNED_JSON json_t *without = horizon();
    ck_assert_str_eq(json_text(without, "autovacuum", ""), "off");
}
END_TEST

START_TEST(a_sample_does_not_grow_with_the_databases)
{
    OWNED_BUFFER struct buffer query = BUFFER(65536);
    OWNED_ARENA struct arena *arena = arena_new();

    for (int i = 0; i < 5; i++)
        postgres_fixture_query(fixture, 0, arena_printf(arena, "CREATE DATABASE d%d", i));
    views_query(fixture->version * 10000, &query);
    OWNED_JSON json_t *views =
        json_loads(postgres_fixture_query(fixture, 0, buffer_text(&query)), 0, NULL);
    ck_assert_uint_eq(json_object_size(json_object_get(views, "databases")), 4);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        a_prepared_transaction_among_bystanders, a_session_among_bystanders,
        a_sample_does_not_grow_with_the_databases, autovacuum_needs_the_counts};
    const char *why = NULL;

    postgres_fixture_reap();
    return run_suite_unless(postgres_fixture_possible(&why) ? NULL : why, "sampler, horizon", 60,
                            setup, teardown, tests, countof(tests));
}
