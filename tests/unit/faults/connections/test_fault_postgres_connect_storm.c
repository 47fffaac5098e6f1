/* SPDX-License-Identifier: MIT */
/* tier: full */
/* postgres.connect-storm as an agent drives it: what it measures, and what it leaves behind. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/connections/server_watch.h"
#include "faults/connections/storm_process.h"
#include "faults/connections/storm_watch.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/connections/storm_server.h"

enum { WAIT_MS = 30000, PLACES = 15 /* beside superusers, our own session and the watching one */ };

static void setup(void)
{
    storm_server_start("postgres.connect-storm");
}

static int sessions(void)
{
    char text[16] = "";

    ck_assert_int_eq(pg_query_text(admin,
                                   "SELECT count(*) FROM pg_stat_activity WHERE usename = 'load'",
                                   deadline_in_ms(WAIT_MS), text, sizeof text, NULL),
                     STATUS_OK);
    return atoi(text);
}

/* Observed again and again until the number is as large. */
static void await_number(const json_t *record, const char *name, int64_t least)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    do
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    while ((!drive_knows(name) || drive_number(name) < least) && !deadline_passed(deadline_ns));
    ck_assert_msg(drive_number(name) >= least, "%s is %lld: %s", name,
                  (long long) drive_number(name), drive_text());
}

START_TEST(a_loop_is_measured_and_leaves_nothing)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'clients': 4}");

    drive_inject(fault, &context, record);
    await_number(record, "done", 100);
    await_number(record, "admin_logins", 3);
    await_number(record, "server_us_per_connection", 100);
    ck_assert_int_gt(drive_number("p50_us"), 0);
    ck_assert_int_ge(drive_number("p99_us"), drive_number("p50_us"));
    ck_assert_int_gt(drive_number("client_us_per_connection"), 0);
    ck_assert_int_eq(drive_number("failed"), 0);
    int64_t undone_ns = clock_boot_ns();
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    while (sessions() > 0)
        ck_assert_msg(clock_boot_ns() - undone_ns < NS_PER_SECOND, "sessions are left");
}
END_TEST

/* A server that is busy with a query does not look at its socket, unless it was told to. */
START_TEST(a_long_query_ends_with_its_client)
{
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'clients': 3, 'query': 'SELECT pg_sleep(100)'}");
    char asleep[16] = "";

    drive_inject(fault, &context, record);
    while (strcmp(asleep, "3") != 0)
        ck_assert_int_eq(
            pg_query_text(admin,
                          "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'",
                          context.deadline_ns, asleep, sizeof asleep, NULL),
            STATUS_OK);
    drive_undo(fault, &context, record);
    int64_t undone_ns = clock_boot_ns();
    while (sessions() > 0)
        ck_assert_msg(clock_boot_ns() - undone_ns < 2 * NS_PER_SECOND, "sessions are left");
}
END_TEST

/* --- what a connection costs the server --------------------------------------------------------
 */

/* Somebody else who comes and goes, more often than the storm. */
static int come_and_go(void *)
{
    bool in = true;

    while (in) {
        PGconn *connection = PQconnectdb("host=127.0.0.1 user=postgres dbname=postgres");
        in = PQstatus(connection) == CONNECTION_OK;
        PQfinish(connection);
    }
    return 1;
}

/* Of a storm that is not at its limit, measured over some seconds. */
static double cost_ms(int64_t least)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'clients': 1, 'rate': 20}");

    drive_inject(fault, &context, record);
    await_number(record, "done", least);
    double cost = (double) drive_number("server_us_per_connection") / 1000;
    ck_assert_int_eq(drive_number("server_us_shared"), 0);
    drive_undo(fault, &context, record);
    return cost;
}

/* With all of their processor time and the storm's connections alone it would be twice as much. */
START_TEST(logins_of_others_are_not_the_storms)
{
    struct process others = {.pidfd = -1};
    double alone = cost_ms(40);

    ck_assert_int_eq(process_fork(come_and_go, NULL, &others, NULL), STATUS_OK);
    double beside = cost_ms(40);
    process_kill(&others);
    ck_assert_msg(beside < 1.5 * alone, "%.2f ms alone, %.2f ms beside others", alone, beside);
}
END_TEST

