/* SPDX-License-Identifier: MIT */
/* tier: full */
/* postgres.connections: does it find what a connection costs, and does it let a crashed server be?
 */
#include <check.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/connections/server_memory.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/connections/storm_server.h"

enum { WAIT_MS = 15000 };

static void setup(void)
{
    storm_server_start("postgres.connections");
}

static int ask(const char *sql)
{
    char text[16] = "";
    struct error err = {0};

    if (pg_query_text(admin, sql, deadline_in_ms(WAIT_MS), text, sizeof text, &err) != STATUS_OK)
        ck_abort_msg("%s", err.message);
    return atoi(text);
}

/* The whole of it; what it says at its end. The caller owns the numbers. */
static json_t *ramp(const char *params)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    struct observation last = {0};
    struct error err = {0};

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(fault_call_observe(fault, &context, record, &last, &err), STATUS_OK);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    return last.numbers;
}

static double each_mib(const json_t *numbers, const char *measure)
{
    return json_real_value(
        json_object_get(json_object_get(numbers, "mib_per_connection"), measure));
}

START_TEST(each_step_is_a_row)
{
    OWNED_JSON json_t *numbers =
        ramp("{'connections': 9, 'step': 4, 'hold': 50, 'query': 'catalog', 'close': 50}");
    static const int expected[] = {0, 4, 8, 9, 5};
    const json_t *steps = json_object_get(numbers, "steps");

    ck_assert_uint_eq(json_array_size(steps), 5);
    for (size_t i = 0; i < 5; i++) {
        const json_t *row = json_array_get(steps, i);
        ck_assert_str_eq(json_text(row, "phase", ""), i == 0   ? "before"
                                                      : i == 4 ? "closed"
                                                               : "step");
        ck_assert_int_eq(json_number(row, "connections", -1), expected[i]);
        ck_assert_int_gt(json_number(row, "available_bytes", -1), 0);
        ck_assert_int_gt(json_number(row, "fresh_context_bytes", -1), 100000);
        ck_assert(i == 0 || json_number(row, "own_bytes", -1) > expected[i] * 500000);
        ck_assert(i == 0 || json_number(row, "p50_us", -1) > 0);
    }
    /* what those who left had, it has again */
    const json_t *back = json_object_get(numbers, "mib_given_back");
    ck_assert(json_real_value(json_object_get(back, "own")) > 0.5);
}
END_TEST

/* The same sessions, and each does more than before. */
START_TEST(all_of_them_go_through_phases)
{
    OWNED_JSON json_t *numbers =
        ramp("{'connections': 4, 'step': 4, 'hold': 50, 'phases': true, 'close': 100}");
    static const char *const expected[] = {"before",   "step",    "idle",
                                           "SELECT 1", "catalog", "closed"};
    const json_t *steps = json_object_get(numbers, "steps");

    ck_assert_uint_eq(json_array_size(steps), 6);
    for (size_t i = 0; i < 6; i++)
        ck_assert_str_eq(json_text(json_array_get(steps, i), "phase", ""), expected[i]);
    int64_t selected = json_number(json_array_get(steps, 3), "own_bytes", -1);
    ck_assert_int_gt(selected, 0);
    ck_assert_int_gt(json_number(json_array_get(steps, 4), "own_bytes", -1), selected + 1000000);
    ck_assert_int_eq(json_number(json_array_get(steps, 2), "p50_us", -1), 0);
}
END_TEST

/* Each session keeps so many texts of 65,000 characters: pieces that leave no holes. */
static double cost_with(int texts)
{
    char params[256];

    snprintf(params, sizeof params,
             "{'connections': 8, 'step': 8, 'hold': 300, 'query':"
             " 'SELECT sum(length(set_config($$a.b$$ || g, repeat($$x$$, 65000), false)))"
             " FROM generate_series(1, %d) g'}",
             texts);
    OWNED_JSON json_t *numbers = ramp(params);
    return each_mib(numbers, "own");
}

START_TEST(a_planted_cost_is_found)
{
    double planted = 256.0 * (65000 + 400) / 0x1p20; /* a setting is more than its text */
    double found = cost_with(266) - cost_with(10);

    ck_assert_msg(found > planted - 0.1 && found < planted + 0.1, "%.2f MiB of %.2f", found,
                  planted);
}
END_TEST

/* Five of ten sessions are there, and wait for three seconds. */
static json_t *half_way(const char *params)
{
    json_t *record = drive_prepare(fault, &context, params);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    drive_inject(fault, &context, record);
    do { /* one that has no answer yet would fail, and not be lost */
        ck_assert(!deadline_passed(deadline_ns));
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    } while (drive_number("open") < 5);
    return record;
}

