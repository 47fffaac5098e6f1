/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* A real server that refuses memory, crashes or cannot fork, and what Ordeal says about it. */
#include <check.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/connections/server_watch.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/fork_failure.h"
#include "lib/pg/pg_processes.h"
#include "lib/pgwire/wire.h"
#include "tests/support/suite.h"
#include "tests/unit/faults/connections/storm_server.h"

enum { WAIT_MS = 15000 };

static void setup(void)
{
    storm_server_start("postgres.connections");
}

/* As its owner, since root needs CAP_SYS_RESOURCE for the processes of another user. */
static void limit_postmaster(const char *option)
{
    char pid[16];
    const char *argv[] = {"prlimit", "--pid", pid, option, NULL};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = WAIT_MS};

    snprintf(pid, sizeof pid, "%d", (int) pg_postmaster(server.data));
    ck_assert_int_eq(process_run(&spec, NULL, NULL), STATUS_OK);
}

static const char *sentence_of(struct arena *arena, const char *params, const json_t *numbers)
{
    OWNED_JSON json_t *values = drive_params(fault, params);
    struct fault_outcome outcome = {.arena = arena, .params = values, .numbers = numbers};

    fault->metrics->summarize(&outcome);
    return outcome.text;
}

/* Injects the fault, and waits until its sentence has that part. The caller owns the record. */
static json_t *inject_until(const char *params, const char *part, enum effect effect)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *record = drive_prepare(fault, &context, params);
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    drive_inject(fault, &context, record);
    for (const char *text = ""; strstr(text, part) == NULL;) {
        struct observation seen = {0};

        ck_assert_msg(wait_more(deadline_ns, 20), "%s", text);
        ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
        text = sentence_of(arena, params, json_own(arena, seen.numbers));
    }
    drive_expect(fault, &context, record, effect);
    return record;
}

START_TEST(refused_memory_is_exhaustion_and_no_crash)
{
    limit_postmaster("--data=25165824");
    OWNED_JSON json_t *record =
        inject_until("{'connections': 2, 'hold': 50, 'fill': 10, 'reach': 'exhaustion'}",
                     "extra memory; the server refused 1 allocation and stayed up", EFFECT_ACTIVE);

    ck_assert_ptr_nonnull(strstr(drive_text(), "allocations refused, server stayed up"));
    ck_assert_int_eq(drive_number("crashed"), 0);
    drive_undo(fault, &context, record);
    OWNED_JSON json_t *other =
        inject_until("{'connections': 2, 'hold': 50, 'fill': 10, 'reach': 'crash'}", " allocations",
                     EFFECT_PARTIAL);
    drive_undo(fault, &context, other);
}
END_TEST

#define GREEDY "'query': 'SELECT length(repeat($$x$$, 50000000))', 'reach': 'exhaustion'"

START_TEST(a_server_that_refused_memory_gets_it_back)
{
    limit_postmaster("--data=25165824");
    OWNED_JSON json_t *record =
        inject_until("{'connections': 6, 'step': 3, 'hold': 50, " GREEDY "}",
                     "refused 3 allocations and stayed up", EFFECT_ACTIVE);

    ck_assert_int_eq(drive_number("reached"), 3);
    ck_assert_int_eq(drive_number("open"), 0);
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(a_crash_after_a_refusal_is_a_crash)
{
    limit_postmaster("--data=25165824");
    OWNED_JSON json_t *record = inject_until("{'connections': 1, 'hold': 3000, " GREEDY "}",
                                             "refused 1 allocation", EFFECT_PARTIAL);

    ck_assert_int_eq(kill(PQbackendPID(admin), SIGKILL), 0);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("crashed"), 1);
    ck_assert_int_eq(drive_number("refused_and_stayed_up"), 0);
    drive_undo(fault, &context, record);
}
END_TEST

static void expect_no_fork(enum wire_encryption encryption)
{
    struct wire_login login = {.user = "load", .database = "postgres", .encryption = encryption};
    struct sockaddr_in loopback = {.sin_family = AF_INET,
                                   .sin_port = htons(THROWAWAY_PORT),
                                   .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr_storage address = {0};
    struct wire_client *client = NULL;
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    memcpy(&address, &loopback, sizeof loopback);
    ck_assert_int_eq(wire_client_new(&login, &client, NULL), STATUS_OK);
    struct wire *wire = wire_open(client, &address, NULL);
    while (wire_advance(wire) != WIRE_FAILED)
        ck_assert(wait_more(deadline_ns, 5));
    ck_assert_str_eq(wire_failure(wire)->text, "the server could not fork");
    wire_free(wire);
    wire_client_free(client);
}

START_TEST(every_client_hears_that_the_server_could_not_fork)
{
    struct server_watch watch = {.database = &database, .application = "nobody"};
    struct server_look look;

    limit_postmaster("--nproc=1");
    expect_no_fork(WIRE_PLAIN);
    expect_no_fork(WIRE_TLS);
    server_look(&watch, deadline_in_ms(WAIT_MS), &look);
    ck_assert_msg(fork_failure_text(look.sqlstate) != NULL && !look.barred, "%s", look.refusal);
    ck_assert_ptr_nonnull(strstr(look.refusal, "could not fork"));
    /* a limit on tasks is no lack of memory */
    OWNED_JSON json_t *record =
        inject_until("{'connections': 1, 'hold': 50, 'reach': 'exhaustion'}",
                     "could not fork for more", EFFECT_PARTIAL);
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(the_memory_of_inflated_sessions_is_not_their_cost)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *numbers = json_pack("{s:i, s:{s:f}, s:[]}", "reached", 40,
                                           "mib_per_connection", "own", 27.33, "steps");
    static const int swap_mib[] = {20, 20, 21, 90, 300};

    ck_assert_str_eq(sentence_of(arena, "{}", numbers),
                     "Held 40 connections with 27.33 MiB of private memory each");
    for (int i = 0; i < 5; i++)
        json_array_append_new(
            json_object_get(numbers, "steps"),
            json_pack("{s:i, s:i}", "connections", 10 * i, "swap_used_bytes", swap_mib[i] << 20));
    ck_assert_str_eq(sentence_of(arena, "{'fill': 200}", numbers),
                     "Held 40 connections that Ordeal made allocate extra memory; swapping had "
                     "begun at 30 connections");
    ck_assert_ptr_null(sentence_of(arena, "{}", NULL));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        refused_memory_is_exhaustion_and_no_crash, a_server_that_refused_memory_gets_it_back,
        a_crash_after_a_refusal_is_a_crash, every_client_hears_that_the_server_could_not_fork,
        the_memory_of_inflated_sessions_is_not_their_cost};

    return run_suite_unless(throwaway_isolate(), "exhaustion", 60, setup, teardown, tests,
                            countof(tests));
}
