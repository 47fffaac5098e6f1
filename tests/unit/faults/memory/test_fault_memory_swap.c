/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* memory.pressure pushes a real server, which has used its shared buffers, into a real swap file.
 */
#include <signal.h>
#include <stdcountof.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/memory/pressure_gauge.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/pg/pg.h"
#include "lib/pg/pg_memory.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"
#include "topologies/lab/node/swap.h"
#include "topologies/lab/state.h"

#define MIB (INT64_C(1) << 20)
#define RAMP "{'swapped': 25.0, 'ramp': 2000}"

enum { LIMIT_MIB = 128, SWAP_MIB = 256, WAIT_MS = 30000 };

extern const struct fault fault_memory_pressure;

static const struct fault *const fault = &fault_memory_pressure;
static struct throwaway server;
static struct pressure_group group;
static struct fault_context context = {.node = "n1", .uid = "test-swap"};
static PGconn *session;

static void execute(const char *sql)
{
    OWNED_PG_RESULT PGresult *result = PQexec(session, sql);

    ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK, "%s", PQerrorMessage(session));
}

/* A page counts for the cgroup that first used it, so the buffers are filled after the move. */
static void setup(void)
{
    const struct cgroup_limits limits = {.memory_bytes = LIMIT_MIB * MIB,
                                         .memory_swap_bytes = (LIMIT_MIB + SWAP_MIB) * MIB};

    throwaway_start(&server);
    group.memory = throwaway_own_group(&server, 0);
    ck_assert_int_eq(cgroup_limit(group.memory, &limits, NULL), STATUS_OK);
    context.data_directory = server.data;
    context.deadline_ns = deadline_in_ms(3 * WAIT_MS);
    session = throwaway_connect(&server);
    execute(
        "CREATE UNLOGGED TABLE used (filler text) WITH (fillfactor = 10, autovacuum_enabled = off);"
        "INSERT INTO used SELECT repeat('x', 800) FROM generate_series(1, 2048)");
}

static void teardown(void)
{
    PQfinish(session);
    drive_done();
    throwaway_stop(&server);
}

static bool buffers_are_swapped(const struct observation *seen)
{
    return seen->effect == EFFECT_ACTIVE &&
           json_number(seen->numbers, "shared_swap_bytes", 0) > MIB;
}

static void ramp_into_swap(void)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, RAMP);
    struct observation seen = {0};
    double kills = -1;

    drive_inject(fault, &context, record);
    for (int64_t end_ns = deadline_in_ms(WAIT_MS);
         !buffers_are_swapped(&seen) && !deadline_passed(end_ns);) {
        sleep_ms(100);
        json_decref(seen.numbers);
        ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
    }
    drive_undo(fault, &context, record);
    OWNED_JSON json_t *numbers = seen.numbers;
    ck_assert_msg(buffers_are_swapped(&seen), "%s", seen.text);
    ck_assert_int_gt(json_number(numbers, "server_memory_bytes", 0), 16 * MIB);
    ck_assert_int_lt(json_number(numbers, "server_memory_bytes", 0), 48 * MIB);
    ck_assert_int_eq(pressure_gauge_once(MEASURE_OOM_KILLS, &group, &kills, NULL), STATUS_OK);
    ck_assert_double_eq(kills, 0);
    execute("DELETE FROM used");
}

START_TEST(used_buffers_go_into_swap)
{
    ramp_into_swap();
}
END_TEST

START_TEST(the_end_of_the_server_does_not_take_the_effect_back)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, RAMP);
    pid_t postmaster = pg_postmaster(server.data);
    struct observation seen = {0};

    drive_inject(fault, &context, record);
    ck_assert(postmaster > 0 && kill(postmaster, SIGQUIT) == 0);
    for (int64_t end_ns = deadline_in_ms(WAIT_MS);
         seen.effect != EFFECT_ABSENT && wait_more(end_ns, 50);) {
        json_decref(seen.numbers);
        ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
    }
    drive_undo(fault, &context, record);
    OWNED_JSON json_t *numbers = seen.numbers;
    ck_assert_msg(json_flag(numbers, "over", false), "%s", seen.text);
}
END_TEST

/* Version 2 has only the host's setting, which a file hides in this mount namespace. */
static void set_swappiness(const char *value)
{
    if (cgroup_version() == CGROUP_V1) {
        ck_assert_int_eq(cgroup_set("memory", group.memory, "memory.swappiness", value, NULL),
                         STATUS_OK);
        return;
    }
    OWNED_FILE FILE *file = fopen("/tmp/swappiness", "we");
    ck_assert_ptr_nonnull(file);
    fputs(value, file);
    ck_assert_int_eq(mount("/tmp/swappiness", "/proc/sys/vm/swappiness", NULL, MS_BIND, NULL), 0);
}

static bool lacks_swap(const char *text)
{
    OWNED_JSON json_t *params = drive_params(fault, text);
    struct forecast forecast = {0};

    fault_call_forecast(fault, &context, params, &forecast);
    return forecast.lacks_swap;
}

START_TEST(only_a_swappiness_of_0_is_no_swap)
{
    set_swappiness("0");
    drive_expect_unsupported(fault, &context, RAMP, "swappiness");
    ck_assert(lacks_swap(RAMP) && lacks_swap("{'swap-in': 1048576}"));
    set_swappiness("1");
    ck_assert(!lacks_swap(RAMP));
    ramp_into_swap();
}
END_TEST

static int run_tests(const char *why_not)
{
    const TTest *const tests[] = {used_buffers_go_into_swap,
                                  the_end_of_the_server_does_not_take_the_effect_back,
                                  only_a_swappiness_of_0_is_no_swap};

    return run_suite_unless(why_not, "memory into swap", 120, setup, teardown, tests,
                            countof(tests));
}

/*
 * Swap belongs to the whole host. In a lab's directory, other tests do not report the file as a
 * leftover, and `ordeal lab down` removes it if this program is killed.
 */
int main(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *lab = arena_printf(arena, "swap%d", (int) getpid());
    struct error err = {0};
    OWNED_FD int lock = -1;
    int status = -1;

    if (state_create(lab, &lock, &err) != STATUS_OK)
        return run_tests(err.message);
    bool has_swap = swap_start(lab_path(arena, lab, "swap"), SWAP_MIB * MIB, &err) == STATUS_OK;
    pid_t child = fork();
    if (child == 0)
        return run_tests(has_swap ? throwaway_isolate_small() : err.message);
    waitpid(child, &status, 0);
    if (swap_end(lab_path(arena, lab, ""), &err) == STATUS_OK &&
        state_remove(lab, &err) == STATUS_OK)
        return status != 0;
    fprintf(stderr, "%s\n", err.message);
    return 1;
}