static pid_t postmaster(void)
{
    char path[160];
    int pid = 0;

    snprintf(path, sizeof path, "%s/postmaster.pid", server.data);
    OWNED_FILE FILE *file = fopen(path, "re");
    ck_assert(file != NULL && fscanf(file, "%d", &pid) == 1);
    return pid;
}

START_TEST(nobody_comes_back_to_a_server_that_crashed)
{
    OWNED_JSON json_t *record =
        half_way("{'connections': 10, 'step': 5, 'hold': 3000, 'reach': 'crash'}");

    ck_assert_int_eq(kill(ask("SELECT min(pid) FROM pg_stat_activity WHERE usename = 'load'"), 9),
                     0);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_msg(strstr(drive_text(), "the server crashed") != NULL, "%s", drive_text());
    ck_assert_int_eq(drive_number("crashed"), 1);
    while (drive_number("lost") < 5) /* each of them hears it */
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert(throwaway_wait_ready(&server, WAIT_MS));
    PQreset(admin);
    ck_assert_int_eq(ask("SELECT count(*) FROM pg_stat_activity WHERE usename = 'load'"), 0);
    drive_undo(fault, &context, record);
}
END_TEST

/* Nobody is left to say 57P02 then. */
START_TEST(a_postmaster_that_is_killed_is_a_crash)
{
    OWNED_JSON json_t *record =
        half_way("{'connections': 10, 'step': 5, 'hold': 3000, 'reach': 'crash'}");

    ck_assert_int_eq(kill(postmaster(), SIGKILL), 0);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("crashed"), 1);
    drive_undo(fault, &context, record);
}
END_TEST

/* As one that is fenced, or that somebody restarts. */
START_TEST(a_server_that_is_shut_down_did_not_crash)
{
    OWNED_JSON json_t *record = half_way("{'connections': 10, 'step': 5, 'hold': 3000}");
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    ck_assert_int_eq(kill(postmaster(), SIGINT), 0);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (strstr(drive_text(), "without evidence of a server crash") == NULL &&
           !deadline_passed(deadline_ns));
    ck_assert_msg(strstr(drive_text(), "without evidence") != NULL, "%s", drive_text());
    ck_assert_int_eq(drive_number("crashed"), 0);
    ck_assert_int_ge(drive_number("lost"), 1);
    drive_undo(fault, &context, record);
}
END_TEST

/* Whatever ended it, it never read or wrote a page of swap. */
START_TEST(a_crash_is_no_swap)
{
    OWNED_JSON json_t *record =
        half_way("{'connections': 10, 'step': 5, 'hold': 3000, 'reach': 'swap'}");
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    ck_assert_int_eq(kill(ask("SELECT min(pid) FROM pg_stat_activity WHERE usename = 'load'"), 9),
                     0);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (drive_number("crashed") == 0 && !deadline_passed(deadline_ns));
    ck_assert_int_eq(drive_number("crashed"), 1);
    drive_undo(fault, &context, record);
}
END_TEST

/* What is seen of it from outside: the same postmaster has another checkpointer. */
START_TEST(a_server_that_restarted_itself_has_crashed)
{
    struct server_watch watch = {.database = &database, .application = "nobody"};
    struct server_memory before, after;
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    ck_assert(server_memory_read(&watch, deadline_ns, &before));
    ck_assert(server_memory_read(&watch, deadline_ns, &after));
    ck_assert(!server_memory_shows_crash(&before, &after));
    ck_assert_int_eq(kill(ask("SELECT pg_backend_pid()"), SIGKILL), 0);
    while (!server_memory_read(&watch, deadline_ns, &after) ||
           after.checkpointer_us == before.checkpointer_us)
        ck_assert(!deadline_passed(deadline_ns));
    ck_assert(server_memory_shows_crash(&before, &after));
    after.postmaster_us++; /* somebody has started it anew */
    ck_assert(!server_memory_shows_crash(&before, &after));
}
END_TEST

/* Each look at the server takes longer than the whole hold, and the clients go on. */
START_TEST(who_reads_the_memory_holds_nobody_up)
{
    ck_assert_int_eq(pg_query(admin, "ALTER SYSTEM SET post_auth_delay = 1",
                              deadline_in_ms(WAIT_MS), NULL, NULL),
                     STATUS_OK);
    ask("SELECT pg_reload_conf()::int");
    OWNED_JSON json_t *numbers = ramp("{'connections': 4, 'step': 4, 'hold': 500, 'trickle': 50}");
    const json_t *row = json_array_get(json_object_get(numbers, "steps"), 1);
    double rate = json_real_value(json_object_get(row, "questions_per_second"));

    ck_assert_int_ge(json_number(row, "looks", 0), 1);
    ck_assert_msg(rate > 25 && rate < 60, "%.1f questions/s of 50", rate);
}
END_TEST