/* A saturated server may let the superuser in only twice during a storm. */
START_TEST(two_slow_logins_measure_the_cost)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'clients': 4}");

    PQclear(PQexec(admin, "ALTER SYSTEM SET pre_auth_delay = 2"));
    PQclear(PQexec(admin, "SELECT pg_reload_conf(), pg_sleep(0.5)"));
    drive_inject(fault, &context, record);
    await_number(record, "server_us_per_connection", 1);
    ck_assert_int_eq(drive_number("admin_logins"), 2);
    drive_undo(fault, &context, record);
}
END_TEST

static struct storm_moment moment(int64_t begun, int64_t ended_us, int64_t pooled_us,
                                  int64_t connections, int64_t uncounted)
{
    return (struct storm_moment){
        .look = {.begun = begun, .ended_us = ended_us, .pooled_us = pooled_us},
        .connections = connections,
        .uncounted = uncounted};
}

static void expect_cost(struct storm_moment first, struct storm_moment now, bool pooled,
                        struct storm_cost expected)
{
    struct storm_cost cost = storm_cost(&first, &now, pooled);

    ck_assert_int_eq(cost.cpu_us, expected.cpu_us);
    ck_assert_int_eq(cost.connections, expected.connections);
    ck_assert_int_eq(cost.shared, expected.shared);
}

START_TEST(whose_processor_time_it_is)
{
    /* 100 of the storm's, 40 of others', and 5 that were turned away */
    expect_cost(moment(10, 1000, 0, 7, 1), moment(150, 146000, 0, 112, 6), false,
                (struct storm_cost){145000, 145, false});
    /* 13 does not count sessions */
    expect_cost(moment(-1, 1000, 0, 7, 0), moment(-1, 146000, 0, 107, 0), false,
                (struct storm_cost){145000, 100, true});
    /* a pooler keeps its own: others' logins are not the storm's */
    expect_cost(moment(10, 1000, 500, 7, 0), moment(50, 400000, 30500, 1007, 0), true,
                (struct storm_cost){30000, 1000, false});
    /* somebody who only passes on what comes */
    expect_cost(moment(10, 1000, 500, 7, 0), moment(110, 101000, 300, 97, 0), true,
                (struct storm_cost){100000, 100, false});
    /* a server that was started anew, or whose statistics were */
    ck_assert_int_lt(storm_cost(&(struct storm_moment){.look = {.begun = 9}},
                                &(struct storm_moment){.look = {.begun = 3}}, false)
                         .cpu_us,
                     0);
}
END_TEST

/* --- who is there ------------------------------------------------------------------------------
 */

START_TEST(slots_run_out_and_the_superuser_still_gets_in)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'kind': 'hold', 'clients': 30}");

    drive_inject(fault, &context, record);
    await_number(record, "open", PLACES);
    await_number(record, "admin_logins", 1);
    await_number(record, "server_sessions", PLACES);
    ck_assert_int_eq(drive_number("admin_refusals"), 0);
    ck_assert_int_gt(drive_number("failed"), 0);
    drive_undo(fault, &context, record);
}
END_TEST

static void expect_soon(const json_t *record, enum effect effect)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    struct observation seen = {0};

    do {
        json_decref(seen.numbers);
        ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
    } while (seen.effect != effect && !deadline_passed(deadline_ns));
    json_decref(seen.numbers);
    ck_assert_msg(seen.effect == effect, "%s: %s", effect_name(seen.effect), seen.text);
}

static void ask_admin(const char *sql)
{
    PGresult *result = PQexec(admin, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_TUPLES_OK ||
                      PQresultStatus(result) == PGRES_COMMAND_OK,
                  "%s", PQerrorMessage(admin));
    PQclear(result);
}

/* It was full once, and now it lets in one of those who were there. */
START_TEST(who_was_there_once_is_not_there_now)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'kind': 'hold', 'clients': 30}");

    drive_inject(fault, &context, record);
    await_number(record, "open", PLACES);
    ask_admin("ALTER ROLE load CONNECTION LIMIT 1");
    ask_admin("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'load'");
    expect_soon(record, EFFECT_PARTIAL);
    while (sessions() != 1)
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ask_admin("ALTER ROLE load CONNECTION LIMIT -1");
    expect_soon(record, EFFECT_ACTIVE);
    ck_assert_int_gt(sessions(), 1);
    drive_undo(fault, &context, record);
}
END_TEST

/* The rate is what the server cannot take, or it is not what was asked for. */
START_TEST(a_server_that_keeps_up_is_not_saturated)
{
    OWNED_JSON json_t *slow =
        drive_prepare(fault, &context, "{'rate': 10, 'clients': 10, 'saturate': true}");

    drive_inject(fault, &context, slow);
    expect_soon(slow, EFFECT_PARTIAL);
    while (strstr(drive_text(), "the server keeps up") == NULL)
        drive_expect(fault, &context, slow, EFFECT_PARTIAL);
    drive_undo(fault, &context, slow);

    OWNED_JSON json_t *fast = drive_prepare(
        fault, &context,
        "{'rate': 100, 'clients': 2, 'saturate': true, 'query': 'SELECT pg_sleep(0.1)'}");
    drive_inject(fault, &context, fast);
    expect_soon(fast, EFFECT_ACTIVE);
    await_number(fast, "behind", 50);
    drive_undo(fault, &context, fast);
    drive_expect_invalid(fault, "{'saturate': true}", "requires rate");
}
END_TEST

START_TEST(the_processes_of_a_fast_storm_share_its_clients_and_counts)
{
    OWNED_JSON json_t *record = drive_prepare(
        fault, &context, "{'rate': 1000, 'clients': 5, 'query': 'SELECT pg_sleep(2)'}");

    drive_inject(fault, &context, record);
    expect_soon(record, EFFECT_ACTIVE);
    do
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    while (drive_number("started") - drive_number("done") != 5);
    ck_assert_int_le(sessions(), 5);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* --- who else gets in --------------------------------------------------------------------------
 */

START_TEST(the_replication_user_is_tried_where_there_is_one)
{
    struct fault_database with = database;
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'clients': 2}");

    drive_inject(fault, &context, record);
    await_number(record, "admin_logins", 2);
    ck_assert_msg(strstr(drive_text(), "replication logins were not tried") != NULL, "%s",
                  drive_text());
    drive_undo(fault, &context, record);
    with.replication = (struct fault_login){.user = "postgres"};
    context.database = &with;
    drive_inject(fault, &context, record);
    await_number(record, "replication_logins", 2);
    ck_assert_int_eq(drive_number("replication_refusals"), 0);
    ck_assert_int_gt(drive_number("replication_slowest_us"), 0);
    drive_undo(fault, &context, record);
}
END_TEST

/* Its process has no processor for itself: nobody may take it for the server's limit. */
START_TEST(a_storm_that_limits_itself_is_partial)
{
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'clients': 16, 'port': 1, 'retry': 0}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (strstr(drive_text(), "limited by the load generator") == NULL &&
           !deadline_passed(deadline_ns));
    ck_assert_ptr_nonnull(strstr(drive_text(), "limited by the load generator"));
    ck_assert_int_ge(drive_number("client_busy_percent"), 90);
    drive_undo(fault, &context, record);
}
END_TEST

static bool asks_role(const char *params)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *values = drive_params(fault, params);
    struct storm_target target = storm_target_read(
        arena, &context,
        (struct storm_route){.tls = "topology",
                             .port = values_int((struct values){values}, "port")});
    struct storm_plan plan = {0};

    ck_assert_int_eq(storm_aim(arena, &target, &plan, NULL), STATUS_OK);
    return plan.asks_role;
}