START_TEST(a_trickle_that_is_too_thin_is_partial)
{
    OWNED_JSON json_t *record = drive_prepare(
        fault, &context,
        "{'connections': 2, 'hold': 500, 'trickle': 200, 'query': 'SELECT pg_sleep(0.1)'}");
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    drive_inject(fault, &context, record);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (strstr(drive_text(), "all steps") == NULL && !deadline_passed(deadline_ns));
    ck_assert_msg(strstr(drive_text(), "of 200 queries/s") != NULL, "%s", drive_text());
    drive_undo(fault, &context, record);
}
END_TEST

/* So much of the memory that the server may have, each its share; to a tenth, since a session holds
 * something besides. */
START_TEST(all_of_them_fill_a_part_of_the_memory)
{
    struct server_watch watch = {.database = &database, .application = "nobody"};
    struct server_memory memory;

    ck_assert(server_memory_read(&watch, deadline_in_ms(WAIT_MS), &memory));
    double share = 0.01 * (double) memory.limit / 8 / 0x1p20;
    OWNED_JSON json_t *light = ramp("{'connections': 8, 'step': 8, 'hold': 300}");
    OWNED_JSON json_t *heavy = ramp("{'connections': 8, 'step': 8, 'hold': 300, 'fill': 1}");
    double found = each_mib(heavy, "own") - each_mib(light, "own");
    ck_assert_msg(found > 0.9 * share && found < 1.1 * share, "%.2f MiB of %.2f", found, share);
}
END_TEST

/* All of them are there, and that is not what was wanted. */
static void expect_partial(const char *params)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    drive_inject(fault, &context, record);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (strstr(drive_text(), "all steps") == NULL && !deadline_passed(deadline_ns));
    ck_assert_msg(strstr(drive_text(), "all steps") != NULL, "%s", drive_text());
    drive_undo(fault, &context, record);
}

START_TEST(what_was_not_reached_is_partial)
{
    expect_partial("{'connections': 2, 'step': 2, 'hold': 50, 'reach': 'crash'}");
    expect_partial("{'connections': 2, 'step': 2, 'hold': 50, 'reach': 'swap'}");
    expect_partial("{'connections': 2, 'step': 2, 'hold': 50, 'reach': 'exhaustion'}");
}
END_TEST

START_TEST(no_slot_left_is_partial)
{
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'connections': 40, 'step': 40, 'hold': 50}");
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    drive_inject(fault, &context, record);
    do
        drive_expect(fault, &context, record, EFFECT_PARTIAL);
    while (strstr(drive_text(), "no more connections") == NULL && !deadline_passed(deadline_ns));
    ck_assert_msg(strstr(drive_text(), "no more connections") != NULL, "%s", drive_text());
    ck_assert_int_ge(drive_number("reached"), 10);
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(numbers_of_the_kernel)
{
    static const char text[] = "MemTotal:  100 kB\nMemAvailable:    7 kB\nanon 12\nanon_thp 3\n";

    ck_assert_int_eq(server_memory_number(text, "MemTotal"), 100);
    ck_assert_int_eq(server_memory_number(text, "MemAvailable"), 7);
    ck_assert_int_eq(server_memory_number(text, "anon"), 12);
    ck_assert_int_eq(server_memory_number(text, "Mem"), -1);
    ck_assert_int_eq(server_memory_number("", "Mem"), -1);
}
END_TEST

START_TEST(too_many_steps_are_refused)
{
    OWNED_JSON json_t *values = json_pack("{s:i, s:i}", "connections", 100, "step", 2);
    struct error err = {0};

    ck_assert_int_eq(fault_validate(fault, values, &err), STATUS_INVALID);
    ck_assert_msg(strstr(err.message, "50 steps") != NULL, "%s", err.message);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {each_step_is_a_row,
                                  a_planted_cost_is_found,
                                  all_of_them_go_through_phases,
                                  nobody_comes_back_to_a_server_that_crashed,
                                  a_postmaster_that_is_killed_is_a_crash,
                                  a_server_that_is_shut_down_did_not_crash,
                                  a_crash_is_no_swap,
                                  a_server_that_restarted_itself_has_crashed,
                                  who_reads_the_memory_holds_nobody_up,
                                  a_trickle_that_is_too_thin_is_partial,
                                  all_of_them_fill_a_part_of_the_memory,
                                  what_was_not_reached_is_partial,
                                  no_slot_left_is_partial,
                                  numbers_of_the_kernel,
                                  too_many_steps_are_refused};

    return run_suite_unless(throwaway_isolate(), "postgres.connections", 60, setup, teardown, tests,
                            countof(tests));
}