/* What a pooler says by itself was true when it first met its server. */
START_TEST(through_a_pooler_the_server_is_asked_whether_it_is_a_standby)
{
    ck_assert(!asks_role("{}"));
    ck_assert(!asks_role("{'port': 5432}"));
    ck_assert(asks_role("{'port': 6432}"));
}
END_TEST

/* Processor time of the admin's session by its own account, in ticks of 10 ms. */
static int64_t own_ticks(void)
{
    char text[32] = "";

    ck_assert_int_eq(pg_query_text(admin,
                                   "SELECT f[12]::bigint + f[13]::bigint FROM string_to_array("
                                   "regexp_replace(pg_read_file('/proc/self/stat'), '^.*\\) ', ''),"
                                   " ' ') f",
                                   deadline_in_ms(WAIT_MS), text, sizeof text, NULL),
                     STATUS_OK);
    return strtoll(text, NULL, 10);
}

/* A pooler's sessions do not end, and so never come to the postmaster's account. */
START_TEST(what_sessions_of_a_pooler_use_counts_while_they_live)
{
    struct server_watch direct = {.database = &database, .application = "ordeal pooled"};
    struct server_watch pooled = direct;
    struct server_look before, without, with;
    int64_t ticks = own_ticks();

    pooled.pooled = true;
    ask_admin("SET application_name = 'ordeal pooled'");
    server_look(&pooled, deadline_in_ms(WAIT_MS), &before);
    while (own_ticks() < ticks + 20)
        ask_admin("SELECT count(md5(g::text)) FROM generate_series(1, 100000) g");
    server_look(&direct, deadline_in_ms(WAIT_MS), &without);
    server_look(&pooled, deadline_in_ms(WAIT_MS), &with);
    ck_assert_int_eq(with.sessions, 1);
    ck_assert_int_eq(without.pooled_us, 0);
    ck_assert_int_ge(with.pooled_us, before.pooled_us + 150000);
}
END_TEST

/* Of each address; the loopback device has one. */
static void set_ports(const char *range)
{
    OWNED_FILE FILE *file = fopen("/proc/sys/net/ipv4/ip_local_port_range", "we");

    ck_assert(file != NULL && fputs(range, file) >= 0 && fflush(file) == 0);
}

START_TEST(what_cannot_begin_says_why)
{
    struct fault_database other = database;

    context.database = NULL;
    drive_expect_unsupported(fault, &context, "{}", "has no PostgreSQL server");
    context.database = &database;
    drive_expect_unsupported(fault, &context, "{'clients': 200000}", "200000 connections");
    set_ports("40000 40019");
    drive_expect_unsupported(fault, &context, "{'clients': 21}", "as many local ports");
    set_ports("32768 60999");
    context.database = &other;
    other.ssl_root = "/nowhere/ca.crt";
    OWNED_JSON json_t *values = drive_params(fault, "{}");
    struct error err = {0};
    ck_assert_int_eq(fault_call_supported(fault, &context, values, &err), STATUS_INVALID);
    ck_assert_msg(strstr(err.message, "/nowhere/ca.crt") != NULL, "%s", err.message);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_loop_is_measured_and_leaves_nothing,
                                  a_long_query_ends_with_its_client,
                                  logins_of_others_are_not_the_storms,
                                  two_slow_logins_measure_the_cost,
                                  whose_processor_time_it_is,
                                  slots_run_out_and_the_superuser_still_gets_in,
                                  who_was_there_once_is_not_there_now,
                                  a_server_that_keeps_up_is_not_saturated,
                                  the_processes_of_a_fast_storm_share_its_clients_and_counts,
                                  the_replication_user_is_tried_where_there_is_one,
                                  a_storm_that_limits_itself_is_partial,
                                  through_a_pooler_the_server_is_asked_whether_it_is_a_standby,
                                  what_sessions_of_a_pooler_use_counts_while_they_live,
                                  what_cannot_begin_says_why};

    return run_suite_unless(throwaway_isolate(), "postgres.connect-storm", 120, setup, teardown,
                            tests, countof(tests));
}
